/** Holds a node's wallet, books and feed against the chain, and against each other. */
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { splicesOf } from '../../../../../machines/channel/splice/funding-views.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { displayTxid, hexOf, txidOf } from '../../../../../protocols/hex.ts';
import { sumOf, toMsat, type Msat, type Sat } from '../../../../../protocols/units.ts';
import { SETTLED_BY_HOOK, WALLET } from '../../../../features/accounting/entry.ts';
import { inputsOf, keyOf, type Mined } from '../blocks.ts';
import { accountOf, isZeroFee, netMsat, type Evidence } from './evidence.ts';

type Comparison = readonly [what: string, gotMsat: Msat, leastMsat: Msat, mostMsat?: Msat];

function mismatch(name: string, [what, gotMsat, leastMsat, mostMsat = leastMsat]: Comparison): string[] {
  const expected = leastMsat === mostMsat ? leastMsat : `${leastMsat} to ${mostMsat}`;
  return leastMsat <= gotMsat && gotMsat <= mostMsat
    ? []
    : [`${name}: ${what} is ${gotMsat} msat, expected ${expected}`];
}

/** A damaged record excuses the books and the feed, but not the wallet. */
export function recordFaults(evidence: Evidence, hasDamagedRecord = false): string[] {
  const { owner, statement, holdings, deeds } = evidence;
  if (hasDamagedRecord) return mismatch(owner.name, coinsComparison(evidence));
  const { books, entries, events } = statement;
  const walletMsat = toMsat(holdings.walletSat);
  const closingMsat = (name: string): Msat => books.accounts.find(({ account }) => account === name)?.closingMsat ?? 0n;
  const ofLife = entries.filter(({ reference }) => evidence.blocks.find(reference) !== undefined);
  const sumOfEvents = (amountOf: (event: (typeof events)[number]) => Msat | undefined): Msat =>
    sumOf(events.map((each) => amountOf(each) ?? 0n));
  const lightning = entries.filter(
    ({ blockHeight, description }) => blockHeight === undefined && description !== SETTLED_BY_HOOK,
  );
  const paidOrders = new Set(
    entries.flatMap(({ reference }) =>
      events.some((each) => each.type === 'payment.succeeded' && each.data.paymentHash === reference) ? reference : [],
    ),
  );
  const comparisons: Comparison[] = [
    coinsComparison(evidence),
    ["the ledger's balance of the wallet", closingMsat(WALLET), walletMsat],
    ["the ledger's withdrawals", -netMsat(ofLife, 'withdrawal', 'coldStorage'), toMsat(holdings.withdrawnSat)],
    ...books.accounts.map(({ type, remainderMsat }): Comparison => [
      `the ledger's remainder of a ${type}`,
      remainderMsat,
      0n,
    ]),
    ...statement.channels.flatMap((channel): Comparison[] => {
      const range = channel.data.funding && rangeOf(evidence, channel);
      return range
        ? [
            [
              `the ledger's balance of a channel, number ${channel.data.channelIndex},`,
              closingMsat(accountOf(channel.data)),
              ...range,
            ],
          ]
        : [];
    }),
    [
      "the event log's sum of transactions",
      sumOfEvents(({ type, data }) =>
        'inSat' in data ? toMsat(data.inSat - data.outSat) * (type === 'onchain.reversed' ? -1n : 1n) : 0n,
      ),
      walletMsat,
    ],
    [
      "the event log's sum of payments",
      sumOfEvents(({ type, data }) => (type === 'payment.succeeded' ? data.amountMsat + data.feeMsat : 0n)),
      -netMsat(
        lightning.filter(({ reference }) => paidOrders.has(reference)),
        'payment',
        'paymentFee',
        'liquidityFee',
      ),
    ],
  ];
  const paid = new Set(
    events.flatMap((event) =>
      event.type === 'invoice.paid' || event.type === 'invoice.transferred' ? event.data.paymentHash : [],
    ),
  );
  const transferred = new Set(
    events.flatMap(({ type, data }) => (type === 'payment.transferred' ? data.paymentHash : [])),
  );
  const told = new Set(events.flatMap(({ data }) => ('paymentHash' in data ? data.paymentHash : [])));
  const untold = [
    ...lightning.flatMap(({ kind, reference }) =>
      (kind === 'receipt' && !paid.has(reference)) || (kind === 'payment' && !told.has(reference)) ? reference : [],
    ),
    ...evidence.payments.flatMap(({ kind, hash, incoming, amp, isSettledByHook }) =>
      kind === 'receive' &&
      !isSettledByHook &&
      incoming?.removal === 'fulfilled' &&
      !paid.has(hexOf(amp?.receiptHash ?? hash))
        ? hexOf(hash)
        : [],
    ),
  ];
  const paidTwice = [...deeds.trade.orders].filter(
    ([, hashes]) => [...hashes].filter((hash) => paid.has(hash)).length > 1,
  );
  return [
    ...comparisons.flatMap((each) => mismatch(owner.name, each)),
    ...statement.channels.flatMap(({ data }) => zeroFeeFaults(owner.name, data)),
    ...untold.map((hash) => `${owner.name}: the event log lacks a payment, ${hash.slice(0, 8)}`),
    ...evidence.payments.flatMap(({ amp, incoming, number }) =>
      amp?.isUnpayable === true && incoming?.removal === 'fulfilled'
        ? `${owner.name} has settled payment ${number}, which belongs to a flawed AMP set`
        : [],
    ),
    ...evidence.payments.flatMap(({ circle, hash, number }) =>
      circle?.via !== circle?.back && transferred.has(hexOf(hash))
        ? `${owner.name} reports payment ${number} as a transfer, but it has returned over the wrong channel`
        : [],
    ),
    ...paidTwice.map(([label]) => `${owner.name} was paid twice for its ${label}`),
  ];
}

/** No feerate may have any effect on a channel with zero-fee commitments. */
const zeroFeeFaults = (name: string, data: ChannelData): string[] =>
  isZeroFee(data) && (data.feeratePerKw > 0 || data.feeUpdates.length > 0 || data.failure?.code.startsWith('fee'))
    ? [`${name} has a feerate in its zero-fee channel ${data.channelIndex}, or has failed it over one`]
    : [];

/** The wallet lists the coins that the chain has for it, but for those that a transaction of its own is about to spend. */
function coinsComparison({ owner, holdings, statement }: Evidence): Comparison {
  const { wallet } = owner.node;
  const confirmed = wallet.listUnspent().filter(({ confirmations }) => confirmations > 0);
  const spliced = statement.channels.flatMap(({ data }) => splicesOf(data)).flatMap((each) => each.contribution.inputs);
  const spent = new Set([...wallet.unconfirmedTransactions().flatMap(inputsOf), ...spliced].map(keyOf));
  // The child of a commitment that the node withholds is not broadcast either.
  const withheld = owner.node.alarms.list().flatMap(({ code, channelIndex = -1 }) => {
    const anchor = code === 'state_unconfirmed' && owner.node.channels.get(channelIndex)?.bump?.anchor;
    return (anchor && owner.node.sweeper.status(anchor.outpoint)?.txid) || [];
  });
  const isInSweep = ({ txid, outputIndex }: Outpoint): boolean => {
    const spender = wallet.history.spenderOf({ txid: displayTxid(txid), outputIndex });
    return spender !== undefined && (owner.self.broadcasts.has(spender) || withheld.includes(spender));
  };
  const free = holdings.coins.filter((coin) => !spent.has(keyOf(coin)) && !isInSweep(coin));
  const totalMsat = (coins: readonly { readonly amountSat: Sat }[]): Msat =>
    toMsat(sumOf(coins.map(({ amountSat }) => amountSat)));
  return ["the sum of the wallet's UTXOs", totalMsat(confirmed), totalMsat(free), totalMsat(holdings.coins)];
}

/** Returns the least and the most that a channel can hold for the node, by the chain and by the peer's end. */
function rangeOf(evidence: Evidence, { data, value }: ChannelSnapshot): [Msat, Msat] | undefined {
  const { holdings, blocks, chain, owner } = evidence;
  const closing = holdings.closingOf(data);
  // After a deep reorg a block may hold an attempt of the splice that the node has forgotten.
  if (
    evidence.tactics.some(({ peer, splices }) => peer.nodeId === hexOf(data.remoteNodeId) && splices.lost.length > 0) &&
    value.lifecycle === 'fallenBehind'
  )
    return undefined;
  if (closing !== undefined) {
    const own = data.outputs.filter(
      ({ kind, outpoint }) => kind !== 'htlc' && kind !== 'anchor' && outpoint && !blocks.spender(outpoint),
    );
    return [toMsat(sumOf(own.map(({ amountSat }) => amountSat))), unspentMsat(evidence, closing)];
  }
  const { funding } = data;
  if (funding === undefined || !chain.has(funding.txid)) return value.lifecycle === 'abandoned' ? [0n, 0n] : undefined;
  const peers = peersRow(evidence, data);
  const spender = blocks.spender(funding);
  if (spender !== undefined)
    return data.splices?.some((each) => equals(each.funding.txid, txidOf(spender.txid))) ? undefined : [0n, 0n];
  if (peers?.funding === undefined || !equals(peers.funding.txid, funding.txid))
    return [0n, toMsat(data.fundingSatoshis)];
  // Either end may be ahead of the other by the HTLCs that it still has, and a forward counts only when both have ended.
  const htlcs = [...owner.node.channels.all()].flatMap((channel) => [...channel.htlcs.rows()]);
  const doubtMsat =
    evidence.statement.payingMsat + sumOf([...htlcs, ...peers.htlcs].map(({ details }) => details.amountMsat));
  const restMsat = toMsat(data.fundingSatoshis) - peers.toLocalMsat;
  return [restMsat - doubtMsat, restMsat + doubtMsat];
}

function peersRow(
  { tactics, owners }: Evidence,
  data: ChannelData,
): (ChannelData & Pick<ChannelSnapshot, 'htlcs'>) | undefined {
  const peer = hexOf(data.remoteNodeId);
  const context = tactics.find((each) => each.peer.nodeId === peer)?.peer.context;
  if (context !== undefined) return { ...context.data, htlcs: [...context.htlcs.rows()] };
  const ends = owners.find(({ nodeId }) => nodeId === peer)?.snapshots;
  const end = ends?.find((each) => each.data.funding !== undefined && accountOf(each.data) === accountOf(data));
  return end && { ...end.data, htlcs: end.htlcs };
}

/** Adds up the unspent outputs of a close and of its HTLC transactions. An HTLC may have up to a satoshi more than its output. */
function unspentMsat(evidence: Evidence, { txid, transaction }: Mined, isSecondStage = false): Msat {
  return sumOf(
    transaction.outs.map(({ value }, outputIndex) => {
      const outpoint: Outpoint = { txid: txidOf(txid), outputIndex };
      const spender = evidence.blocks.spender(outpoint);
      if (spender === undefined) return toMsat(value + 1n);
      return isSecondStage ? 0n : unspentMsat(evidence, spender, true);
    }),
  );
}
