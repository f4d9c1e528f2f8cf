import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { ChannelDirectory } from './directory.ts';
import { htlcKey } from './htlc-key.ts';
import type { PresentTurn } from './present-turn.ts';

export interface KeepTerms {
  /** The node keeps this part of the HTLCs that come, from 0 to 1. */
  readonly share: number;
  /** The keeping ends after this many blocks. */
  readonly untilBlocks?: number | undefined;
  /** Each HTLC is kept for at most this time. */
  readonly seconds?: number | undefined;
  /** HTLCs are kept beyond their expiry, so that the peer has to close the channel. */
  readonly pastExpiry?: boolean | undefined;
}

export interface KeptHtlcs {
  readonly numHtlcs: number;
  readonly amountMsat: Msat;
}

interface Kept {
  readonly htlc: HtlcDetails;
  readonly sinceMs: number;
  readonly fail: () => void;
}

export interface HtlcKeeperOptions {
  readonly presentTurn: PresentTurn;
  readonly directory: Pick<ChannelDirectory, 'blockHeight'>;
  readonly clock: Clock;
  /** Runs `work` soon, in a turn of its own. */
  readonly later: (work: () => void) => void;
}

/** An HTLC is failed this many blocks before it expires, so that a few blocks in a row close no channel. */
const MARGIN_BLOCKS = 6;

/**
 * Makes a node of a test mesh keep the HTLCs that it receives, and fail them late (docs/operating/jamming.md). Nothing of this is
 * stored: after a restart the channels report the HTLCs again, and the node treats them as any others.
 */
export class HtlcKeeper {
  readonly #options: HtlcKeeperOptions;
  readonly #timers: Tasks;
  /** An HTLC is here from the turn that received it until its failure is on disk. */
  readonly #kept = new Map<string, Kept>();
  /** The present turn fails these. */
  readonly #failing = new Set<string>();
  #terms: KeepTerms = { share: 0 };
  #endHeight = Infinity;

  constructor(options: HtlcKeeperOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
  }

  /** Sets the terms, also for the HTLCs that are kept already. Returns those, as they were before. */
  set(terms: KeepTerms): KeptHtlcs {
    const height = this.#options.directory.blockHeight();
    const amountMsat = [...this.#kept.values()].reduce((sum, { htlc }) => sum + htlc.amountMsat, 0n);
    this.#terms = terms;
    this.#endHeight = height + (terms.untilBlocks ?? Infinity);
    this.reset();
    this.blockHeight(height);
    return { numHtlcs: this.#kept.size, amountMsat };
  }

  /** Tells whether the terms want this HTLC kept. The payment hash decides, so all parts of a payment fare alike. */
  wants({ paymentHash: [high = 0, low = 0], cltvExpiry }: HtlcDetails, height?: number): boolean {
    const { share, pastExpiry = false } = this.#terms;
    if (high * 256 + low >= share * 65_536) return false;
    const now = height ?? this.#options.directory.blockHeight();
    return now < this.#endHeight && (pastExpiry || now < cltvExpiry - MARGIN_BLOCKS);
  }

  /** Keeps an HTLC. `fail` runs in a later turn. */
  keep(channelIndex: number, htlc: HtlcDetails, fail: () => void): void {
    const { presentTurn, clock } = this.#options;
    const key = htlcKey({ channelIndex, id: htlc.id });
    presentTurn.afterCommit(() => {
      const kept = { htlc, fail, sinceMs: clock.now() };
      this.#kept.set(key, kept);
      this.#setTimer(key, kept);
    });
  }

  has(htlc: HtlcLocation): boolean {
    return this.#kept.size > 0 && this.#kept.has(htlcKey(htlc));
  }

  /** Forgets an HTLC that the chain has given back. */
  ended(htlc: HtlcLocation): void {
    if (this.has(htlc)) this.#forget(htlcKey(htlc));
  }

  blockHeight(height: number): void {
    for (const [key, { htlc }] of this.#kept) if (!this.wants(htlc, height)) this.#fail(key);
  }

  /** Sets the timers again, since the turn that was discarded may have been that of a timer. */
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
    this.#options.presentTurn.afterCommit(() => {
      this.#kept.delete(key);
      this.#failing.delete(key);
      this.#timers.cancel(key);
    });
  }
}
