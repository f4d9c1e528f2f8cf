/** The numbers that Prometheus reads of a node. */
import { overviewOf } from '../api/answers/overview-api.ts';
import { channelState } from '../api/contract/channel-state.ts';
import { spliceState } from '../api/contract/channel-types.ts';
import type { ApiNode } from '../api/core-parts.ts';
import { sliced } from '../api/long-lists.ts';
import { alarmAdvice } from '../features/all/contract.ts';
import { spliceProgress } from '../lightning/channels/splicing/splice-progress.ts';
import { streamTotals } from '../lightning/streams/money.ts';
import { countEach, type Metric } from './metrics.ts';

export type Facts = Awaited<ReturnType<typeof factsOf>>;

/** Reads everything that one scrape needs. */
export async function factsOf(node: ApiNode) {
  const overview = await sliced(overviewOf(node));
  const live = [...node.channels.all()];
  const htlcs = live.flatMap(({ htlcs: table }) => [...table.rows()]);
  const count = (direction: 'offered' | 'received'): number =>
    htlcs.filter(({ details }) => details.direction === direction).length;
  return {
    overview,
    numHtlcs: { offered: count('offered'), received: count('received') },
    spliceStates: live.flatMap((channel) => spliceProgress(channel)?.state ?? []),
    numFormerFundings: live.reduce((sum, { data }) => sum + (data.formerFundings?.length ?? 0), 0),
    journalEntries: node.channelStore.journalEntries(),
    graph: { nodes: node.graph.nodeCount, channels: node.graph.channelCount },
    reachability: node.options.network.reachability?.(),
    gossip: node.gossip.tally,
    onionMessages: node.messenger.counts,
    lanes: node.payments.laneCounts,
    bought: node.payments.purchases.total(),
    sold: node.sales.total(),
    streams: streamTotals(node.streams.all()),
  };
}

export const metrics: readonly Metric<Facts>[] = [
  {
    name: 'runnel_block_height',
    help: 'Height of the last block that the node has processed',
    type: 'gauge',
    read: ({ overview }) => overview.blockHeight,
  },
  { name: 'runnel_peers', help: 'Connected peers', type: 'gauge', read: ({ overview }) => overview.numPeers },
  {
    name: 'runnel_relays',
    help: 'Relays through which this node can be dialled',
    type: 'gauge',
    read: ({ reachability }) => reachability?.relays.length ?? 0,
  },
  {
    name: 'runnel_relay_reservations',
    help: 'Peers that can be dialled through this node',
    type: 'gauge',
    read: ({ reachability }) => reachability?.relaying.reservations ?? 0,
  },
  {
    name: 'runnel_relay_circuits',
    help: 'Connections that this node relays',
    type: 'gauge',
    read: ({ reachability }) => reachability?.relaying.circuits ?? 0,
  },
  {
    name: 'runnel_relay_bytes_total',
    help: 'Bytes that this node has relayed',
    type: 'counter',
    read: ({ reachability }) => reachability?.relaying.bytes ?? 0,
  },
  {
    name: 'runnel_relay_refusals_total',
    help: 'Reservations and connections that this node has refused as a relay',
    type: 'counter',
    read: ({ reachability }) => reachability?.relaying.refusals ?? 0,
  },
  {
    name: 'runnel_graph_nodes',
    help: 'Public nodes that the node knows from gossip',
    type: 'gauge',
    read: ({ graph }) => graph.nodes,
  },
  {
    name: 'runnel_graph_channels',
    help: 'Public channels that the node knows from gossip',
    type: 'gauge',
    read: ({ graph }) => graph.channels,
  },
  {
    name: 'runnel_gossip_messages_total',
    help: 'Gossip messages that the node has checked, by outcome',
    type: 'counter',
    label: 'outcome',
    read: ({ gossip }) => Object.fromEntries(gossip.outcomes),
  },
  {
    name: 'runnel_gossip_bytes_total',
    help: 'Bytes of gossip received: unsolicited (broadcast), or in response to a query (sync)',
    type: 'counter',
    label: 'way',
    read: ({ gossip }) => ({ broadcast: gossip.broadcastBytes, sync: gossip.syncBytes }),
  },
  {
    name: 'runnel_onion_messages_total',
    help: 'Onion messages received, by outcome',
    type: 'counter',
    label: 'outcome',
    read: ({ onionMessages }) => onionMessages,
  },
  {
    name: 'runnel_channels',
    help: 'Channels that are not closed, by state',
    type: 'gauge',
    label: 'state',
    read: ({ overview }) =>
      countEach(
        channelState.options,
        overview.liquidity.map(({ state }) => state),
      ),
  },
  {
    name: 'runnel_channels_frozen',
    help: 'Channels that are frozen after a fault in the node',
    type: 'gauge',
    read: ({ overview }) => overview.numChannels.frozen,
  },
  {
    name: 'runnel_channels_capacity_sat',
    help: 'Capacity of the open channels',
    type: 'gauge',
    read: ({ overview }) => overview.capacitySat,
  },
  {
    name: 'runnel_channels_local_msat',
    help: 'Our balance in the open channels',
    type: 'gauge',
    read: ({ overview }) => overview.localMsat,
  },
  {
    name: 'runnel_channels_remote_msat',
    help: "The peers' balance in the open channels",
    type: 'gauge',
    read: ({ overview }) => overview.remoteMsat,
  },
  {
    name: 'runnel_channels_spendable_msat',
    help: 'Amount that the channels can send now',
    type: 'gauge',
    read: ({ overview }) => overview.spendableMsat,
  },
  {
    name: 'runnel_channels_receivable_msat',
    help: 'Amount that the channels can receive now',
    type: 'gauge',
    read: ({ overview }) => overview.receivableMsat,
  },
  {
    name: 'runnel_htlcs',
    help: 'HTLCs in flight',
    type: 'gauge',
    label: 'direction',
    read: ({ numHtlcs }) => numHtlcs,
  },
  {
    name: 'runnel_htlcs_msat',
    help: 'Total amount of the HTLCs in flight',
    type: 'gauge',
    label: 'direction',
    read: ({ overview: { pending } }) => ({ offered: pending.offeredHtlcsMsat, received: pending.receivedHtlcsMsat }),
  },
  {
    name: 'runnel_pending_opening_msat',
    help: 'Our balance in channels that are opening',
    type: 'gauge',
    read: ({ overview }) => overview.pending.openingMsat,
  },
  {
    name: 'runnel_pending_closing_msat',
    help: 'Our balance in channels that are closing, not yet in the wallet',
    type: 'gauge',
    read: ({ overview }) => overview.pending.closingMsat,
  },
  {
    name: 'runnel_splices_pending',
    help: 'Splices that are not locked yet, by state',
    type: 'gauge',
    label: 'state',
    read: ({ spliceStates }) => countEach(spliceState.options, spliceStates),
  },
  {
    name: 'runnel_splices_locked',
    help: 'Completed splices of channels that are not closed',
    type: 'gauge',
    read: ({ numFormerFundings }) => numFormerFundings,
  },
  {
    name: 'runnel_pending_limbo_sat',
    help: 'Our funds from closed channels that are not yet swept to the wallet',
    type: 'gauge',
    read: ({ overview }) => overview.pending.limboSat,
  },
  {
    name: 'runnel_streams',
    help: 'Stream channels that are not closed',
    type: 'gauge',
    label: 'role',
    read: ({ streams }) => ({ payer: streams.numPaying, payee: streams.numPaid }),
  },
  {
    name: 'runnel_streams_locked_sat',
    help: 'Our funds in stream channels, not yet back in the wallet',
    type: 'gauge',
    read: ({ streams }) => streams.lockedSat,
  },
  {
    name: 'runnel_streams_earned_msat',
    help: 'Earnings in stream channels that are not yet in the wallet',
    type: 'gauge',
    read: ({ streams }) => streams.earnedMsat,
  },
  {
    name: 'runnel_wallet_sat',
    help: 'Balance of the on-chain wallet',
    type: 'gauge',
    label: 'kind',
    read: ({ overview: { onchain } }) => ({
      confirmed: onchain.confirmedSat,
      unconfirmed: onchain.unconfirmedSat,
      immature: onchain.immatureSat,
      reserved: onchain.reservedSat,
    }),
  },
  {
    name: 'runnel_wallet_fee_reserve_sat',
    help: 'Part of the confirmed balance that the node keeps to pay fees when channels close',
    type: 'gauge',
    read: ({ overview }) => overview.onchain.reservedForFeesSat,
  },
  {
    name: 'runnel_forwarding_fees_msat_total',
    help: 'Fees earned by forwarding',
    type: 'counter',
    read: ({ overview }) => overview.fees.totalMsat,
  },
  {
    name: 'runnel_forwarding_lost_msat_total',
    help: 'Amount that this node paid downstream in forwards and could not claim upstream',
    type: 'counter',
    read: ({ overview }) => overview.fees.lostMsat,
  },
  {
    name: 'runnel_forwards_total',
    help: 'Resolved forwards, by outcome',
    type: 'counter',
    label: 'outcome',
    read: ({ overview: { forwards } }) => ({ settled: forwards.settled, failed: forwards.failed, lost: forwards.lost }),
  },
  {
    name: 'runnel_forwards_in_flight',
    help: 'HTLCs that are being forwarded',
    type: 'gauge',
    read: ({ overview }) => overview.forwards.inFlight,
  },
  {
    name: 'runnel_forwards_waiting',
    help: 'Forwards that are queued because the incoming peer has used up its share of the outgoing channel',
    type: 'gauge',
    read: ({ lanes }) => lanes.waiting,
  },
  {
    name: 'runnel_forwards_held',
    help: 'Forwards that have been in flight for longer than jamming.held_seconds',
    type: 'gauge',
    read: ({ lanes }) => lanes.heldCount,
  },
  {
    name: 'runnel_forwards_held_msat',
    help: 'Total amount of the forwards that have been in flight for longer than jamming.held_seconds',
    type: 'gauge',
    read: ({ lanes }) => lanes.heldMsat,
  },
  {
    name: 'runnel_forwards_limited_total',
    help: 'Forwards rejected since startup because the incoming peer had used up its share of a channel, by limit',
    type: 'counter',
    label: 'limit',
    read: ({ lanes }) => lanes.refused,
  },
  {
    // This is no counter, since a failed payment is forgotten when it is tried again.
    name: 'runnel_payments',
    help: 'Payments of this node, by their status',
    type: 'gauge',
    label: 'status',
    read: ({ overview: { payments } }) => ({
      succeeded: payments.succeeded,
      failed: payments.failed,
      in_flight: payments.inFlight,
    }),
  },
  {
    name: 'runnel_invoices',
    help: 'Invoices of this node and spontaneous payments to it, by their status',
    type: 'gauge',
    label: 'status',
    read: ({ overview: { invoices } }) => ({ paid: invoices.paid, open: invoices.open }),
  },
  // Outsiders choose hosts and routes, so these have no labels. `runnel sales --by route` tells them apart.
  {
    name: 'runnel_sales_requests_total',
    help: 'Requests that paywalls sold by HTTP',
    type: 'counter',
    read: ({ sold }) => sold.requests,
  },
  {
    name: 'runnel_sales_msat_total',
    help: 'Price of the requests that paywalls sold by HTTP',
    type: 'counter',
    read: ({ sold }) => sold.amountMsat,
  },
  {
    name: 'runnel_purchases_total',
    help: 'Payments for HTTP purchases',
    type: 'counter',
    read: ({ bought }) => bought.purchases,
  },
  {
    name: 'runnel_purchases_msat_total',
    help: 'Cost of HTTP purchases, fees included',
    type: 'counter',
    read: ({ bought }) => bought.chargedMsat,
  },
  {
    name: 'runnel_purchases_requests_total',
    help: 'Requests paid from the credit of HTTP purchases',
    type: 'counter',
    read: ({ bought }) => bought.requests,
  },
  {
    name: 'runnel_uncovered_channels',
    help: 'Channels with revoked commitments that no working tower or validating signer is known to watch',
    type: 'gauge',
    read: ({ overview }) => overview.cover?.uncovered.numChannels ?? 0,
  },
  {
    name: 'runnel_alarms',
    help: 'Active alarms: problems that the node cannot solve by itself',
    type: 'gauge',
    label: 'code',
    read: ({ overview }) =>
      countEach(
        Object.keys(alarmAdvice),
        overview.alarms.map(({ code }) => code),
      ),
  },
  {
    name: 'runnel_journal_entries_total',
    help: 'Entries written to the journals of all channels',
    type: 'counter',
    read: ({ journalEntries }) => journalEntries,
  },
];
