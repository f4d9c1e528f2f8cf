import { isPendingClose, isPendingOpen } from '../../../machines/channel/lifecycle.ts';
import { sumOf, type Msat } from '../../../protocols/units.ts';
import { feeReserveWarning } from '../../bitcoin/wallet/fee-reserve.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { awaitedSums } from '../../lightning/channels/opening/awaited-change.ts';
import { streamTotals } from '../../lightning/streams/money.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { sliced } from '../long-lists.ts';
import { channelBalances } from './channels/channel-balances.ts';
import { summaryOf, type ChannelSummary } from './channels/channel-views.ts';
import { mappedChannels, shownLive } from './channels/shown-channel.ts';
import { prepareCloses } from './closing/outputs-by-transaction.ts';
import { alarmsOf, hereOf } from './closing/pending-api.ts';
import { coverOf } from './cover-view.ts';
import { depositMark } from './deposit-notes.ts';
import { graphSyncOf } from './info-api.ts';
import { riskView } from './risk-view.ts';
import { signerMark } from './signer-advice.ts';

type Overview = Output<'overview'>;

const DAY_MS = 24 * 60 * 60 * 1_000;

export const overviewApi = (node: ApiNode): Pick<NodeApi, 'overview'> => ({
  overview: () => sliced(overviewOf(node)),
});

/**
 * The overview is also the source of the metrics. The channels are summarized in steps. The balances are summed at
 * once, so that money which moves meanwhile is counted exactly once.
 */
export function* overviewOf(node: ApiNode): Steps<Overview> {
  const { payments, peers, options } = node;
  const { light } = options.chain;
  yield* prepareCloses(node);
  const here = hereOf(node);
  const summaries = yield* mappedChannels(node, [...node.channels.all()], (channel) =>
    summaryOf(node, shownLive(node, channel), here),
  );
  const live = [...node.channels.all()];
  const normal = summaries.filter(({ state }) => state === 'normal');
  const { localMsat, remoteMsat, ...waiting } = channelBalances(node);
  const { earnedMsat, lostMsat } = payments.forwardTotals();
  const earned = (days: number): Msat => payments.earnedSince(options.clock.now() - days * DAY_MS);
  return {
    blockHeight: node.height,
    ...graphSyncOf(node),
    alias: options.profile.alias,
    nodeId: node.nodeId,
    network: options.chainName,
    chainBackend: light === undefined ? 'bitcoind' : 'p2p',
    ...(light && { numBitcoinPeers: light.peers().length }),
    capacitySat: sumOf(normal.map(({ capacitySat }) => capacitySat)),
    spendableMsat: sumOf(normal.map(({ connection, spendableMsat }) => (connection === 'online' ? spendableMsat : 0n))),
    receivableMsat: sumOf(
      normal.map(({ connection, receivableMsat }) => (connection === 'online' ? receivableMsat : 0n)),
    ),
    localMsat,
    remoteMsat,
    numChannels: {
      opening: live.filter(({ lifecycle }) => isPendingOpen(lifecycle)).length,
      normal: normal.length,
      closing: live.filter(({ lifecycle }) => isPendingClose(lifecycle)).length,
      frozen: live.filter(({ index }) => node.channels.isFrozen(index)).length,
    },
    numPeers: peers.list().filter(({ isConnected }) => isConnected).length,
    fees: { dayMsat: earned(1), weekMsat: earned(7), monthMsat: earned(30), totalMsat: earnedMsat, lostMsat },
    forwards: payments.countForwards(),
    payments: countBy(['succeeded', 'failed', 'inFlight'], (status) => {
      if (status === 'inFlight') return payments.listPayments({ status, limit: 0 }).total;
      const { total } = payments.listPayments({ status, transfers: false, limit: 0 });
      return total + payments.archived.total(`payments ${status}`).total;
    }),
    invoices: countBy(['paid', 'open'], (status) => {
      const { total } = payments.listInvoices({ status, transfers: false, limit: 0 });
      return status === 'open' ? total : total + payments.archived.total('invoices paid').total;
    }),
    pending: { ...waiting, limboSat: sumOf(summaries.map(({ limboSat = 0n }) => limboSat)) },
    streams: streamTotals(node.streams.all()),
    cover: coverOf(node),
    risk: riskView(node),
    onchain: onchainBalance(node),
    alarms: alarmsOf(node),
    liquidity: summaries.map(liquidityOf),
  };
}

/**
 * The wallet's balance, and how much of it is reserved for fees. A dual funding counts as any other: its UTXOs are
 * spent, its change is unconfirmed, and `channelBalances` has the rest.
 */
export function onchainBalance(
  node: Pick<ApiNode, 'wallet' | 'channels' | 'remoteSigner' | 'depositWatch'>,
): Overview['onchain'] {
  const { wallet, channels } = node;
  const balance = wallet.balance({ withFrozen: true });
  const frozenSat = wallet.frozenSat();
  const { coinsSat, changeSat } = awaitedSums(channels, wallet);
  const unconfirmedDepositsSat = wallet.deposits.totalSat();
  const reserve = wallet.feeReserve();
  const warning = feeReserveWarning(reserve);
  return {
    ...balance,
    unconfirmedSat: balance.unconfirmedSat + changeSat + unconfirmedDepositsSat,
    ...(unconfirmedDepositsSat > 0n && { unconfirmedDepositsSat }),
    reservedSat: balance.reservedSat - coinsSat,
    ...(frozenSat > 0n && { frozenSat }),
    reservedForFeesSat: reserve.neededSat,
    ...(warning !== undefined && { warning }),
    ...signerMark(node),
    ...depositMark(node),
  };
}

function liquidityOf(channel: ChannelSummary): Overview['liquidity'][number] {
  const {
    channelId,
    shortChannelId,
    nodeId,
    alias,
    capacitySat,
    localMsat,
    remoteMsat,
    spendableMsat,
    receivableMsat,
    connection,
    state,
  } = channel;
  return {
    channelId,
    ...(shortChannelId !== undefined && { shortChannelId }),
    nodeId,
    ...(alias !== undefined && { alias }),
    capacitySat,
    localMsat,
    remoteMsat,
    spendableMsat,
    receivableMsat,
    connection,
    state,
  };
}

const countBy = <Status extends string>(statuses: readonly Status[], count: (status: Status) => number) =>
  Object.fromEntries(statuses.map((status) => [status, count(status)])) as Record<Status, number>;
