import { RunnelError } from '../../protocols/errors.ts';
import { inSlices, type Steps } from '../common/runtime/slices.ts';
import { compactOldRows } from '../lightning/payments/storage/compaction.ts';
import { takeUpFees } from '../lightning/policies/balance-fees.ts';
import { blockHandlers, networkHandlers } from './handlers.ts';
import type { NodeParts } from './node-parts.ts';

/** Starts and stops the components of a node in dependency order. */
export class NodeLifecycle {
  readonly #parts: NodeParts;

  constructor(parts: NodeParts) {
    this.#parts = parts;
  }

  /** The height of the best block that the node has processed. */
  get height(): number {
    return this.#parts.feed.height;
  }

  /** Loads the node's state, catches up with the chain, and starts connecting to peers. */
  async start(): Promise<void> {
    await this.load();
    await this.join();
  }

  /**
   * Restores channels and payments from disk, so that the API can show them even if the chain backend is unavailable.
   */
  async load(): Promise<void> {
    const { gossip, liquidityStore, liquidity, funding, channels, payments } = this.#parts;
    gossip.start();
    liquidityStore.attach(liquidity);
    await takeUpFees(this.#parts);
    funding.releaseAllBut((index) => channels.get(index) !== undefined);
    // Load the payments before the channels get their `restored` event. That event makes each channel repeat its HTLC
    // notifications. To handle such a notification, a payment must know what it last asked the channel to do.
    await payments.start();
    for (const feature of Object.values(this.#parts.features)) await feature.loaded?.();
  }

  /** Processes the blocks that the node missed, and then starts the peer-to-peer network. */
  async join(): Promise<void> {
    const { options, backups, waking, follower, channels, dispatcher, peers, peerStreams, balanceFees } = this.#parts;
    const { network, recovery = {} } = options;
    const { signal } = this.#parts.tasks;
    await this.#parts.unverifiedChannels.start();
    const { remoteSigner } = this.#parts;
    const toRestore = remoteSigner === undefined ? recovery : await remoteSigner.start(recovery);
    signal.throwIfAborted();
    await backups.start(toRestore, signal);
    signal.throwIfAborted();
    // Contact our watchtowers first, since they may reveal that our database is stale. We must find out before a block
    // or a peer can trigger a force close, or we might broadcast a revoked commitment.
    await this.#parts.towers.start();
    signal.throwIfAborted();
    waking.start();
    await follower.start(blockHandlers(this.#parts));
    signal.throwIfAborted();
    for (const { index: channelIndex } of channels.all())
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'restored' } });
    this.#parts.peerStorage.restorer.start();
    for (const feature of Object.values(this.#parts.features)) feature.beforePeers?.();
    await network.start(networkHandlers(this.#parts));
    // The node may have begun to shut down while we awaited `network.start`. The network is now running despite the
    // shutdown, so we must stop the network here.
    if (signal.aborted) await network.stop();
    signal.throwIfAborted();
    await inSlices(this.#wantPeers(), options.schedule, signal);
    signal.throwIfAborted();
    peers.dialNamed();
    this.#parts.discovery?.start();
    peerStreams.start();
    for (const feature of Object.values(this.#parts.features)) feature.afterPeers?.();
    for (const channel of channels.all()) balanceFees.policyChanged(channel);
    // Resume announcing our node (`node_announcement`) only after the `restored` events above are committed. Until
    // then, the announcer does not know our channels.
    dispatcher.run((turn) => turn.afterCommit(() => this.#parts.announcer.resumeNode()));
    this.#parts.bridge?.start();
    this.#parts.depositWatch.start(signal);
    void backups.reachPeers();
    compactOldRows(options.database, this.#parts.tasks, options.logger);
    this.#parts.database.checkRegularly(this.#parts.tasks, options);
  }

  *#wantPeers(): Steps {
    for (const { nodeId } of this.#parts.channels.all()) yield this.#parts.peers.want(nodeId);
  }

  /** Stops the node. Resolves once all work in progress is on disk. */
  async stop(): Promise<void> {
    const parts = this.#parts;
    const reason = new RunnelError('node_stopping', 'the node is stopping');
    parts.tasks.stop(reason);
    const signing = parts.signingDelay.finish();
    if (signing !== undefined) await signing;
    parts.follower.stop();
    parts.waking.stop();
    parts.onchainResolver.stop();
    for (const feature of Object.values(parts.features)) feature.stop?.();
    parts.opener.abortAll('the node is stopping');
    parts.accepter.stop();
    parts.splicer.stop();
    parts.peerStreams.stop(reason);
    parts.messenger.stop(reason);
    parts.peerStorage.stop();
    parts.discovery?.stop();
    parts.peers.stop();
    parts.announcer.stop();
    parts.balanceFees.stop();
    parts.payments.stop();
    parts.offers.stop();
    parts.dispatcher.stop();
    parts.remoteSigner?.stop();
    await Promise.all([parts.towers.stop(), parts.sweeper.stop()]);
    await parts.options.network.stop();
    parts.gossip.stop();
    parts.liquidityStore.stop();
    parts.updates.stop();
  }
}
