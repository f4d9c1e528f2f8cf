import type { Clock } from '../../common/runtime/clock.ts';
import type { GossipLimits } from './limits.ts';

/** From this many wanted channels on, a sync loads the graph. A smaller one only fills gaps. */
export const MANY_CHANNELS = 100;
/** A peer that knows less than this share of the graph does not speak for it. */
export const WIDE_SHARE = 1 / 10;
/** A sync advances with each so many new messages. Anybody can list channels, and then be slow to send any. */
const STEP_MESSAGES = 100;
/** A sync that has not advanced for this long no longer loads the graph. */
const STALLED_MS = 2 * 60_000;
/** A sync that has just begun may turn out to find nothing, so the owner is not told of it before this time. */
const SHOWN_AFTER_MS = 2_000;

/** Says how far the loading of the graph has come. The counts are absent while the peers list their channels. */
export interface GraphProgress {
  readonly numFetched?: number;
  readonly numWanted?: number;
}

/** One running sync. */
export interface SyncRun {
  /** `waiting` is the phase of a sync that lets the others go first, and `finishing` that in which routes gain nothing. */
  phase: 'listing' | 'waiting' | 'fetching' | 'finishing';
  numWanted: number;
  fetchedBefore: number;
  numAccepted: number;
  advancedAtMs: number;
  readonly startedAtMs: number;
  /** Whether the sync began before any other had succeeded, or long after the last one. */
  readonly isAfterAbsence: boolean;
}

/** Follows the running syncs, and knows until when the graph is up to date. */
export class SyncProgress {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #limits: GossipLimits;
  readonly #runs = new Set<SyncRun>();
  /** The channels that all syncs have fetched. They share the work, so each of them advances all. */
  #numFetched = 0;
  #finishedAtMs = Number.NEGATIVE_INFINITY;
  #comparedAtMs: number | undefined;

  constructor(clock: Pick<Clock, 'now'>, limits: GossipLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Whether a running sync may bring a route that the graph lacks. */
  get isLoading(): boolean {
    return this.#loading().length > 0;
  }

  /** Undefined unless the graph is loading. */
  get progress(): GraphProgress | undefined {
    const runs = this.#loading();
    const [largest] = runs.toSorted((a, b) => b.numWanted - a.numWanted);
    if (largest !== undefined && largest.numWanted >= MANY_CHANNELS) {
      const { numWanted, fetchedBefore } = largest;
      return { numWanted, numFetched: Math.min(numWanted, this.#numFetched - fetchedBefore) };
    }
    return runs.some(({ startedAtMs }) => this.#clock.now() - startedAtMs >= SHOWN_AFTER_MS) ? {} : undefined;
  }

  /**
   * The time up to which this node would have heard of an update. Undefined before the first sync since the start, and
   * while the graph is loading.
   */
  get heardUntilMs(): number | undefined {
    return this.isLoading ? undefined : this.#comparedAtMs;
  }

  get isIdle(): boolean {
    return this.#runs.size === 0;
  }

  /** Whether some sync lists or fetches channels. */
  get isBusy(): boolean {
    return this.#advancing().some(({ phase }) => phase === 'listing' || phase === 'fetching');
  }

  begin(): SyncRun {
    const nowMs = this.#clock.now();
    const run: SyncRun = {
      phase: 'listing',
      numWanted: 0,
      fetchedBefore: this.#numFetched,
      numAccepted: 0,
      advancedAtMs: nowMs,
      startedAtMs: nowMs,
      isAfterAbsence: nowMs - this.#finishedAtMs > 2 * this.#limits.maxSyncIntervalMs,
    };
    this.#runs.add(run);
    return run;
  }

  wants(run: SyncRun, numWanted: number): void {
    Object.assign(run, {
      phase: 'fetching',
      numWanted,
      fetchedBefore: this.#numFetched,
      advancedAtMs: this.#clock.now(),
    });
  }

  /** Counts a new message that a sync has brought. */
  accepted(run: SyncRun): void {
    if (++run.numAccepted % STEP_MESSAGES === 0) run.advancedAtMs = this.#clock.now();
  }

  fetched(numChannels: number): void {
    this.#numFetched += numChannels;
  }

  /** Notes that a sync has succeeded. `isWide` says that its peer knows enough of the graph to speak for it. */
  succeeded({ startedAtMs }: SyncRun, isWide: boolean): void {
    this.#finishedAtMs = this.#clock.now();
    if (isWide) this.#comparedAtMs = startedAtMs;
  }

  end(run: SyncRun): void {
    this.#runs.delete(run);
  }

  #loading(): SyncRun[] {
    return this.#advancing().filter(
      ({ phase, numWanted, isAfterAbsence }) => phase !== 'finishing' && (isAfterAbsence || numWanted >= MANY_CHANNELS),
    );
  }

  #advancing(): SyncRun[] {
    return [...this.#runs].filter(({ advancedAtMs }) => this.#clock.now() - advancedAtMs < STALLED_MS);
  }
}
