/**
 * Accounts for every millisatoshi of each node, in three steps: its shares of the channels are what its payments and
 * splices made of them, the chain gave it its share of each channel that ended, and its wallet has the coins that the
 * chain gives it.
 */
import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { simpleCloseTxids } from '../../../../../machines/channel/simple-close/closes.ts';
import { onFirstFunding } from '../../../../../machines/channel/splice/funding-views.ts';
import { ANCHOR_SAT } from '../../../../../machines/commitment/fees.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, sumOf } from '../../../../../protocols/units.ts';
import { decodeMessage } from '../../../../../protocols/wire/messages.ts';
import { splicedMsat } from '../../../../lightning/channels/splicing/own-splices.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import {
  ALL,
  allEnds,
  endName,
  isForced,
  sharesOf,
  trimmedHtlcs,
  type ChannelEnd,
  type Channels,
  type MeshChannel,
} from './channels.ts';
import { Ledger, takerOf, type Coin, type Transfer } from './ledger.ts';
import { NO_OUTSIDE, type OutsideAccounts } from './outside.ts';

export function moneyFaults(mesh: Mesh, channels: Channels, outside: OutsideAccounts = NO_OUTSIDE): string[] {
  const ledger = new Ledger(mesh);
  const { coins } = ledger;
  const ends = allEnds(channels);
  const fundingOutputs = new Set(ends.flatMap((end) => fundingCoins(end, ledger)));
  return [
    ...mesh.nodes.flatMap((node) => [
      ...shareFaults(
        node,
        ends.filter((end) => end.node === node),
        outside.bridgedMsat(node.nodeId),
      ),
      ...walletFaults(node, coins),
    ]),
    ...channels.pairs.flatMap((channel) => {
      const line = fundingCoins(channel.opener, ledger);
      const [first, last] = [line[0], line.at(-1)];
      if (first === undefined || last === undefined)
        return [`the funding transaction of ${endName(channel.opener)} is unconfirmed`];
      return [
        ...(channel.opener.snapshot.data.dualFunding
          ? dualFundingFaults(channel, first)
          : fundingFaults(channel.opener, first, fundingOutputs)),
        ...spliceFaults(channel, line),
        ...endingFaults(channel, last.spentBy),
      ];
    }),
    ...(mesh.allowsHardship ? [] : strayFaults(coins, fundingOutputs)),
  ];
}

/** Where no owner withdraws and no channel fails, wallets pay only for channels, and closes pay only to wallets. */
function strayFaults(coins: readonly Coin[], fundingOutputs: ReadonlySet<Coin | undefined>): string[] {
  return coins.flatMap((coin) => {
    if (coin.spentBy === undefined) return [];
    const { txid, outputs } = coin.spentBy;
    if (outputs.some((output) => fundingOutputs.has(output))) return [];
    if (coin.owner !== undefined)
      return [`${txid} spends ${coin.amountSat} sat of ${coin.owner.name}, and funds no channel`];
    const lostSat = fundingOutputs.has(coin) ? totalSat(outputs.filter(({ owner }) => owner === undefined)) : 0n;
    return lostSat === 0n ? [] : [`${txid} pays ${lostSat} sat of a channel to no wallet`];
  });
}

/** A node's shares are those at the start, and what it has spliced, was paid, has paid and has earned. */
function shareFaults(
  { name, node: { payments } }: MeshNode,
  ends: readonly ChannelEnd[],
  bridgedMsat: bigint,
): string[] {
  const expectedMsat = sumOf([
    bridgedMsat,
    ...ends.map(firstShareMsat),
    ...ends.map(({ snapshot }) => splicedMsat(snapshot.data)),
    ...payments.listInvoices({ ...ALL, status: 'paid' }).invoices.map(({ receivedMsat }) => receivedMsat ?? 0n),
    ...payments
      .listPayments({ ...ALL, status: 'succeeded' })
      .payments.map(({ amountMsat, feeMsat }) => -amountMsat - feeMsat),
    ...payments
      .listForwards(ALL)
      .forwards.map((each) => each.feeMsat + (each.isSettledByHook ? each.outgoingMsat : 0n)),
  ]);
  const actualMsat = sumOf(ends.map((end) => sharesOf(end).localMsat));
  const excessMsat = actualMsat - expectedMsat;
  // An HTLC without an output counts for its sender, whatever became of its payment.
  const doubtMsat = sumOf(ends.flatMap(trimmedHtlcs).map(({ amountMsat }) => amountMsat));
  return -doubtMsat <= excessMsat && excessMsat <= doubtMsat
    ? []
    : [`${name}'s shares of its channels are ${actualMsat} msat, expected ${expectedMsat} (${excessMsat})`];
}

/** The journal's first event says what was pushed. */
function firstShareMsat(end: ChannelEnd): bigint {
  const { dualFunding } = end.snapshot.data;
  if (dualFunding !== undefined) return dualFunding.localContributionSat * 1_000n;
  for (const { entry } of end.node.node.channelStore.journal(end.index, 0, 3)) {
    const { event, wire } = entry;
    if (event.type === 'open') return onFirstFunding(end.snapshot.data).fundingSatoshis * 1_000n - event.pushMsat;
    const message = wire && decodeMessage(wire);
    if (message?.type === 'open_channel') return message.pushMsat;
  }
  throw new Error(`the journal of ${endName(end)} does not tell how it was opened`);
}

function walletFaults(node: MeshNode, coins: readonly Coin[]): string[] {
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = node.node.wallet.balance({ withFrozen: true });
  const actualSat = confirmedSat + unconfirmedSat + reservedSat + immatureSat;
  const expectedSat = totalSat(coins.filter(({ owner, isCold, spentBy }) => owner === node && !isCold && !spentBy));
  return actualSat === expectedSat
    ? []
    : [`${node.name}'s wallet counts ${actualSat} sat, and the chain has ${expectedSat} for it`];
}

/** The opener alone pays for a channel, and gets the change. One transaction may fund several channels. */
function fundingFaults(opener: ChannelEnd, funding: Coin, fundingOutputs: ReadonlySet<Coin | undefined>): string[] {
  const { inputs, outputs, txid } = funding.madeBy;
  const isSound =
    funding.amountSat === onFirstFunding(opener.snapshot.data).fundingSatoshis &&
    [...inputs, ...outputs].every((coin) => coin.owner === opener.node || fundingOutputs.has(coin));
  return isSound ? [] : [`${txid} moves other money than the capacity of ${endName(opener)} and its change`];
}

/** Each wallet pays its contribution and its part of the fee, and nothing else. */
function dualFundingFaults({ opener, accepter }: MeshChannel, { madeBy: { inputs, outputs, txid } }: Coin): string[] {
  return [opener, accepter].flatMap((end) => {
    const { localContributionSat = 0n, localFeeSat = 0n } = end.snapshot.data.dualFunding ?? {};
    const ownSat = (coins: readonly Coin[]): bigint => totalSat(coins.filter(({ owner }) => owner === end.node));
    const [paidSat, dueSat] = [ownSat(inputs) - ownSat(outputs), localContributionSat + localFeeSat];
    return paidSat === dueSat ? [] : [`${txid} takes ${paidSat} sat for ${endName(end)}, expected ${dueSat}`];
  });
}

function endingFaults(channel: MeshChannel, closing: Transfer | undefined): string[] {
  const { opener, accepter } = channel;
  if ((closing !== undefined) !== (opener.snapshot.value.lifecycle === 'closed'))
    return [`${endName(opener)} and the chain disagree on whether it is closed`];
  if (closing === undefined) return [];
  return [opener, accepter].flatMap((end) =>
    isForced(end) ? forcedCloseFaults(end, closing) : mutualCloseFaults(channel, end, closing),
  );
}

function mutualCloseFaults(channel: MeshChannel, end: ChannelEnd, closing: Transfer): string[] {
  const { toLocalMsat, localShutdownScript, fundingSpend } = end.snapshot.data;
  const outs = fundingSpend === undefined ? [] : Transaction.fromBuffer(fundingSpend.transaction).outs;
  const paidSat = totalSat(
    closing.outputs.filter((_, index) => hexOf(outs[index]?.script ?? new Uint8Array()) === hexOf(localShutdownScript)),
  );
  const dueMsat = toLocalMsat - closingCostMsat(channel, end);
  return paidSat * 1_000n === dueMsat
    ? []
    : [`the close of ${endName(end)} pays it ${paidSat} sat, expected ${dueMsat} msat`];
}

/**
 * A node takes its share of a commitment, less what has no output there: the opener's fee and anchors, dust, and what
 * is below a satoshi. Nothing but anchors may be left.
 */
function forcedCloseFaults(end: ChannelEnd, commitment: Transfer): string[] {
  const { isOpener, fundingSatoshis, local, remote } = end.snapshot.data;
  const outputs = commitment.outputs.filter(({ amountSat }) => amountSat !== ANCHOR_SAT);
  const left = outputs.filter((coin) => takerOf(coin) === undefined);
  if (left.length > 0) return isOpener ? [`${totalSat(left)} sat of ${endName(end)} came to no wallet`] : [];
  const takenSat = totalSat(outputs.filter((coin) => takerOf(coin) === end.node));
  const dueSat = sharesOf(end).localMsat / 1_000n;
  const trimmed = trimmedHtlcs(end).filter(({ direction }) => direction === 'offered');
  const hasBalance = end.snapshot.data.outputs.some(({ kind }) => kind === 'to_local' || kind === 'to_remote');
  const dustSat = hasBalance ? 0n : maxOf(local.dustLimitSatoshis, remote?.dustLimitSatoshis ?? 0n);
  const mayLackSat = isOpener
    ? fundingSatoshis - totalSat(outputs)
    : dustSat + sumOf(trimmed.map(({ amountMsat }) => amountMsat / 1_000n + 1n)) + BigInt(outputs.length);
  return takenSat <= dueSat && dueSat - takenSat <= mayLackSat
    ? []
    : [`${end.node.name} took ${takenSat} sat of the commitment of ${endName(end)}, whose share is ${dueSat}`];
}

const totalSat = (coins: readonly Coin[]): bigint => sumOf(coins.map(({ amountSat }) => amountSat));

/**
 * What the mutual close took from one end (BOLT 3, "Closing Transaction"): of its payer the fee, of both what is below
 * a satoshi or dust.
 */
function closingCostMsat({ opener, accepter }: MeshChannel, { snapshot: { data } }: ChannelEnd): bigint {
  // Who hears of it from the chain alone never agreed.
  const agreed = opener.snapshot.data.agreedClosing ?? accepter.snapshot.data.agreedClosing;
  const feeSat =
    agreed === undefined ? simpleFeeSat([opener, accepter], data) : data.isOpener ? agreed.feeSatoshis : 0n;
  const dueSat = data.toLocalMsat / 1_000n - feeSat;
  const isDust = dueSat < (agreed === undefined ? P2WPKH_DUST_SAT : data.local.dustLimitSatoshis);
  return data.toLocalMsat - (isDust ? 0n : dueSat * 1_000n);
}

/** BOLT 3, "Dust Limits". */
const P2WPKH_DUST_SAT = 294n;

/** Returns the fee that the confirmed `closing_complete` named, if this end sent it. One end at least has its terms. */
function simpleFeeSat(ends: readonly ChannelEnd[], own: ChannelData): bigint {
  const txid = own.fundingSpend && Transaction.fromBuffer(own.fundingSpend.transaction).getId();
  const confirmed = ends
    .map(({ snapshot: { data } }) => data.simpleClose?.signed?.[simpleCloseTxids(data).indexOf(txid ?? '')]?.terms)
    .find((terms) => terms !== undefined);
  return confirmed && hexOf(confirmed.closerScriptpubkey) === hexOf(own.localShutdownScript)
    ? confirmed.feeSatoshis
    : 0n;
}

// Holds what the ends of a channel say about its splices against the transactions in the blocks.

/** Returns all funding outputs of a channel, oldest first, with undefined for an unconfirmed one. */
function fundingCoins({ snapshot: { data } }: ChannelEnd, ledger: Ledger): (Coin | undefined)[] {
  const fundingOutputs = [...(data.formerFundings ?? []), data].map(({ funding }) => funding);
  return fundingOutputs.map((funding) => funding && ledger.coin(funding.txid, funding.outputIndex));
}

/** Each splice spends the previous funding output, and one node alone pays for it. `line` has the funding outputs. */
function spliceFaults({ opener, accepter }: MeshChannel, line: readonly (Coin | undefined)[]): string[] {
  const { formerFundings = [], fundingSatoshis } = opener.snapshot.data;
  return formerFundings.flatMap((former, place) => {
    const [spent, made] = [line[place], line[place + 1]];
    const name = `splice ${place + 1} of ${endName(opener)}`;
    if (made === undefined || spent?.spentBy !== made.madeBy)
      return [`no confirmed ${name} spends the previous funding output`];
    const { inputs, outputs } = made.madeBy;
    const feeSat = sumOf(inputs.map(({ amountSat }) => amountSat)) - sumOf(outputs.map(({ amountSat }) => amountSat));
    const [payer, other] = former.localFeeSat > 0n ? [opener, accepter] : [accepter, opener];
    const [paid, idle] = [payer, other].map(({ snapshot }) => snapshot.data.formerFundings?.[place]);
    const isSound =
      made.amountSat === (formerFundings[place + 1]?.fundingSatoshis ?? fundingSatoshis) &&
      paid?.localContributionSat === made.amountSat - spent.amountSat &&
      paid.localFeeSat === feeSat &&
      idle?.localContributionSat === 0n &&
      idle.localFeeSat === 0n &&
      inputs.every((coin) => coin === spent || coin.owner === payer.node);
    return isSound ? [] : [`${name} moves other money than ${payer.node.name} has asked for`];
  });
}
