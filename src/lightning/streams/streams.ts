import type { Msat } from '../../../protocols/units.ts';
import type { Block } from '../../bitcoin/chain/chain.ts';
import { outpointKey, type ChannelClaim } from '../../bitcoin/sweep/sweep.ts';
import { blockEventsOf } from './block-events.ts';
import { claimsOf } from './claims.ts';
import { chargeOf } from './money.ts';
import { payeeConnected, payeeReverted } from './payee-steps.ts';
import { payerConnected, payerReverted, withCosts, type Costs } from './payer-steps.ts';
import type { Steps } from './steps.ts';
import type { StreamStore } from './stream-store.ts';
import { isEnded, type PayeeStream, type Stream } from './stream.ts';

/** Called after a change to a stream channel is on disk. `before` is undefined for a new channel. */
export type StreamListener = (stream: Stream, before: Stream | undefined) => void;

export interface StreamsOptions extends Steps {
  readonly store: StreamStore;
  readonly costs: Costs;
}

/** Manages and persists the live stream channels. Methods that change a channel must be called within a turn. */
export class Streams {
  readonly #options: StreamsOptions;
  readonly #live = new Map<number, Stream>();
  /** Maps the funding outpoint of each incoming stream channel to its channel index. */
  readonly #payees = new Map<string, number>();
  /** The previous state of each channel that this turn has changed. */
  readonly #before = new Map<number, Stream | undefined>();
  readonly #writes: (() => void)[] = [];
  #listener: StreamListener = () => {};

  constructor(options: StreamsOptions) {
    this.#options = options;
    this.#load();
  }

  /** Call this once, before the first turn. */
  start(listener: StreamListener): void {
    this.#listener = listener;
  }

  /**
   * Returns the stream channels that have not reached a final state. If a channel reaches a final state during the
   * current turn, it is still included until the turn is committed.
   */
  all(): readonly Stream[] {
    return [...this.#live.values()];
  }

  get(channelIndex: number): Stream | undefined {
    return this.#live.get(channelIndex);
  }

  /** Finds an incoming stream channel by its funding outpoint. */
  payeeOf(channel: string): PayeeStream | undefined {
    const stream = this.#live.get(this.#payees.get(channel) ?? -1);
    return stream?.role === 'payee' ? stream : undefined;
  }

  get steps(): Steps {
    return this.#options;
  }

  /** Adds or updates a channel. `write` runs in the same database transaction. */
  put(stream: Stream, write?: () => void): void {
    const { channelIndex } = stream;
    const known = this.#live.get(channelIndex);
    if (known === stream) return;
    if (!this.#before.has(channelIndex)) this.#before.set(channelIndex, known);
    this.#add(stream);
    if (write !== undefined) this.#writes.push(write);
  }

  blockConnected({ height, transactions }: Pick<Block, 'height' | 'transactions'>, streams = this.all()): void {
    const news = blockEventsOf(streams, transactions);
    for (const stream of streams) {
      const its = news.get(stream) ?? {};
      const { steps } = this;
      this.put(
        stream.role === 'payer'
          ? withCosts(stream, payerConnected(stream, height, its, steps), its, this.#options.costs)
          : payeeConnected(stream, height, its, steps),
      );
    }
  }

  /** Undoes the effects of all blocks above `height`, for a reorg or a rescan. */
  revertTo(height: number): void {
    for (const stream of this.all()) {
      const { steps } = this;
      this.put(stream.role === 'payer' ? payerReverted(stream, height, steps) : payeeReverted(stream, height, steps));
    }
  }

  /** Returns the outputs that we can claim on chain now. */
  claims(): ChannelClaim[] {
    return this.all().flatMap((stream) => {
      const isApart = stream.role === 'payee' && stream.lateMsat !== undefined;
      return claimsOf(stream).map((claim) => ({ channelIndex: stream.channelIndex, claim, isApart }));
    });
  }

  /**
   * Returns the amount that stream channels have charged to an API token's budget since `sinceMs`. A channel is charged
   * to the token that was used to open it. Throws `DamagedRowError` if the amount is unknown.
   */
  lockedSince(tokenId: number, sinceMs: number): Msat {
    const { store } = this.#options;
    store.expectLoaded(tokenId, (channelIndex) => this.#live.has(channelIndex));
    let chargedMsat = store.chargedSince(tokenId, sinceMs);
    for (const stream of this.#live.values())
      if (stream.role === 'payer' && stream.tokenId === tokenId) chargedMsat += chargeOf(stream, sinceMs);
    return chargedMsat;
  }

  persist(): void {
    const { store } = this.#options;
    for (const write of this.#writes) write();
    for (const channelIndex of this.#before.keys()) {
      const stream = this.#live.get(channelIndex);
      if (stream === undefined) continue;
      if (isForgotten(stream)) store.remove(stream);
      else store.save(stream);
    }
  }

  committed(): void {
    const before = [...this.#before];
    this.#before.clear();
    this.#writes.length = 0;
    for (const [channelIndex, was] of before) {
      const stream = this.#live.get(channelIndex);
      if (stream === undefined) continue;
      if (isEnded(stream)) this.#remove(stream);
      this.#listener(stream, was);
    }
  }

  reset(): void {
    this.#before.clear();
    this.#writes.length = 0;
    this.#live.clear();
    this.#payees.clear();
    this.#load();
  }

  #load(): void {
    for (const stream of this.#options.store.live()) this.#add(stream);
  }

  #add(stream: Stream): void {
    this.#live.set(stream.channelIndex, stream);
    if (stream.role === 'payee') this.#payees.set(outpointKey(stream.terms.outpoint), stream.channelIndex);
  }

  #remove({ channelIndex, role, terms }: Stream): void {
    this.#live.delete(channelIndex);
    const key = outpointKey(terms.outpoint);
    if (role === 'payee' && this.#payees.get(key) === channelIndex) this.#payees.delete(key);
  }
}

/**
 * Whether to delete the stream channel's row instead of saving it. We delete channels that timed out without ever
 * opening, so that an attacker cannot fill our disk with them.
 */
const isForgotten = (stream: Stream): boolean => stream.state === 'void' && !stream.wasOpen;
