import { isEnding, isPendingOpen } from '../../../machines/channel/lifecycle.ts';
import { sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { feeReserveWarning } from '../../bitcoin/wallet/fee-reserve.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LightningOptions } from '../../lightning/options.ts';
import type { PaymentHub } from '../../lightning/payments/hub.ts';
import type { PeerManager } from '../../lightning/peers/peer-manager.ts';
import { streamTotals } from '../../lightning/streams/money.ts';
import type { Streams } from '../../lightning/streams/streams.ts';
import type { NodeApi, Output } from '../contract.ts';
import { channelBalances, type ChannelMoney } from './channels/channel-balances.ts';
import { summaryOf, type ChannelSummary } from './channels/channel-views.ts';
import { shownLive } from './channels/shown-channel.ts';
import { alarmsOf, hereOf } from './closing/pending-api.ts';
import { coverOf, type CoverParts } from './cover-view.ts';
import { graphSyncOf, type GraphSyncParts } from './graph-sync-view.ts';
import type { OwnChannels, RaisedAlarms } from './reads.ts';
import { riskView, type RiskViewParts } from './risk-view.ts';

type Overview = Output<'overview'>;

const DAY_MS = 24 * 60 * 60 * 1_000;

/** The parts of a node that `overview` uses. */
export interface OverviewApiParts extends ChannelMoney, RaisedAlarms, RiskViewParts {
  readonly gossip: ChannelMoney['gossip'] & GraphSyncParts['gossip'];
  readonly nodeId: NodeId;
  readonly channels: OwnChannels['channels'];
  readonly streams: Pick<Streams, 'all' | 'steps'>;
  readonly towers: CoverParts['towers'];
  readonly peers: Pick<PeerManager, 'list' | 'features' | 'isUp'>;
  readonly payments: Pick<
    PaymentHub,
    'countForwards' | 'earnedSince' | 'forwardTotals' | 'listInvoices' | 'listPayments'
  >;
  readonly wallet: Pick<
    Wallet,
    'balance' | 'expects' | 'feeReserve' | 'history' | 'listTransactions' | 'owns' | 'payingChild'
  >;
  readonly options: Pick<LightningOptions, 'chainName' | 'channelPolicy' | 'clock' | 'profile'> & {
    readonly chain: Pick<Chain, 'light'>;
  };
}

export const overviewApi = (node: OverviewApiParts): Pick<NodeApi, 'overview'> => ({
  overview: async () => overviewOf(node),
});

/** The overview is also the source of the metrics. */
export function overviewOf(node: OverviewApiParts): Overview {
  const { payments, peers, options } = node;
  const { light } = options.chain;
  const here = hereOf(node);
  const live = [...node.channels.all()];
  const summaries = live.map((channel) => summaryOf(node, shownLive(node, channel), here));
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
      closing: live.filter(({ lifecycle }) => isEnding(lifecycle)).length,
      frozen: live.filter(({ index }) => node.channels.isFrozen(index)).length,
    },
    numPeers: peers.list().filter(({ isConnected }) => isConnected).length,
    fees: { dayMsat: earned(1), weekMsat: earned(7), monthMsat: earned(30), totalMsat: earnedMsat, lostMsat },
    forwards: payments.countForwards(),
    payments: countBy(
      ['succeeded', 'failed', 'inFlight'],
      (status) => payments.listPayments({ status, limit: 0 }).total,
    ),
    invoices: countBy(['paid', 'open'], (status) => payments.listInvoices({ status, limit: 0 }).total),
    pending: { ...waiting, limboSat: sumOf(summaries.map(({ limboSat = 0n }) => limboSat)) },
    streams: streamTotals(node.streams.all()),
    cover: coverOf(node),
    risk: riskView(node),
    onchain: onchainBalance(node),
    alarms: alarmsOf(node),
    liquidity: summaries.map(liquidityOf),
  };
}

/** The wallet's balance, and how much of it is reserved for fees. */
export function onchainBalance({
  wallet,
}: {
  readonly wallet: Pick<Wallet, 'balance' | 'feeReserve'>;
}): Overview['onchain'] {
  const reserve = wallet.feeReserve();
  const warning = feeReserveWarning(reserve);
  return { ...wallet.balance(), reservedForFeesSat: reserve.neededSat, ...(warning !== undefined && { warning }) };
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
