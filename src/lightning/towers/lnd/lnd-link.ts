import { SESSION_FEERATES_PER_KW } from '../../../../machines/tower/revoked-state.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import { checkDelayMs, CHECK_AGAIN_MS } from '../check-times.ts';
import type { LinkOptions } from '../cover-options.ts';
import type { LinkStatus, TowerGaps, TowerLink } from '../tower-link.ts';
import type { TowerCheck } from '../tower-store.ts';
import { ClosedSessions } from './closed-sessions.ts';
import type { LndOptions } from './lnd-options.ts';
import type { RevokedStates } from './revoked-states.ts';
import { PORTION, SessionRunner } from './session-runner.ts';
import { SessionStore } from './session-store.ts';

/** A tower that has lacked a state for this long is more than a moment behind. */
const LAG_MS = 10_000;
/** A node that stops sends its last states for at most this long. */
const STOP_MS = 5_000;
/** A removal deletes sessions for at most this long, since the owner waits for it. */
const LEAVE_MS = 25_000;

/**
 * Links a node to a tower of somebody else, by lnd's protocol. The tower gets a signed and encrypted penalty for each
 * revoked state, and no key.
 */
export class LndLink implements TowerLink {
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
    void this.reach().then(() => this.#closed.checkDoubted());
  }

  get status(): LinkStatus {
    const troubles = this.#runners.flatMap(({ trouble }) => trouble ?? []);
    const trouble = troubles.find(({ isRefused }) => isRefused) ?? troubles[0];
    const heard = this.#runners.flatMap(({ heardAtMs }) => heardAtMs ?? []);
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

  covers(channel: LiveChannel): boolean {
    if (channel.data.isRecovered || this.#options.sessions.hasGap(channel.index)) return false;
    if (this.#revoked.hasOverdue) return false;
    if (!this.#runners.some((runner) => runner.lacks(channel))) return true;
    const { state, lag } = this.status;
    return state === 'covering' && lag === undefined;
  }

  changed({ isEnded, data }: LiveChannel): void {
    // The tower's answer closes an open session whose channels have all ended.
    if (isEnded && data.remoteRevocations > 0) void this.reach().then(() => this.#closed.deleteEnded());
  }

  queued(feeratePerKw: number): void {
    this.#runners.find((runner) => runner.feeratePerKw === feeratePerKw)?.changed();
  }

  async reach(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.reach()));
  }

  /** The protocol cannot read a penalty back. So a check shows only that the tower counts the sessions as the node does. */
  async check(): Promise<TowerCheck> {
    const { clock, sessions, channels } = this.#options;
    await this.reach();
    await this.#closed.deleteEnded();
    const failed = (why: string): TowerCheck => ({ atMs: clock.now(), channels: 0, failure: this.#lossText() ?? why });
    const { state, problem } = this.status;
    // A tower that grants no new session still answers for the old ones.
    const asked = state === 'away' && problem !== undefined ? { problem } : await this.#closed.check();
    if ('problem' in asked) return failed(asked.problem);
    this.#closed.checkDoubted();
    if (problem !== undefined && asked.refusal === undefined) return failed(problem);
    const used = [...asked.sessions, ...this.#runners.flatMap(({ session }) => (session?.applied ? session : []))];
    const indexes = new Set(used.flatMap((session) => sessions.channelsOf(session)));
    return this.#saveCheck([...indexes].filter((index) => channels.get(index) !== undefined).length, asked.refusal);
  }

  async stop(): Promise<void> {
    // The node may stop right after a payment, and from then on it relies on the tower.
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

  /** A state that was held counts as due only since its release. So its age alone does not show a tower that is behind. */
  #lagText(behindMs: number): string | undefined {
    if (behindMs >= LAG_MS) return `it lacks states of the last ${Math.round(behindMs / 1_000)} s`;
    if (this.#runners.some(({ isBehind }) => isBehind)) return `it lacks more than ${PORTION} states`;
    return this.#revoked.hasOverdue ? 'it lacks states that were held back' : undefined;
  }

  #lossText(): string | undefined {
    const { lostChannels } = this.gaps;
    if (lostChannels === 0) return undefined;
    return `it lacks states of ${lostChannels} of the open channels, and this node cannot make them again: only a tower of your own can cover them`;
  }

  #noteLoss(): void {
    const { logger, tower } = this.#options;
    logger.warn(`the tower ${tower.name} has lost updates: those that this node still has are sent again`);
    for (const runner of this.#runners) runner.changed();
    this.#closed.checkDoubted();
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

  /** A check without a used session has shown nothing, so the next one comes soon. */
  #checkDelayMs(last: TowerCheck | undefined): number {
    return last === undefined || last.channels === 0 ? CHECK_AGAIN_MS : checkDelayMs(last, this.#options.clock.now());
  }

  #planCheck(delayMs: number): void {
    const check = (): void => {
      // This plan holds if the check does not reach the tower.
      this.#planCheck(CHECK_AGAIN_MS);
      void this.check();
    };
    this.#tasks.after(delayMs, check, 'check');
  }
}
