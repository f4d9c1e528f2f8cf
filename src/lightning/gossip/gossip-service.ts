import { RunnelError } from '../../../protocols/errors.ts';
import { decodeGossip } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../../protocols/wire/messages.ts';
import type { Block, BlockRef, Chain } from '../../bitcoin/chain/chain.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import type { GossipVerdict, Network } from '../network/network.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import type { GraphChange } from '../routing/graph/graph-change.ts';
import { ChannelWatch } from './channel-watch.ts';
import { DirectGossip, type Stake } from './direct-gossip.ts';
import { Disputes } from './disputes.ts';
import { asProblem, GossipSyncError } from './errors.ts';
import { Filters } from './filters.ts';
import { Flaws } from './flaws.ts';
import { FundingCheck } from './funding-check.ts';
import { defaultGossipLimits, type GossipLimits } from './limits.ts';
import { newsOf } from './news.ts';
import type { GossipOutcome } from './outcome.ts';
import { GossipStore, type GossipStoreOptions } from './store.ts';
import { typeOf, updatedChannel } from './sync-messages.ts';
import { SyncProgress } from './sync-progress.ts';
import { SyncResponder } from './sync-responder.ts';
import { SyncScheduler } from './sync-scheduler.ts';
import { GossipSync, type SyncReport } from './sync.ts';
import { GossipTally } from './tally.ts';
import { isChecked, type LightGossip } from './unchecked.ts';
import { GossipValidator, type Provenance } from './validator.ts';
import { CheckerStoppedError } from './verify/errors.ts';
import type { SignatureChecker } from './verify/signature-checker.ts';

export interface GossipServiceOptions extends Pick<GossipStoreOptions, 'onNodeForgotten'> {
  readonly self: NodeId;
  readonly chainHash: Uint8Array;
  readonly chain: Pick<Chain, 'outputAt' | 'tip'>;
  /** Present if the chain cannot look up outputs. */
  readonly light?: LightGossip | undefined;
  readonly database: Database;
  readonly network: Pick<
    Network,
    | 'startGossip'
    | 'followGossip'
    | 'publishGossip'
    | 'tellGossip'
    | 'requestSync'
    | 'distrustGossip'
    | 'isLightningPeer'
  >;
  /** This service only reads the graph. Changes go through `apply` (`Router.applyGossip`). */
  readonly graph: ChannelGraph;
  readonly apply: (change: GraphChange) => void;
  readonly clock: Clock;
  readonly knownFeatures: Uint8Array;
  readonly signatures: SignatureChecker;
  readonly givenGraph?: Uint8Array | undefined;
  /** By default no peer has a channel. */
  readonly stakeOf?: (peer: NodeId) => Stake;
  /** Whether the node or its owner has chosen the peer, which nobody can bring about by dialling in. By default none is. */
  readonly isChosen?: (peer: NodeId) => boolean;
  readonly limits?: Partial<GossipLimits>;
  /**
   * Called for each judged message, after the messages that had waited for it. For our own messages, `from` is this
   * node.
   */
  readonly onOutcome?: (outcome: GossipOutcome, from: NodeId) => void;
  /** Called for failures that have no caller to throw to: a full disk, or a message that could not be published. */
  readonly onProblem: (error: RunnelError) => void;
}

const RETRY_MS = 5_000;
/** Each new channel of a Lightning peer makes up for this part of one that the chain does not know. */
const FOUNDED_CREDIT = 1 / 10;
/**
 * Messages that had waited for an announcement are passed on this long after it, so that they do not arrive elsewhere
 * before it.
 */
const PASS_ON_DELAY_MS = 20;

/**
 * The entry to everything in BOLT 7. The service judges and stores what comes in, publishes what goes out, and catches
 * up with peers.
 */
export class GossipService {
  readonly store: GossipStore;
  readonly tally = new GossipTally();
  readonly progress: SyncProgress;
  readonly #options: GossipServiceOptions;
  readonly #flaws: Flaws;
  readonly #filters: Filters;
  readonly #funding: FundingCheck;
  readonly #validator: GossipValidator;
  readonly #watch: ChannelWatch;
  readonly #responder: SyncResponder;
  readonly #sync: GossipSync;
  readonly #disputes: Disputes;
  readonly #direct: DirectGossip;
  readonly #scheduler: SyncScheduler;
  readonly #unfounded: RateLimiter;
  #lastPublished: Promise<void> = Promise.resolve();
  readonly #tasks: Tasks;

  constructor(options: GossipServiceOptions) {
    const limits = { ...defaultGossipLimits, ...options.limits };
    const { onProblem, isChosen = () => false } = options;
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.store = new GossipStore({ ...options, limits, onStorageError: onProblem });
    this.#funding = new FundingCheck({ ...options, limits });
    this.#validator = new GossipValidator({
      ...options,
      limits,
      isChosen,
      funding: this.#funding,
      store: this.store,
      onAccepted: (gossip, from, isOwnFirst = false) => {
        // What this node says of itself is on disk before others hear it. Otherwise a node that crashes would not know
        // that it has disabled a channel, and would never enable it again.
        if (from === options.self) this.store.flush();
        const isTold = options.light === undefined || isChecked(gossip, this.store);
        const news = isTold ? newsOf(gossip, from, this.store) : undefined;
        // The channel's peer needs the announcement too, even if its own update came first. LDK drops an update that it
        // reads together with our `announcement_signatures`, since it enters the channel in its graph only afterwards.
        if (news !== undefined) options.network.tellGossip({ ...news, isFirst: news.isFirst || isOwnFirst });
        if (gossip.message.type === 'channel_announcement') this.#scheduler.hurry(this.store.size);
      },
      onOutcome: (outcome, from) => {
        this.tally.judged(outcome.reason);
        options.onOutcome?.(outcome, from);
      },
    });
    const progress = (this.progress = new SyncProgress(options.clock, limits));
    this.#flaws = new Flaws(options.clock, limits);
    this.#direct = new DirectGossip({
      clock: options.clock,
      limits,
      stakeOf: options.stakeOf ?? (() => 'none'),
      mayForward: (peer) => this.#validator.mayForward(peer),
    });
    this.#filters = new Filters({ ...options, limits, progress, direct: this.#direct });
    this.#watch = new ChannelWatch({ ...options, limits, progress, store: this.store });
    this.#responder = new SyncResponder({ ...options, limits, store: this.store });
    this.#disputes = new Disputes({ ...options, limits, store: this.store, validator: this.#validator });
    this.#sync = new GossipSync({
      ...options,
      limits,
      store: this.store,
      validator: this.#validator,
      funding: this.#funding,
      tally: this.tally,
      disputes: this.#disputes,
      flaws: this.#flaws,
      filters: this.#filters,
      progress,
      onFound: (messages) => {
        if (!this.#tasks.isStopped) void this.#passOn(messages);
        this.#scheduler.hurry(this.store.size);
      },
    });
    this.#unfounded = new RateLimiter(options.clock, limits.unfounded, limits.maxRateKeys);
    this.#scheduler = new SyncScheduler({ ...options, limits, isChosen, syncWith: (peer) => this.#caughtUpWith(peer) });
  }

  /** Fills the graph from the database. */
  start(): void {
    const { store } = this;
    store.load();
    if (this.#options.light !== undefined || store.countOf('chain') === store.size) return;
    // The node was a light node before. It learns these channels again, and checks them.
    const unchecked = [...store.channels()].filter(([, { evidence }]) => evidence !== 'chain');
    for (const [scid] of unchecked) store.removeChannel(scid);
  }

  /** Writes everything that is not on disk yet, and ends all attempts to publish. */
  stop(): void {
    this.#tasks.stop();
    this.#scheduler.stop();
    this.#filters.stop();
    this.#direct.stop();
    this.#options.signatures.stop();
    this.store.stop();
  }

  /** Judges a broadcast message, for `NetworkHandlers.onGossip`. Never throws. */
  async onGossip(message: Uint8Array, from: NodeId): Promise<GossipVerdict> {
    const verdict = await this.#judge(message, { from, solicited: false }, this.#options.network.isLightningPeer(from));
    // gossipsub passes on what is accepted.
    return verdict === 'accept' && !this.#mayPassOn(message) ? 'ignore' : verdict;
  }

  /** Handles a message that a peer sent over its link: see `DirectGossip.hear`. */
  onDirectGossip(message: Uint8Array, from: NodeId): boolean {
    const { network } = this.#options;
    // The link may have ended when the message has its turn.
    const isLightning = network.isLightningPeer(from);
    return this.#direct.hear(message, from, async () => {
      const verdict = await this.#judge(message, { from, solicited: true }, isLightning);
      // gossipsub passes on and counts its own messages, so this is only for those that came over a link.
      if (verdict === 'accept') void this.#passOn([decodeGossip(message).raw]);
      if (verdict === 'reject') network.distrustGossip(from);
    });
  }

  /** Returns a promise if the peer's link has to pause, because too much of its gossip waits. */
  waitFor(peer: NodeId): Promise<void> | undefined {
    return this.#direct.waitFor(peer);
  }

  /**
   * Drops everything that the peer sent over its link and that is not judged yet, for
   * `NetworkHandlers.onGossipDistrusted`.
   */
  peerDistrusted(peer: NodeId): void {
    this.#direct.forget(peer);
  }

  /** Answers a peer's query, for `NetworkHandlers.onSyncRequest`. Throws `GossipSyncError` for a bad request. */
  async *onSyncRequest(from: NodeId, request: Uint8Array): AsyncIterable<Uint8Array> {
    yield* this.#responder.answer(from, request);
  }

  /** Catches up with a connected peer at once: see `GossipSync.syncWith`. */
  syncWith(peer: NodeId): Promise<SyncReport> {
    return this.#sync.syncWith(peer);
  }

  /**
   * Call this when both `init` messages are exchanged with a peer. The node then catches up with the peer when its turn
   * comes, and from time to time after that. `hasGossip` says that the peer has gossip to share (BOLT 9's
   * `gossip_queries`).
   */
  peerConnected(peer: NodeId, hasGossip: boolean): void {
    const { network } = this.#options;
    network.startGossip(peer);
    if (!hasGossip) return;
    const isLightning = network.isLightningPeer(peer);
    if (isLightning) this.#filters.peerConnected(peer);
    this.#scheduler.peerConnected(peer, isLightning);
    // A sync that begins now chooses the filter.
    if (!this.#scheduler.isSyncingWith(peer)) this.#filters.owedTo(peer)?.askForNews('unsynced');
  }

  /** Whether the syncs of this connection have all failed, or have shown that the peer knows hardly any channel. */
  isOfNoUse(peer: NodeId): boolean {
    return this.#scheduler.isOfNoUse(peer, this.store.size);
  }

  peerDisconnected(peer: NodeId): void {
    this.#filters.peerDisconnected(peer);
    this.#scheduler.peerDisconnected(peer);
    this.#direct.peerDisconnected(peer);
  }

  /**
   * Publishes a message of our own, after those before it. The message is judged like any other, so that nothing leaves
   * that others must refuse. If it only has to wait, for a block or for the chain's answer, it is published later.
   */
  publish(message: Uint8Array): void {
    this.#lastPublished = this.#lastPublished.then(() => this.#publish(message));
  }

  /** Resolves when every message given to `publish` so far has left, or waits for a block or the chain. */
  published(): Promise<void> {
    return this.#lastPublished;
  }

  /** Call this for every block, in order, also for those that the node missed while it was down. */
  async blockConnected(block: Block): Promise<void> {
    this.#watch.blockConnected(block);
    await this.#passOn(await this.#validator.heightReached(block.height));
  }

  blockDisconnected(block: BlockRef): void {
    this.#funding.forget();
    this.#watch.blockDisconnected(block);
  }

  async #judge(message: Uint8Array, provenance: Provenance, isLightning: boolean): Promise<GossipVerdict> {
    const { onProblem } = this.#options;
    if (this.#tasks.isStopped) return 'ignore';
    this.tally.broadcastBytes += message.length;
    try {
      const outcome = await this.#validator.validate(message, provenance);
      const isUnfounded = outcome.reason === 'no_output' || outcome.reason === 'wrong_output';
      if (isUnfounded && !this.#unfounded.take(provenance.from)) return 'reject';
      if (outcome.released.length > 0) this.#tasks.after(PASS_ON_DELAY_MS, () => void this.#passOn(outcome.released));
      if (isLightning) {
        if (outcome.verdict === 'accept' && typeOf(message) === MESSAGE_TYPE_NUMBERS.channel_announcement)
          this.#unfounded.giveBack(provenance.from, FOUNDED_CREDIT);
        const isExcused = this.#flaws.excuses(provenance.from, message, outcome, false);
        return outcome.verdict === 'reject' && isExcused ? 'ignore' : outcome.verdict;
      }
      const disputed =
        outcome.verdict === 'reject' && outcome.reason === 'bad_signature' ? updatedChannel(message) : undefined;
      if (disputed === undefined) return outcome.verdict;
      return this.#disputes.open(provenance.from, disputed) ? 'ignore' : 'reject';
    } catch (error) {
      if (!(error instanceof CheckerStoppedError)) onProblem(asProblem(error));
      return 'ignore';
    }
  }

  async #publish(message: Uint8Array): Promise<void> {
    const { self, onProblem } = this.#options;
    if (this.#tasks.isStopped) return;
    try {
      const outcome = await this.#validator.validate(message, { from: self, solicited: true });
      if (outcome.verdict !== 'accept') {
        if (outcome.verdict === 'later') this.#tasks.after(RETRY_MS, () => this.publish(message));
        return;
      }
      await this.#passOn([message]);
      await this.#passOn(outcome.released);
    } catch (error) {
      onProblem(asProblem(error));
    }
  }

  /** Syncs with a peer and reports every failure, since syncs that the scheduler starts have no caller. */
  async #caughtUpWith(peer: NodeId): Promise<SyncReport> {
    try {
      return await this.syncWith(peer);
    } catch (error) {
      if (error instanceof GossipSyncError && error.code === 'sync_bad_reply')
        this.#options.network.distrustGossip(peer);
      const problem = asProblem(error);
      throw new RunnelError(
        problem.code,
        `catching up with ${peer}: ${problem.message}`,
        { ...problem.details, nodeId: peer },
        { cause: error },
      );
    }
  }

  #mayPassOn(message: Uint8Array): boolean {
    return this.#options.light === undefined || isChecked(decodeGossip(message), this.store);
  }

  async #passOn(messages: readonly Uint8Array[]): Promise<void> {
    for (const message of messages) {
      if (!this.#mayPassOn(message)) continue;
      try {
        await this.#options.network.publishGossip(message);
      } catch (error) {
        this.#options.onProblem(asProblem(error));
      }
    }
  }
}
