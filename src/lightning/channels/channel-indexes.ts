import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { ChannelStore } from './channel-store.ts';
import type { ChannelKeys } from './channel-wire.ts';

export interface ChannelIndexesOptions {
  readonly store: Pick<ChannelStore, 'nextIndex' | 'saveNextIndex'>;
  readonly signer: Signer;
}

/** Allocates channel indexes. A channel's keys are derived from its index, so an index must never be used twice. */
export class ChannelIndexes {
  readonly #options: ChannelIndexesOptions;
  #next: number;
  #savedNext: number;
  #spareKeys: ChannelKeys | undefined;

  constructor(options: ChannelIndexesOptions) {
    this.#options = options;
    this.#next = options.store.nextIndex();
    this.#savedNext = this.#next;
  }

  /** Returns the first index that no channel has used. */
  get next(): number {
    return this.#next;
  }

  take(): number {
    return this.#next++;
  }

  /** Marks all indexes below `next` as used. */
  skipTo(next: number): void {
    this.#next = Math.max(this.#next, next);
  }

  /**
   * Releases `index` after a failed open, provided that it is the most recently allocated index. Call this only if the
   * channel's keys have signed nothing. The next channel reuses the index, so an attacker cannot exhaust the indexes
   * with failed opens.
   *
   * The keys are also cached for the next channel, because key derivation is the most expensive part of a failed open.
   */
  takeBack(index: number, keys: ChannelKeys): void {
    if (index !== this.#next - 1) return;
    this.#next = index;
    this.#spareKeys = keys;
  }

  keysOf(index: number): ChannelKeys {
    const { signer } = this.#options;
    if (this.#spareKeys?.channel.channelIndex === index) return this.#spareKeys;
    return { node: signer.node, channel: signer.channel(index), onchain: signer.onchain };
  }

  /** Stores the next unused channel index. Called inside the turn's database transaction. */
  persist(): void {
    if (this.#next !== this.#savedNext) this.#options.store.saveNextIndex(this.#next);
  }

  /**
   * Records that the next unused index is now on disk. Call this once the turn is committed, and before `takeBack`
   * releases any index.
   */
  committed(): void {
    this.#savedNext = this.#next;
  }
}
