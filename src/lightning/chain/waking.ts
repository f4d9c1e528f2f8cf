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
 * On some systems, time spent in system sleep counts towards timers. So the statechart's timers run in steps of this
 * length, and a sleep uses up at most one step.
 */
const STEP_MS = 5_000;
/** The polling interval of `awaitChain`. */
const CHAIN_POLL_MS = 250;

/**
 * Runs the statechart that resynchronises the node after a start or a system sleep. A timer may not have detected the
 * latest sleep yet. So every query first checks the clock, and no caller acts on stale state.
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

  /** True if the chain may have blocks that the node has not read yet. No HTLC may be sent or accepted meanwhile. */
  get isChainOld(): boolean {
    const { cause, phase } = this.#state();
    const isReading = phase === 'reading' ? cause === 'waking' : ['woken', 'stalled', 'behind'].includes(phase);
    return isReading || this.#isBackendOld;
  }

  /**
   * Returns the height on which to base a new expiry, such as that of a blinded path or a stream channel. Throws
   * `chain_old` if the node may be behind the chain, so call it before creating anything.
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
    // Do not require that the peer is being dialled, since channels are restored before dialling starts.
    return !this.#parts.peers.list().some(({ nodeId, isApart }) => isApart && nodeId === channel.nodeId);
  }

  /**
   * True while new blocks count as missed: see `BlockConnected.wasMissed`. After a system sleep such blocks may arrive
   * late, since the backend was offline too.
   */
  get postponesDeadlines(): boolean {
    const { cause, phase } = this.#state();
    return phase !== 'awake' && !(cause === 'start' && phase === 'meeting');
  }

  /** Must be called each time that the node has read all blocks of its backend. */
  caughtUp(): void {
    if (this.#actor.getSnapshot().value.phase !== 'awake')
      this.#send({ type: 'caughtUp', isChainOld: this.#isBackendOld, isOverdue: this.#isOverdue });
    // The backend's response may predate a system sleep. In that case this check resets the statechart before any
    // caller acts.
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
        // Payments may be waiting for a channel that is already online. An empty turn resumes them.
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
      // The check above may have detected a sleep, and so exited the state that set this timer.
      if (this.#timers.get(timer) !== cancel) return;
      if (leftMs > STEP_MS) return this.#setTimer(timer, leftMs - STEP_MS);
      // The backend may have caught up with many blocks that the node has not read yet.
      const isChainOld = this.#isBackendOld || !this.#parts.follower.isCurrent;
      this.#send({ type: timer, isChainOld, isOverdue: this.#isOverdue });
    });
    this.#timers.set(timer, cancel);
  }
}
