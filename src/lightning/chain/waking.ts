import { createActor, type Actor } from 'xstate';
import { isForceable } from '../../../machines/channel/lifecycle.ts';
import { deadlineFailure } from '../../../machines/channel/resolution/deadlines.ts';
import {
  READING_MS,
  wakingMachine,
  type WakingEffect,
  type WakingEvent,
  type WakingTimer,
} from '../../../machines/waking/waking.machine.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { SleepWatch } from '../../common/runtime/sleep-watch.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { Discovery } from '../discovery/discovery.ts';
import type { LightningOptions } from '../options.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import type { ChainFeed } from './chain-feed.ts';
import type { ChainFollower } from './chain-follower.ts';

type Options = Pick<LightningOptions, 'clock' | 'chain' | 'logger' | 'isChainOld' | 'lostAddress'>;

interface Parts {
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly feed: ChainFeed;
  readonly follower: Pick<ChainFollower, 'isCurrent'>;
  readonly peers: PeerManager;
  readonly discovery: Discovery | undefined;
}

/**
 * We split each of the statechart's timeouts into a series of short timers of this length. On some systems, timers keep
 * counting while the computer sleeps, so a single long timer could expire entirely during the sleep. With a series of
 * timers, at most one short timer expires during the sleep.
 */
const STEP_MS = 5_000;
/** The polling interval of `awaitChain`. */
const CHAIN_POLL_MS = 250;

/**
 * Runs the statechart that resynchronizes the node after startup, or after the computer wakes from sleep.
 *
 * A periodic timer detects that the computer has slept. However, a caller may query this class just after the computer
 * wakes, before that timer fires. Every query therefore runs the sleep detection first, so that no caller acts on stale
 * state.
 */
export class Waking {
  readonly #options: Options;
  readonly #parts: Parts;
  readonly #watch: SleepWatch;
  readonly #actor: Actor<typeof wakingMachine>;
  readonly #effects: WakingEffect[] = [];
  readonly #timers = new Map<WakingTimer, () => void>();

  constructor(options: Options, parts: Parts) {
    const { clock, lostAddress } = (this.#options = options);
    this.#parts = parts;
    this.#watch = new SleepWatch({ clock, lostAddress, onWake: (reason) => this.#send({ type: 'woke', reason }) });
    this.#actor = createActor(wakingMachine, { input: { emit: (effect) => void this.#effects.push(effect) } }).start();
  }

  /** Must be called before the node reads its first block. */
  start(): void {
    this.#send({ type: 'start' });
    this.#watch.start();
  }

  stop(): void {
    this.#watch.stop();
    for (const cancel of this.#timers.values()) cancel();
    this.#actor.stop();
  }

  /**
   * True if the chain may have blocks that the node has not read yet. While this is true, the node must not send or
   * accept HTLCs.
   */
  get isChainOld(): boolean {
    const { cause, phase } = this.#state();
    const isReading = phase === 'reading' ? cause === 'waking' : ['woken', 'stalled', 'behind'].includes(phase);
    return isReading || this.#isBackendOld;
  }

  /**
   * Returns the current block height, for computing the expiry of something new, such as a blinded path or a stream
   * channel. Throws `chain_old` if the node may be missing recent blocks. Because this method can throw, call it before
   * changing any state.
   */
  currentHeight(): number {
    if (!this.isChainOld) return this.#parts.feed.height;
    throw new RunnelError('chain_old', 'this node lacks the latest blocks, so it cannot compute an expiry height');
  }

  /** After a system sleep, resolves with true once the node has caught up with the chain, or with false on timeout. */
  async awaitChain(): Promise<boolean> {
    for (let waitedMs = 0; this.isChainOld; waitedMs += CHAIN_POLL_MS) {
      const { status, value } = this.#actor.getSnapshot();
      if (status !== 'active' || value.cause === 'start' || value.phase === 'awake' || waitedMs >= READING_MS)
        return false;
      await sleep(this.#options.clock, CHAIN_POLL_MS);
    }
    return true;
  }

  /** True if the node has woken from a system sleep and no channel peer has reconnected yet. */
  get awaitsPeers(): boolean {
    const { cause, phase } = this.#state();
    if (cause === 'start' || phase === 'awake') return false;
    const { channels, peers } = this.#parts;
    const all = [...channels.all()];
    return phase === 'woken' || (all.length > 0 && !all.some(({ nodeId }) => peers.isUp(nodeId)));
  }

  /** Whether the node has just started, and this channel has been offline ever since. */
  isAwaitedAtStart(channelIndex: number): boolean {
    const channel = this.#parts.channels.get(channelIndex);
    if (channel === undefined || channel.hasBeenOnline || channel.lifecycle !== 'normal') return false;
    const { cause, phase } = this.#state();
    if (cause !== 'start' || !['reading', 'meeting'].includes(phase) || !channel.isFunded) return false;
    // Expect the peer to connect, unless the user has asked us to stay disconnected from it (`isApart`). We do not
    // check whether a connection attempt is in progress, because at startup the node restores its channels before it
    // makes any connection attempts.
    return !this.#parts.peers.isApart(channel.nodeId);
  }

  /**
   * True while we postpone force closes for HTLC deadlines. During this period, we assume that each arriving block was
   * mined while the node was offline (see `BlockConnected.wasMissed`). The period lasts longer after the computer has
   * slept than after startup, because the chain backend was then offline too and may deliver the missed blocks late.
   */
  get postponesDeadlines(): boolean {
    const { cause, phase } = this.#state();
    return phase !== 'awake' && !(cause === 'start' && phase === 'meeting');
  }

  /** Must be called whenever the node has caught up with its chain backend. */
  caughtUp(): void {
    if (this.#actor.getSnapshot().value.phase !== 'awake')
      this.#send({ type: 'caughtUp', isChainOld: this.#isBackendOld, isOverdue: this.#isOverdue });
    // The computer may have slept since the backend responded, in which case we are no longer caught up. This check
    // detects such a sleep and resets the statechart, so that no caller wrongly assumes that we are caught up.
    this.#watch.check();
  }

  get #isBackendOld(): boolean {
    return this.#options.isChainOld?.() === true;
  }

  get #isOverdue(): boolean {
    const { channels, feed } = this.#parts;
    return [...channels.all()].some(
      (channel) => isForceable(channel.lifecycle) && deadlineFailure(channel, feed.height) !== undefined,
    );
  }

  #state() {
    this.#watch.check();
    return this.#actor.getSnapshot().value;
  }

  #send(event: WakingEvent): void {
    if (this.#actor.getSnapshot().status !== 'active') return;
    this.#actor.send(event);
    for (const effect of this.#effects.splice(0)) this.#perform(effect);
  }

  #perform(effect: WakingEffect): void {
    const { chain, logger } = this.#options;
    const { channels, dispatcher, feed, peers, discovery } = this.#parts;
    switch (effect.type) {
      case 'endLinks':
        logger.info(`${effect.reason}: the node catches up with the chain, and then reconnects to its peers`);
        peers.suspend();
        discovery?.suspend();
        chain.refresh?.();
        return;
      case 'dialPeers':
        peers.resume();
        discovery?.resume();
        // After the computer wakes from sleep, some payments may still be waiting even though their channel is already
        // online. Run a turn with no events, so that these payments resume.
        if (this.#actor.getSnapshot().value.cause === 'waking') dispatcher.run(() => {});
        return;
      case 'awaitChannels':
        for (const channel of channels.all())
          channel.isAwaitedAfterSleep = effect.isAwaited && peers.isSought(channel.nodeId);
        return;
      case 'judgeDeadlines':
        dispatcher.run((turn) => feed.checkDeadlines(turn));
        return;
      case 'cancelTimer':
        this.#timers.get(effect.timer)?.();
        this.#timers.delete(effect.timer);
        return;
      case 'setTimer':
        this.#setTimer(effect.timer, effect.delayMs);
    }
  }

  #setTimer(timer: WakingTimer, leftMs: number): void {
    const cancel = this.#options.clock.setTimer(Math.min(leftMs, STEP_MS), () => {
      this.#watch.check();
      // Stop if this timer is obsolete. If the check above found that the computer has slept, the statechart may have
      // left the state that set the timer.
      if (this.#timers.get(timer) !== cancel) return;
      if (leftMs > STEP_MS) return this.#setTimer(timer, leftMs - STEP_MS);
      // Even if the backend is up to date, it may have just received many blocks that the node has not read yet.
      const isChainOld = this.#isBackendOld || !this.#parts.follower.isCurrent;
      this.#send({ type: timer, isChainOld, isOverdue: this.#isOverdue });
    });
    this.#timers.set(timer, cancel);
  }
}
