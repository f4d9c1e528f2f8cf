import { hexOf } from '../../protocols/hex.ts';
import type { PeerText } from '../../protocols/wire/peer-text.ts';
import type { NodeOptions, StreamRows } from '../api/core-parts.ts';
import { TokenStore } from '../api/tokens/token-store.ts';
import { DamagedRowsAlarm } from '../common/alarms/damaged-rows-alarm.ts';
import { joined } from '../common/joined.ts';
import { Dispatcher } from '../common/runtime/dispatcher.ts';
import { Gate } from '../common/runtime/gate.ts';
import type { Steps } from '../common/runtime/slices.ts';
import { Tasks } from '../common/runtime/tasks.ts';
import { ChecksummedDatabase } from '../common/storage/row-checksums/checksummed-database.ts';
import { PeerStorage } from '../lightning/backup/peer-storage.ts';
import { DualFundingWatch } from '../lightning/chain/dual-funding-watch.ts';
import { SpliceAlarms } from '../lightning/chain/splice-alarms.ts';
import { canRelayCommitment } from '../lightning/chain/zero-fee-relay.ts';
import { DisconnectBackoff } from '../lightning/channels/disconnect-backoff.ts';
import { Contributions } from '../lightning/channels/opening/contributions.ts';
import { SigningDelay } from '../lightning/channels/signing-delay.ts';
import { SpliceChecker } from '../lightning/channels/splicing/splice-checker.ts';
import { Splicer } from '../lightning/channels/splicing/splicer.ts';
import { UnverifiedChannels } from '../lightning/channels/unverified-channels.ts';
import { MoneyFeed } from '../lightning/feed/money-feed.ts';
import { LspsLink } from '../lightning/lsps/lsps-link.ts';
import { Sales } from '../lightning/payments/http-records/sales.ts';
import { Orders } from '../lightning/payments/receiving/orders.ts';
import type { AcceptedHtlc } from '../lightning/payments/switch/accepted-htlcs.ts';
import { Rates } from '../lightning/rates/rates.ts';
import { RiskAccount } from '../lightning/risk/risk-account.ts';
import { slotNames, type Slots } from '../lightning/slots.ts';
import { createChain } from './create/chain.ts';
import { createChannels } from './create/channels.ts';
import { createNetwork } from './create/network.ts';
import { createMessenger, createOffers } from './create/offers.ts';
import { createPayments } from './create/payments.ts';
import { createPeerStreams, createStreams, loadStreams } from './create/streams.ts';
import { createTowers } from './create/towers.ts';
import type { AnyFeature } from './feature.ts';
import { gatedOptions } from './gate/gated-options.ts';
import { channelWorld, peerHandlers, streamListener, turnHandlers } from './handlers.ts';
import { checksumsOf } from './node-checksums.ts';
import { NodeLifecycle } from './node-lifecycle.ts';
import type { NodeParts } from './node-parts.ts';

/** A node: all its parts, and the methods that start and stop them together. */
export type Node = NodeParts & NodeLifecycle;

/**
 * Creates a node, which stays idle until `start`.
 *
 * Each factory function receives the components created before it, so the type checker enforces the creation order.
 * Some components also need to call a component that is created later, for example when a channel sends a message to a
 * peer. Such calls go through handlers, which are all installed at the end of this function.
 */
export function* buildNode(given: NodeOptions, features: Readonly<Record<string, AnyFeature>>): Steps<Node> {
  const { gate = new Gate() } = given;
  const terms = joined(
    'term',
    Object.values(features).map((each) => each.terms?.(given as never) ?? {}),
  );
  const slots = {} as Slots;
  const database = new ChecksummedDatabase(given.database, checksumsOf(features));
  const options = gatedOptions({ ...given, ...terms, database }, gate, (transaction) =>
    parts.unverifiedChannels.withholds(transaction),
  );
  const tasks = new Tasks(options.clock);
  const damagedRows = new DamagedRowsAlarm(options.database, options.logger, tasks.signal, options.acceptedDamage);
  yield* database.check();
  const nodeId = hexOf(options.signer.node.nodeId);
  const dispatcher = new Dispatcher({ database: options.database, schedule: options.schedule });
  const moneyFeed = new MoneyFeed(options);
  const channels = yield* createChannels(options);
  const rows: StreamRows = loadStreams(options, (outpoint) => chain.sweeper.status(outpoint)?.feeSat);
  const accepted = (): AcceptedHtlc[] => payments.acceptedHtlcs();
  const earlier = { ...channels, ...rows, dispatcher, moneyFeed, slots, accepted };
  const chain = createChain(options, earlier, tasks.signal);
  damagedRows.start(chain.alarms);
  const risk: RiskAccount = new RiskAccount(options, {
    ...channels,
    ...chain,
    isUnverified: (channelIndex) => unverifiedChannels.isWaiting(channelIndex),
    canRelay: (data) => canRelayCommitment(options, data),
    blockHeight: () => chain.feed.height,
    accepted,
    purchases: () => slots.purchases.stakes(),
    mayCarryDust: (...request) => slots.soldChannels.mayCarryDust(...request),
  });
  const isJit: Slots['jit']['expects'] = (peer, message) =>
    !options.signer.isRemote && slots.jit.expects(peer, message);
  const isOwnLsp: Slots['jit']['isOwnLsp'] = (peer) => slots.jit.isOwnLsp(peer);
  const refuseChannels = (count: number, feeratePerKw?: number): PeerText | undefined =>
    parts.remoteSigner?.refuseChannels(count, feeratePerKw);
  const network = createNetwork(options, {
    nodeId,
    isJit,
    isOwnLsp,
    refuseChannels,
    risk,
    tasks,
    dispatcher,
    ...rows,
    ...channels,
    ...chain,
  });
  const messenger = createMessenger(options, { nodeId, ...channels, ...network });
  const lsps = new LspsLink({ ...options, ...network });
  const tokens = new TokenStore(options);
  const payments = createPayments(options, {
    slots,
    orders: (): Orders => parts.orders,
    refusePayment: (payment) => parts.remoteSigner?.refusePayment(payment),
    tasks,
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
  const rates = new Rates(options, chain.alarms, tasks.signal);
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
  const ownParts = new Contributions({
    ...options,
    ...channels,
    ...chain,
    peerLog: network.peerLog,
    choiceFor: (channel) => network.opener.choiceFor(channel),
  });
  const unverifiedChannels: UnverifiedChannels = new UnverifiedChannels(options, {
    dispatcher,
    tasks,
    onStale: () => Object.values(parts.features).forEach((each) => each.databaseIsStale?.()),
    ...channels,
    ...chain,
  });
  const parts: NodeParts = {
    options,
    database,
    nodeId,
    dispatcher,
    gate,
    tasks,
    features: {},
    slots,
    risk,
    unverifiedChannels,
    splicer,
    spliceChecker: new SpliceChecker({ ...options, ...channels, ...chain, dispatcher, risk, ownParts }),
    dualFundingWatch: new DualFundingWatch({
      ...options,
      ...channels,
      ...chain,
      tasks: tasks.child(),
      irrevocableDepth: options.channelPolicy.irrevocableDepth,
      submit: (channelIndex, event) => dispatcher.submit({ to: 'channel', channelIndex, event }),
    }),
    signingDelay: new SigningDelay({ delayMs: options.signingDelayMs ?? 0, clock: options.clock, tasks, dispatcher }),
    disconnectBackoff: new DisconnectBackoff({
      ...channels,
      ...chain,
      clock: options.clock,
      isNeeded: (peer) => parts.peerStreams.isPaying(peer),
      disconnectPeer(peer, reason) {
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
    ...channels,
    ...chain,
    ...network,
    messenger,
    lsps,
    tokens,
    payments,
    rates,
    offers: createOffers(options, { payments, rates, messenger, ...channels }),
    orders: new Orders(options.database),
    sales,
    moneyFeed,
    peerStorage: new PeerStorage(options, { dispatcher, ...rows, ...channels, ...chain, ...network }, () =>
      unverifiedChannels.databaseIsStale(),
    ),
    towers: createTowers(options, { dispatcher, ...channels, ...chain }, (agreed) =>
      unverifiedChannels.compared(agreed),
    ),
    ...streams,
    ...peerStreams,
  };
  parts.remoteSigner = options.linkSigner?.(parts);
  parts.bridge = options.bridge?.(parts);
  const node: Node = Object.assign(new NodeLifecycle(parts), parts);
  addFeatures(node, features);
  database.cover();
  payments.inTurnApi.held.holder = slots.forwardHolder;
  parts.channels.start(channelWorld(parts));
  parts.peers.start(peerHandlers(parts));
  streams.streams.start(streamListener(parts));
  chain.onchainResolver.start(
    (channelIndex, id) => payments.upstreamExpiry(channelIndex, id),
    (commitment) => unverifiedChannels.withholds(commitment),
  );
  dispatcher.start(turnHandlers(parts));
  return node;
}

function addFeatures(node: Node, features: Readonly<Record<string, AnyFeature>>): void {
  const { options, alarms, slots } = node;
  for (const [name, { contract, migrations = {}, create }] of Object.entries(features)) {
    for (const [component, list] of Object.entries(migrations)) options.database.migrate(component, list);
    const own = { options, alarms: alarms.of(contract.alarms ?? {}) };
    Object.assign(node.features, { [name]: create(node, own as never) });
  }
  Object.assign(
    slots,
    joined(
      'slot',
      Object.values(node.features).map((each) => each.slots ?? {}),
    ),
  );
  const empty = slotNames.filter((name) => !(name in slots));
  if (empty.length > 0) throw new TypeError(`no feature owns the slot ${empty.join(', ')}`);
}
