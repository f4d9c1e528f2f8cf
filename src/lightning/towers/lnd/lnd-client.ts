import { SESSION_FEERATES_PER_KW } from '../../../../machines/tower/revoked-state.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import { checkDelayMs, CHECK_AGAIN_MS } from '../check-times.ts';
import type { LinkOptions } from '../client-options.ts';
import type { LinkStatus, TowerGaps, TowerClient } from '../tower-client.ts';
import type { TowerCheck } from '../tower-store.ts';
import { ClosedSessions } from './closed-sessions.ts';
import type { LndOptions } from './lnd-options.ts';
import type { RevokedStates } from './revoked-states.ts';
import { BATCH_SIZE, SessionRunner } from './session-runner.ts';
import { SessionStore, type Session } from './session-store.ts';

/** A tower counts as lagging once a state has been unacknowledged for this long. */
const LAG_MS = 10_000;
/** The time limit for sending the remaining states at shutdown. */
const STOP_MS = 5_000;
/**
 * The time limit for deleting our sessions when a tower is removed, so that the node's owner is not kept waiting for
 * long.
 */
const LEAVE_MS = 25_000;

/**
 * The client for a third-party tower, using lnd's watchtower protocol. For each revoked state, the tower receives a
 * signed and encrypted penalty transaction. The tower never receives our keys.
 */
export class LndTowerClient implements TowerClient {
  readonly #options: LndOptions;
  readonly #revoked: RevokedStates;
  readonly #runners: readonly SessionRunner[];
  readonly #closed: ClosedSessions;
  readonly #tasks: Tasks;

  constructor(options: LinkOptions, revoked: RevokedStates) {
    const { database, tower, channels, store } = options;
    const states = revoked.store;
    this.#revoked = revoked;
    this.#tasks = new Tasks(options.clock);
    const sessions = new SessionStore(database, states, tower.id, channels.all());
    this.#options = { ...options, states, sessions, onLoss: () => this.#noteLoss() };
    this.#runners = SESSION_FEERATES_PER_KW.map(
      (feeratePerKw, position) => new SessionRunner(this.#options, feeratePerKw, position === 0),
    );
    this.#closed = new ClosedSessions(this.#options);
    this.#planCheck(this.#checkDelayMs(store.lastCheck(tower.id)));
    void this.reach().then(() => this.#closed.checkUnverified());
  }

  get status(): LinkStatus {
    const troubles = this.#runners.flatMap(({ trouble }) => trouble ?? []);
    const trouble = troubles.find(({ isRefused }) => isRefused) ?? troubles[0];
    const heard = this.#runners.flatMap(({ respondedAtMs }) => respondedAtMs ?? []);
    const lackedSinceMs = Math.min(...this.#runners.flatMap((runner) => runner.waiting(1)[0]?.dueAtMs ?? []));
    const coveredAtMs = heard.length === 0 ? undefined : Math.min(Math.max(...heard), lackedSinceMs);
    if (trouble !== undefined)
      return { state: trouble.isRefused ? 'refused' : 'away', problem: trouble.problem, coveredAtMs, lag: undefined };
    const lag = this.#lagText(this.#options.clock.now() - lackedSinceMs);
    return { state: coveredAtMs === undefined ? 'connecting' : 'covering', problem: undefined, coveredAtMs, lag };
  }

  get gaps(): TowerGaps {
    const { sessions, channels } = this.#options;
    const gaps = sessions.gaps().filter(({ channelIndex }) => channels.get(channelIndex) !== undefined);
    return {
      earlierStates: gaps.reduce((sum, { earlierStates }) => sum + earlierStates, 0),
      earlierChannels: gaps.filter(({ earlierStates }) => earlierStates > 0).length,
      lostChannels: gaps.filter(({ hasLost }) => hasLost).length,
    };
  }

  sessions(): Session[] {
    return this.#options.sessions.all(Number.MAX_SAFE_INTEGER);
  }

  covers(channel: LiveChannel): boolean {
    if (channel.data.isRecovered || this.#options.sessions.hasGap(channel.index)) return false;
    if (this.#revoked.hasOverdue) return false;
    if (!this.#runners.some((runner) => runner.lacks(channel))) return true;
    const { state, lag } = this.status;
    return state === 'covering' && lag === undefined;
  }

  changed({ isEnded, data }: LiveChannel): void {
    // Once a channel has closed, delete the tower sessions that we no longer need. This takes two steps:
    // 1. `reach` contacts the tower. When the tower responds, we close each session whose channels have all closed.
    // 2. `deleteEnded` deletes those sessions. It would skip them if they were still open.
    if (isEnded && data.remoteRevocations > 0) void this.reach().then(() => this.#closed.deleteEnded());
  }

  queued(feeratePerKw: number): void {
    this.#runners.find((runner) => runner.feeratePerKw === feeratePerKw)?.changed();
  }

  async reach(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.reach()));
  }

  /**
   * Checks that the tower's update counts match ours. We cannot verify more than that, because lnd's protocol has no
   * way to download a stored penalty.
   */
  async check(): Promise<TowerCheck> {
    const { clock, sessions, channels } = this.#options;
    await this.reach();
    await this.#closed.deleteEnded();
    const failed = (why: string): TowerCheck => ({ atMs: clock.now(), channels: 0, failure: this.#lossText() ?? why });
    const { state, problem } = this.status;
    // Skip the queries only if the tower is unreachable. A tower that refuses new sessions still answers queries about
    // existing sessions.
    const asked = state === 'away' && problem !== undefined ? { problem } : await this.#closed.check();
    if ('problem' in asked) return failed(asked.problem);
    this.#closed.checkUnverified();
    if (problem !== undefined && asked.refusal === undefined) return failed(problem);
    const used = [...asked.sessions, ...this.#runners.flatMap(({ session }) => (session?.applied ? session : []))];
    const indexes = new Set(used.flatMap((session) => sessions.channelsOf(session)));
    return this.#saveCheck([...indexes].filter((index) => channels.get(index) !== undefined).length, asked.refusal);
  }

  async stop(): Promise<void> {
    // Send the remaining states before we stop. A recent payment may have revoked a state, and we rely on the tower to
    // protect us while we are offline.
    await answerWithin(this.#options.clock, STOP_MS, Promise.all(this.#runners.map((runner) => runner.drain())));
    this.#stopSending();
    await this.#closed.stop('the node is stopping');
  }

  async leave(): Promise<boolean> {
    this.#stopSending();
    const isDeleted = this.#closed.deleteAll().then((failure) => failure === undefined);
    const isTold = await answerWithin(this.#options.clock, LEAVE_MS, isDeleted);
    await this.#closed.stop('it is being removed');
    return isTold === true;
  }

  #stopSending(): void {
    for (const runner of this.#runners) runner.stop();
    this.#tasks.stop();
  }

  /**
   * Describes how far the tower is lagging, or returns undefined if the tower is keeping up.
   *
   * `behindMs` is how long the oldest unacknowledged state has been in the upload queue. This time can understate the
   * lag, because states that we deferred under `minGainSat` enter the queue late. The tower therefore also counts as
   * lagging if:
   * - more than one batch of states is queued, or
   * - a deferred state is due for upload but is not queued yet.
   */
  #lagText(behindMs: number): string | undefined {
    if (behindMs >= LAG_MS) return `it lacks states of the last ${Math.round(behindMs / 1_000)} s`;
    if (this.#runners.some(({ isBehind }) => isBehind)) return `it lacks more than ${BATCH_SIZE} states`;
    return this.#revoked.hasOverdue ? 'it lacks states that were held back' : undefined;
  }

  #lossText(): string | undefined {
    const { lostChannels } = this.gaps;
    if (lostChannels === 0) return undefined;
    return `it lacks states of ${lostChannels} of the open channels, and this node cannot reconstruct them: only a tower of your own can cover them`;
  }

  #noteLoss(): void {
    const { logger, tower } = this.#options;
    logger.warn(`the tower ${tower.name} has lost updates: those that this node still has are sent again`);
    for (const runner of this.#runners) runner.changed();
    this.#closed.checkUnverified();
    const { lostChannels } = this.gaps;
    if (lostChannels > 0) this.#saveCheck(lostChannels);
  }

  #saveCheck(channels: number, refusal?: string): TowerCheck {
    const { clock, store, tower, onStatus, logger } = this.#options;
    const check = { atMs: clock.now(), channels, failure: this.#lossText() ?? refusal };
    try {
      store.saveCheck(tower.id, check);
    } catch (error) {
      logger.warn({ err: error }, `the check of the tower ${tower.name} was not stored`);
    }
    this.#planCheck(this.#checkDelayMs(check));
    onStatus();
    return check;
  }

  /**
   * Returns the time until the next check. If the last check covered no channels, it proved nothing, so we check again
   * after an hour instead of a day.
   */
  #checkDelayMs(last: TowerCheck | undefined): number {
    return last === undefined || last.channels === 0 ? CHECK_AGAIN_MS : checkDelayMs(last, this.#options.clock.now());
  }

  #planCheck(delayMs: number): void {
    const check = (): void => {
      // Schedule a retry in case the tower is unreachable. A completed check replaces this timer.
      this.#planCheck(CHECK_AGAIN_MS);
      void this.check();
    };
    this.#tasks.after(delayMs, check, 'check');
  }
}
