import { hexOf } from '../../protocols/hex.ts';
import { TokenStore } from '../api/tokens/token-store.ts';
import { Dispatcher } from '../common/runtime/dispatcher.ts';
import { Gate } from '../common/runtime/gate.ts';
import { LspsLink } from '../lightning/lsps/lsps-link.ts';
import { Sales } from '../lightning/payments/http-records/sales.ts';
import { Orders } from '../lightning/payments/orders.ts';
import { Rates } from '../lightning/rates/rates.ts';
import { MoneyFeed } from '../lightning/feed/money-feed.ts';
import { PeerStorage } from '../lightning/backup/peer-storage.ts';
import { createChain } from './create/chain.ts';
import { createTowers } from './create/towers.ts';
import { SpliceAlarms } from '../lightning/chain/splice-alarms.ts';
import { createChannels } from './create/channels.ts';
import { Doubts } from '../lightning/channels/doubts.ts';
import { HangUps } from '../lightning/channels/hang-ups.ts';
import { SpliceChecker } from '../lightning/channels/splicing/splice-checker.ts';
import { Splicer } from '../lightning/channels/splicing/splicer.ts';
import { ColdMover } from '../features/cold/cold-mover.ts';
import { OutsideFundings } from '../features/cold/outside-fundings.ts';
import { createWebhooks } from '../features/webhooks/feature.ts';
import { gatedOptions } from './gate/gated-options.ts';
import { channelWorld, peerHandlers, releasePeer, streamListener, turnHandlers } from './handlers.ts';
import { Buyer } from '../features/buying/buyer.ts';
import type { Inbound } from '../features/buying/inbound.ts';
import { defaultBuying } from '../features/buying/settings.ts';
import type { Trust } from '../features/buying/trust.ts';
import { Provider } from '../features/selling/provider.ts';
import { createMail } from '../features/mail/feature.ts';
import { createMessenger } from './create/messenger.ts';
import { createNetwork } from './create/network.ts';
import { NodeLifecycle } from './node-lifecycle.ts';
import type { NodeOptions } from './node-options.ts';
import type { NodeParts } from './node-parts.ts';
import { NwcConnections } from '../features/nwc/connections.ts';
import { createOffers } from './create/offers.ts';
import { createPayments } from './create/payments.ts';
import { RiskAccount } from '../lightning/risk/risk-account.ts';
import { createPeerStreams } from './create/peer-streams.ts';
import { createStreams, loadStreams, type StreamRows } from './create/streams.ts';

/** A node: all its parts, and the methods that start and stop them together. */
export type Node = NodeParts & NodeLifecycle;

/**
 * Makes a node, which does nothing before `start`.
 *
 * Each function takes the parts that were made before it, so the types hold the order. A part that must reach later
 * ones, such as a channel that sends a message, calls handlers. The last lines set all of them.
 */
export function createNode(given: NodeOptions): Node {
  const { gate = new Gate() } = given;
  const options = gatedOptions(given, gate, (transaction) => parts.doubts.withholds(transaction));
  const stopping = new AbortController();
  const nodeId = hexOf(options.signer.node.nodeId);
  const dispatcher = new Dispatcher({ database: options.database, schedule: options.schedule });
  const moneyFeed = new MoneyFeed(options);
  const channels = createChannels(options);
  const rows: StreamRows = loadStreams(options, (outpoint) => chain.sweeper.status(outpoint)?.feeSat);
  const chain = createChain(options, { ...channels, ...rows, dispatcher, moneyFeed }, stopping.signal);
  const risk: RiskAccount = new RiskAccount(options, {
    ...channels,
    ...chain,
    blockHeight: () => chain.feed.height,
    accepted: () => payments.acceptedHtlcs(),
    purchases: () => parts.buyer.purchases.watched(),
    mayCarryDust: (channel, changeMsat) => parts.provider.capital.mayCarryDust(channel, changeMsat),
  });
  const isJit: Trust['expects'] = (peer, message) => parts.buyer.trust.expects(peer, message);
  const network = createNetwork(options, { nodeId, isJit, risk, dispatcher, ...rows, ...channels, ...chain });
  const messenger = createMessenger(options, { nodeId, ...channels, ...network });
  const lsps = new LspsLink({ ...options, ...network });
  const tokens = new TokenStore(options);
  const payments = createPayments(options, {
    jit: (): Trust => parts.buyer.trust,
    inbound: (): Inbound => parts.buyer.inbound,
    orders: (): Orders => parts.orders,
    risk,
    nodeId,
    dispatcher,
    tokens,
    moneyFeed,
    ...rows,
    ...channels,
    ...chain,
    ...network,
  });
  const sales = new Sales(options.database);
  const streams = createStreams(options, { dispatcher, payments, ...rows, ...channels, ...chain, ...network });
  const peerStreams = createPeerStreams(options, { dispatcher, ...streams, ...channels, ...chain, ...network });
  const rates = new Rates(options, chain.alarms, stopping.signal);
  const splicer = new Splicer({
    risk,
    ...channels,
    ...chain,
    ...network,
    dispatcher,
    clock: options.clock,
    chain: options.chain,
    policy: options.channelPolicy,
  });
  const doubts = new Doubts(options, { dispatcher, ...channels, ...chain });
  const leaseOf: Provider['reasonToKeep'] = (channel) => parts.provider.reasonToKeep(channel);
  const parts: NodeParts = {
    options,
    nodeId,
    dispatcher,
    gate,
    risk,
    doubts,
    splicer,
    spliceChecker: new SpliceChecker({ ...options, ...channels, ...chain, dispatcher, risk }),
    hangUps: new HangUps({
      ...channels,
      ...chain,
      clock: options.clock,
      isNeeded: (peer) => parts.peerStreams.isPaying(peer),
      hangUp(peer, reason) {
        network.peerLog(peer)?.warn({ peer }, `closing the connection: ${reason}`);
        void network.peers.disconnect(peer, reason);
      },
      takeOffline: (channelIndex) =>
        dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'disconnected' } }),
    }),
    spliceAlarms: new SpliceAlarms({
      ...channels,
      ...chain,
      ...network,
      clock: options.clock,
      blockHeight: () => chain.feed.height,
    }),
    outsideFundings: new OutsideFundings({ options, dispatcher, ...channels, ...chain, ...network }),
    coldMover: new ColdMover({ options, splicer, leaseOf, ...channels, ...chain, chain: options.chain }),
    ...channels,
    ...chain,
    ...network,
    messenger,
    lsps,
    mail: createMail(options, { messenger, tokens }),
    nwc: new NwcConnections(options, tokens, () => node),
    tokens,
    payments,
    rates,
    offers: createOffers(options, { payments, rates, messenger, ...channels }),
    orders: new Orders(options.database),
    sales,
    moneyFeed,
    webhooks: createWebhooks({
      options,
      nodeId,
      dispatcher,
      moneyFeed,
      payments,
      ...rows,
      ...channels,
      ...chain,
      ...network,
    }),
    peerStorage: new PeerStorage(options, { dispatcher, ...rows, ...channels, ...chain, ...network }),
    towers: createTowers(options, { dispatcher, ...channels, ...chain }, (agreed) => doubts.compared(agreed)),
    ...streams,
    ...peerStreams,
    provider: new Provider({ options, dispatcher, lsps, payments, risk, doubts, ...channels, ...chain, ...network }),
    buyer: new Buyer({
      ...options,
      ...channels,
      ...chain,
      ...network,
      nodeId,
      dispatcher,
      payments,
      lsps,
      risk,
      settings: options.buying ?? defaultBuying,
      release: (peer) => releasePeer(parts, peer),
    }),
  };
  parts.channels.start(channelWorld(parts));
  parts.peers.start(peerHandlers(parts));
  streams.streams.start(streamListener(parts));
  chain.endings.start((channelIndex, id) => payments.upstreamExpiry(channelIndex, id));
  dispatcher.start(turnHandlers(parts));
  const node: Node = Object.assign(new NodeLifecycle(parts, stopping), parts);
  return node;
}
