import {
  honestSat,
  SESSION_FEERATES_PER_KW,
  statesToRevoke,
  type StateAtStake,
} from '../../../../machines/tower/revoked-state.ts';
import { MAX_SATOSHIS, type Sat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { TowerClientOptions } from '../client-options.ts';
import { StateStore } from './state-store.ts';

/** `PAUSE_MS` is the delay between two cleanup batches. `RETRY_MS` is the delay after a failed batch. */
const PAUSE_MS = 10;
const RETRY_MS = 60_000;

interface RevokedStatesOptions extends Pick<
  TowerClientOptions,
  'database' | 'channels' | 'clock' | 'logger' | 'minGainSat'
> {
  /** Whether the node has a tower that needs revoked states. */
  readonly isWanted: () => boolean;
  /** Called after new states have been added to the on-disk upload queue for `feeratePerKw`. */
  readonly onQueued: (feeratePerKw: number) => void;
}

/**
 * Stores the data that third-party towers need for each revoked commitment. A channel forgets a commitment as soon as
 * the peer revokes it, so we capture the data in the same turn that processes the revocation.
 */
export class RevokedStates {
  readonly store: StateStore;
  readonly #options: RevokedStatesOptions;
  /**
   * The states that `revoking()` captured in this turn, by channel and commitment number. We write a state to the
   * database only if the corresponding `revoke_and_ack` turns out to be valid.
   */
  readonly #noted = new Map<LiveChannel, Map<number, StateAtStake[]>>();
  /** For each channel, the first commitment number whose state `revoking()` failed to capture in this turn. */
  readonly #missed = new Map<LiveChannel, number>();
  /**
   * The indexes of the channels that await cleanup. If no tower needs a channel's revoked states, the cleanup deletes
   * those states. Otherwise, the cleanup looks at the states whose upload we deferred, and queues any that are now due.
   */
  readonly #awaitingCleanup = new Set<number>();
  #cancelCleanup: (() => void) | undefined;

  constructor(options: RevokedStatesOptions) {
    this.#options = options;
    this.store = new StateStore(options.database);
  }

  /**
   * Captures the states that an incoming `revoke_and_ack` will revoke, assuming that the message is valid. Must be
   * called before the channel processes the message.
   *
   * An exception from this method would freeze the channel. We therefore catch any error, and record that third-party
   * towers no longer protect the channel.
   */
  revoking(channel: LiveChannel): void {
    if (!this.#options.isWanted()) return;
    const byNumber = this.#noted.get(channel) ?? new Map<number, StateAtStake[]>();
    const { index, data } = channel;
    try {
      this.#noted.set(channel, byNumber.set(data.remoteRevocations, statesToRevoke(data, channel.htlcs)));
    } catch (error) {
      this.#options.logger.error(
        { err: error, channelIndex: index },
        'a revoked state could not be stored for third-party towers: only a tower of your own covers this channel now',
      );
      if (!this.#missed.has(channel)) this.#missed.set(channel, data.remoteRevocations);
    }
  }

  persist(): void {
    const { minGainSat, clock } = this.#options;
    for (const [{ index }, state] of this.#revoked()) {
      if (minGainSat === 0n) this.store.queue(index, state, clock.now());
      else this.store.hold(index, state);
    }
    for (const [{ index, data }, number] of this.#missed)
      if (number < data.remoteRevocations) this.store.noteMissed(index);
  }

  committed(): void {
    this.#missed.clear();
    if (this.#noted.size === 0) return;
    const channels = [...this.#noted.keys()];
    const feerates = new Set(this.#revoked().map(([, { feeratePerKw }]) => feeratePerKw));
    this.#noted.clear();
    if (this.#options.minGainSat === 0n) feerates.forEach(this.#options.onQueued);
    else this.tidy(channels.filter((channel) => this.#isOverdue(channel)).map(({ index }) => index));
  }

  reset(): void {
    this.#missed.clear();
    this.#noted.clear();
  }

  /**
   * Schedules a cleanup of these channels. The cleanup deletes the states that no tower needs. It also queues deferred
   * states for upload, if the peer could now gain at least `minGainSat` by broadcasting them.
   */
  tidy(channelIndexes: Iterable<number> = this.store.channels()): void {
    for (const index of channelIndexes) this.#awaitingCleanup.add(index);
    if (this.#awaitingCleanup.size > 0) this.#cleanUpAfter(PAUSE_MS);
  }

  /**
   * Whether any deferred state is due for upload but has not been queued yet. We defer the upload of a revoked state
   * until the peer could gain at least `minGainSat` by broadcasting it. Only the channels in `#awaitingCleanup` can
   * have an overdue state.
   */
  get hasOverdue(): boolean {
    const channels = [...this.#awaitingCleanup].flatMap((index) => this.#options.channels.get(index) ?? []);
    return channels.some((channel) => this.#isOverdue(channel));
  }

  /**
   * Runs one last cleanup batch. If the batch queues any revoked states for upload, the tower clients can still send
   * those states before shutdown.
   */
  stop(): void {
    if (this.#awaitingCleanup.size > 0) this.#cleanUpBatch();
    this.#cancelCleanup?.();
  }

  #revoked(): (readonly [LiveChannel, StateAtStake])[] {
    return [...this.#noted].flatMap(([channel, byNumber]) =>
      [...byNumber.values()]
        .flat()
        .filter(({ commitmentNumber }) => commitmentNumber < channel.data.remoteRevocations)
        .map((state) => [channel, state] as const),
    );
  }

  /**
   * Returns the threshold for uploading the revoked states that we deferred because of `minGainSat`. A state is due for
   * upload once its value to the peer (`worthSat`) reaches the threshold. If `minGainSat` has been changed to 0, all
   * deferred states are due.
   */
  #dueWorthSat({ data, htlcs }: LiveChannel): Sat {
    const { minGainSat } = this.#options;
    return minGainSat === 0n ? -MAX_SATOSHIS : honestSat(data, htlcs) + minGainSat;
  }

  #isOverdue(channel: LiveChannel): boolean {
    return this.store.holds(channel.index, this.#dueWorthSat(channel));
  }

  #cleanUpAfter(delayMs: number): void {
    this.#cancelCleanup ??= this.#options.clock.setTimer(delayMs, () => {
      this.#cancelCleanup = undefined;
      this.#cleanUpBatch();
    });
  }

  #cleanUpBatch(): void {
    const { database, logger, onQueued } = this.#options;
    try {
      if (!database.transaction(() => this.#processBatch())) return;
    } catch (error) {
      logger.warn({ err: error }, 'the revoked states for towers could not be cleaned up');
      return this.#cleanUpAfter(RETRY_MS);
    }
    SESSION_FEERATES_PER_KW.forEach((feeratePerKw) => onQueued(feeratePerKw));
    this.#cleanUpAfter(PAUSE_MS);
  }

  /**
   * Runs one batch of the cleanup, which either deletes unneeded states or queues deferred states for upload. Returns
   * false if there was nothing to do.
   */
  #processBatch(): boolean {
    const { channels, clock, isWanted } = this.#options;
    for (const index of this.#awaitingCleanup) {
      const channel = channels.get(index);
      if (channel === undefined || !isWanted()) {
        if (this.store.dropChannel(index)) return true;
      } else if (this.#isOverdue(channel)) {
        this.store.release(index, this.#dueWorthSat(channel), clock.now());
        return true;
      }
      this.#awaitingCleanup.delete(index);
    }
    return SESSION_FEERATES_PER_KW.some((feeratePerKw) => this.store.dropConfirmed(feeratePerKw));
  }
}
