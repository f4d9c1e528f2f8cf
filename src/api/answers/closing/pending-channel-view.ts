import { balancesExcludingHtlcs } from '../../../../machines/channel/commitments/balances.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData, ChannelFailure } from '../../../../machines/channel/data.ts';
import { hasLostRace, isPendingOpen, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { hasViableSplice } from '../../../../machines/channel/splice/double-spends.ts';
import { outputsOfCommitment } from '../../../../machines/onchain/commitment-outputs.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { sumOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { failureWords, peersWords } from '../../../lightning/channels/entry-words.ts';
import { ownFeeOf } from '../../../lightning/channels/own-fee.ts';
import { settlementOf } from '../../../lightning/channels/settlement.ts';
import { dualFundingText, isGivenUp, pendingDualFunding } from '../channels/dual-funding-views.ts';
import { offlineNote } from '../channels/splice-views.ts';
import {
  closingKindOf,
  closingOf,
  closingTransaction,
  mutualShare,
  type Closing,
  type Here,
  type PendingSubject,
  txidOf,
} from './closing-view.ts';
import { outputViews, type Outlook, type PendingChannel, type PendingOutput } from './pending-view.ts';

type Totals = PendingChannel['totals'];

export interface PendingView {
  readonly view: PendingChannel;
  /** The fees of our confirmed transactions by txid, since one transaction may serve several channels. */
  readonly fees: ReadonlyMap<string, bigint>;
}

/** The part of a channel's view that says where its funds are. It leaves out the fees, which need the wallet's history. */
export interface PendingFunds extends Pick<PendingChannel, 'state' | 'numHtlcs' | 'outputs'> {
  readonly closing?: Closing | undefined;
  readonly totals: Omit<Totals, 'feesSat'>;
}

export function pendingFunds(subject: PendingSubject, from: Here): PendingFunds {
  const { snapshot, htlcs } = subject;
  const closing = closingOf(subject, from);
  const outputs = outputViews(rowsOf(subject, from), outlookOf(snapshot.data, from));
  const numHtlcs = settlementOf(snapshot, htlcs).pending.length;
  return {
    state: lifecycleOf(snapshot.value),
    numHtlcs,
    closing,
    outputs,
    totals: amountsOf(subject, closing, outputs),
  };
}

/** Everything of one channel that waits for the chain. */
export function pendingView(subject: PendingSubject, from: Here): PendingView {
  const { snapshot, alias } = subject;
  const { data } = snapshot;
  const { state: lifecycle, numHtlcs, closing, outputs, totals } = pendingFunds(subject, from);
  const contestedSat = contestedOf(subject, outputs);
  const fees = feesOf(subject, outputs, from);
  const opening = isPendingOpen(lifecycle);
  const { shortChannelId, failure, confirmation } = data;
  const view: PendingChannel = {
    channelId: hexOf(channelIdOf(data)),
    ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
    nodeId: hexOf(data.remoteNodeId),
    ...(alias !== undefined && { alias }),
    state: lifecycle,
    text: subject.error ?? textOf(subject, numHtlcs, closing, outputs, from),
    ...(opening && {
      confirmations: confirmation === undefined ? 0 : Math.max(0, from.height - confirmation.blockHeight + 1),
      confirmationsNeeded: depthNeeded(data),
    }),
    ...pendingDualFunding(snapshot),
    numHtlcs,
    ...(closing && { closing }),
    outputs,
    totals: {
      ...totals,
      ...withSweepFees(sweepFeesOf(fees, closing, outputs, from)),
      feesSat: sumOf([...fees.values()]),
    },
    ...(contestedSat > 0n && { contestedSat }),
    ...(failure && { reason: { by: failure.by, code: failure.code, text: reasonText(data, failure) } }),
  };
  return { view, fees };
}

/** The sums over all channels. The fees are passed in, since one transaction may serve several channels. */
export function totalsOf(channels: readonly PendingChannel[], feesSat: Sat): Totals {
  const of = (key: keyof Totals): Sat => sumOf(channels.map(({ totals }) => totals[key] ?? 0n));
  const sweepFees = withSweepFees(of('sweepFeesSat'));
  return { limboSat: of('limboSat'), recoveredSat: of('recoveredSat'), lostSat: of('lostSat'), ...sweepFees, feesSat };
}

const withSweepFees = (sweepFeesSat: Sat): Pick<Totals, 'sweepFeesSat'> => (sweepFeesSat > 0n ? { sweepFeesSat } : {});

function textOf(
  { snapshot: { data, value }, isInDoubt }: PendingSubject,
  numHtlcs: number,
  closing: Closing | undefined,
  outputs: readonly PendingOutput[],
  { height, isPeerUp }: Here,
): string {
  const depth = data.confirmation === undefined ? 0 : Math.max(0, height - data.confirmation.blockHeight + 1);
  const away = offlineNote(value, isPeerUp?.(hexOf(data.remoteNodeId)) === true);
  const ofDualFunding = dualFundingText({ data, value }, away);
  if (ofDualFunding !== undefined) return ofDualFunding;
  switch (lifecycleOf(value)) {
    case 'opening':
      return 'opening: the funding transaction is not built yet';
    case 'confirming':
      return depth < depthNeeded(data)
        ? `opening: ${depth} of ${depthNeeded(data)} confirmations`
        : `opening: confirmed, waiting for the peer's channel_ready${away}`;
    case 'shuttingDown':
      if (data.splices !== undefined && !hasViableSplice(data))
        return 'cannot shut down, since its pending splice can never confirm: only a force close is possible';
      if (data.splices !== undefined) return `shutting down once its pending splice is locked${away}`;
      return `shutting down: ${numHtlcs} ${numHtlcs === 1 ? 'HTLC' : 'HTLCs'} left${away}`;
    case 'negotiatingClose':
      return `negotiating the closing fee with the peer${away}`;
    case 'signingClose':
      return `waiting for the peer to ${data.simpleClose?.proposal ? 'sign' : 'propose'} the closing transaction${away}`;
    case 'failed':
      if (closing === undefined) return 'failed: the peer never signed a commitment';
      return isInDoubt === true
        ? 'our commitment transaction is not broadcast, since the channel state is unverified'
        : 'our commitment transaction is unconfirmed';
    case 'fallenBehind':
      return 'data loss: we recover our funds when the peer broadcasts its commitment transaction';
    case 'closing':
      return `closing by ${closing?.text ?? 'an unknown transaction'}: ${progress(closing, outputs)}`;
    case 'closed':
      return `closed by ${closing?.text ?? 'an unknown transaction'}`;
    case 'normal':
      return 'open';
    case 'abandoned':
      return data.funding === undefined
        ? 'abandoned before a funding transaction was built'
        : 'abandoned: its funding transaction never confirmed';
  }
}

function progress(closing: Closing | undefined, outputs: readonly PendingOutput[]): string {
  const { confirmations = 0, confirmationsNeeded = 0 } = closing ?? {};
  const open = outputs.filter(({ holder, account }) => holder === 'nobody' && account === 'limbo').length;
  const deep = confirmations < confirmationsNeeded ? `${confirmations} of ${confirmationsNeeded}` : confirmations;
  const depth = confirmations === 0 ? 'unconfirmed' : `${deep} confirmations`;
  return open === 0 ? depth : `${depth}, ${open} ${open === 1 ? 'output' : 'outputs'} of ours unresolved`;
}

/** The watched outputs. While our commitment waits for a block, these are the outputs that it will have. */
export function rowsOf(
  { snapshot: { data, value }, htlcs, own }: PendingSubject,
  { height, withOwnCpfp = (row) => row }: Here,
): readonly OutputRow[] {
  if (lifecycleOf(value) !== 'failed' || own === undefined || isGivenUp({ data, value }))
    return data.outputs.map(withOwnCpfp);
  return outputsOfCommitment(own, 'local', htlcs, height).map((row) => ({ ...row, state: 'unconfirmed' }));
}

/** Returns how much of our rightful money the peer may still take. */
function contestedOf({ snapshot: { data }, htlcs }: PendingSubject, outputs: readonly PendingOutput[]): Sat {
  if (data.fundingSpend === undefined && outputs.length === 0)
    return toSatFloor(balancesExcludingHtlcs(data, htlcs).offeredMsat);
  return sumOf(outputs.filter(({ isContested }) => isContested).map(({ amountSat }) => amountSat));
}

/** The sums of a channel's outputs by account, without fees. */
function amountsOf(
  { snapshot: { data, value } }: PendingSubject,
  closing: Closing | undefined,
  outputs: readonly PendingOutput[],
): Omit<Totals, 'feesSat'> {
  const of = (account: PendingOutput['account']): Sat =>
    sumOf(outputs.filter((output) => output.account === account).map(({ amountSat }) => amountSat));
  const amounts = { limboSat: of('limbo'), recoveredSat: of('recovered'), lostSat: of('lost') };
  switch (lifecycleOf(value)) {
    case 'shuttingDown':
    case 'negotiatingClose':
    case 'signingClose':
    case 'fallenBehind':
      return { ...amounts, limboSat: toSatFloor(data.toLocalMsat) };
    case 'closing':
    case 'closed': {
      if (closing?.kind !== 'mutual') return amounts;
      const ours = mutualShare(data);
      // The wallet already counts the money that the CPFP transaction took from the close.
      const isBack = closing.confirmations > 0 || closing.bump !== undefined;
      return isBack ? { ...amounts, recoveredSat: ours } : { ...amounts, limboSat: ours };
    }
    default:
      return amounts;
  }
}

/**
 * Returns the fees that we pay, by txid: our part of the transaction that ends the channel, and our transactions that
 * spend it.
 */
function feesOf(
  subject: PendingSubject,
  outputs: readonly PendingOutput[],
  { feeOf, childOf }: Here,
): Map<string, bigint> {
  const { data } = subject.snapshot;
  const fees = new Map<string, bigint>();
  if (closingKindOf(subject.snapshot) === 'mutual') {
    const txid = closingTransaction(subject)?.getId();
    const child = txid === undefined ? undefined : childOf(txid, data.fundingSpend?.blockHeight);
    if (child !== undefined) fees.set(child.txid, child.feeSat);
  }
  const transaction = data.fundingSpend && closingTransaction(subject);
  if (transaction !== undefined) {
    // The value of HTLCs without an output went to the miners as well. It is shown as lost, or was not ours.
    const dust = outputs.filter(({ kind }) => kind === 'no_output');
    const dustSat = sumOf(dust.map(({ amountSat }) => amountSat));
    const feeSat = ownFeeOf(data, transaction) - dustSat;
    if (feeSat > 0n) fees.set(txidOf(transaction), feeSat);
  }
  for (const { spendingTxid } of outputs) {
    const feeSat = spendingTxid === undefined ? undefined : feeOf(spendingTxid);
    if (spendingTxid !== undefined && feeSat !== undefined) fees.set(spendingTxid, feeSat);
  }
  return fees;
}

/**
 * Returns the fees by which the wallet got less than the channel's outputs were worth. The closing transaction's fee was
 * never in them. Channels that share a transaction share its fee by their amounts.
 */
function sweepFeesOf(
  fees: PendingView['fees'],
  closing: Closing | undefined,
  outputs: readonly PendingOutput[],
  { shareOf }: Here,
): Sat {
  const shares = [...fees]
    .filter(([txid]) => txid !== closing?.txid)
    .map(([txid, feeSat]) => {
      const own = outputs.filter(({ spendingTxid }) => spendingTxid === txid).map(({ outpoint }) => outpoint);
      return shareOf?.(txid, feeSat, new Set(own)) ?? feeSat;
    });
  return sumOf(shares);
}

const outlookOf = (data: ChannelData, from: Here): Outlook => ({
  ...from,
  cheatersDelay: data.local.toSelfDelay,
});

/** Says in a sentence why a channel ended, and who ended it. */
function reasonText(data: ChannelData, failure: ChannelFailure): string {
  const { by, code, reason } = failure;
  if (hasLostRace(data))
    return `both sides broadcast their commitments, and the peer's confirmed; our reason: ${reason}`;
  if (code === 'peer_error') return `closed by the peer, which says: ${peersWords(reason)}`;
  return `closed by ${by === 'local' ? 'us' : 'the peer'}: ${failureWords(failure)}`;
}
