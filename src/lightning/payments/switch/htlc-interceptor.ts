import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { CurrentTurn } from './current-turn.ts';
import type { ChannelDirectory } from './directory.ts';
import { htlcKey } from './htlc-key.ts';

export interface InterceptTerms {
  /** The fraction of incoming HTLCs to hold, from 0 to 1. */
  readonly share: number;
  /** Stop holding HTLCs after this many blocks. */
  readonly untilBlocks?: number | undefined;
  /** The maximum time for which each HTLC is held. */
  readonly seconds?: number | undefined;
  /** If true, we hold HTLCs beyond their expiry, so that the peer has to force close the channel. */
  readonly pastExpiry?: boolean | undefined;
}

export interface InterceptedHtlcs {
  readonly numHtlcs: number;
  readonly amountMsat: Msat;
}

interface Kept {
  readonly htlc: HtlcDetails;
  readonly sinceMs: number;
  readonly fail: () => void;
}

export interface HtlcInterceptorOptions {
  readonly currentTurn: CurrentTurn;
  readonly directory: Pick<ChannelDirectory, 'blockHeight'>;
  readonly clock: Clock;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
}

/**
 * We fail a held HTLC this many blocks before it expires. The margin prevents a force close if several blocks arrive in
 * quick succession.
 */
const MARGIN_BLOCKS = 6;

/**
 * Simulates a jamming attack on a test mesh, by holding incoming HTLCs and failing them late
 * (docs/operating/jamming.md). The interceptor persists nothing. After a restart, the channels report the held HTLCs
 * again, and we process those HTLCs normally.
 */
export class HtlcInterceptor {
  readonly #options: HtlcInterceptorOptions;
  readonly #timers: Tasks;
  /** The held HTLCs. After we fail an HTLC, it stays in this map until the failure is committed to disk. */
  readonly #kept = new Map<string, Kept>();
  /** The keys of the held HTLCs that we are failing in the current turn. */
  readonly #failing = new Set<string>();
  #terms: InterceptTerms = { share: 0 };
  #endHeight = Infinity;

  constructor(options: HtlcInterceptorOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
  }

  /**
   * Replaces the settings that decide which HTLCs we hold, and for how long. The new settings also apply to HTLCs that
   * we are already holding. Returns the number and total amount of the HTLCs that we held before the change.
   */
  set(terms: InterceptTerms): InterceptedHtlcs {
    const height = this.#options.directory.blockHeight();
    const amountMsat = [...this.#kept.values()].reduce((sum, { htlc }) => sum + htlc.amountMsat, 0n);
    this.#terms = terms;
    this.#endHeight = height + (terms.untilBlocks ?? Infinity);
    this.reset();
    this.blockHeight(height);
    return { numHtlcs: this.#kept.size, amountMsat };
  }

  /**
   * Returns whether to hold this HTLC. The decision depends on the payment hash, so all parts of a payment are treated
   * alike.
   */
  wants({ paymentHash: [high = 0, low = 0], cltvExpiry }: HtlcDetails, height?: number): boolean {
    const { share, pastExpiry = false } = this.#terms;
    if (high * 256 + low >= share * 65_536) return false;
    const now = height ?? this.#options.directory.blockHeight();
    return now < this.#endHeight && (pastExpiry || now < cltvExpiry - MARGIN_BLOCKS);
  }

  /** Holds an HTLC. When the hold ends, `fail` is called in a later turn. */
  keep(channelIndex: number, htlc: HtlcDetails, fail: () => void): void {
    const { currentTurn, clock } = this.#options;
    const key = htlcKey({ channelIndex, id: htlc.id });
    currentTurn.afterCommit(() => {
      const kept = { htlc, fail, sinceMs: clock.now() };
      this.#kept.set(key, kept);
      this.#setTimer(key, kept);
    });
  }

  has(htlc: HtlcLocation): boolean {
    return this.#kept.size > 0 && this.#kept.has(htlcKey(htlc));
  }

  /** Forgets an HTLC that timed out on chain. */
  ended(htlc: HtlcLocation): void {
    if (this.has(htlc)) this.#forget(htlcKey(htlc));
  }

  blockHeight(height: number): void {
    for (const [key, { htlc }] of this.#kept) if (!this.wants(htlc, height)) this.#fail(key);
  }

  /**
   * Restarts all timers after a turn was rolled back. If a timer fired in that turn, the timer's work was undone and
   * has to run again.
   */
  reset(): void {
    this.stop();
    this.#failing.clear();
    for (const [key, kept] of this.#kept) this.#setTimer(key, kept);
  }

  stop(): void {
    this.#timers.clear();
  }

  #setTimer(key: string, { htlc, sinceMs }: Kept): void {
    const seconds = this.wants(htlc) ? this.#terms.seconds : 0;
    if (seconds !== undefined) this.#timers.at(key, sinceMs + 1_000 * seconds, () => this.#fail(key));
  }

  #fail(key: string): void {
    const kept = this.#kept.get(key);
    if (kept === undefined || this.#failing.has(key)) return;
    this.#failing.add(key);
    kept.fail();
    this.#forget(key);
  }

  #forget(key: string): void {
    this.#options.currentTurn.afterCommit(() => {
      this.#kept.delete(key);
      this.#failing.delete(key);
      this.#timers.cancel(key);
    });
  }
}
