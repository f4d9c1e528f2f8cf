import { foregroundClock } from '../../../common/runtime/clock.ts';
import { sleep } from '../../../common/runtime/tasks.ts';

/** What is used of an `<audio>` or `<video>` element. */
export interface AudioElement {
  src: string;
  readonly paused: boolean;
  readonly currentTime: number;
  readonly buffered: { readonly length: number; end(index: number): number };
  play(): Promise<void>;
  pause(): void;
  addEventListener(type: string, listener: () => void, options?: { readonly signal?: AbortSignal }): void;
}

/** What is used of Media Source Extensions, which are in the types of browsers only. */
interface MediaBuffer extends EventTarget {
  mode: 'segments' | 'sequence';
  appendBuffer(data: Uint8Array): void;
  remove(start: number, end: number): void;
  abort(): void;
}
interface Source extends EventTarget {
  readonly readyState: 'closed' | 'open' | 'ended';
  addSourceBuffer(type: string): MediaBuffer;
  endOfStream(error?: 'network'): void;
}
type SourceClass = (new () => Source) & { isTypeSupported(type: string): boolean };

/** So many seconds are loaded ahead at most. */
const AHEAD_S = 30;
/** So many seconds are kept that were heard already. */
const BEHIND_S = 10;
const CHECK_MS = 250;

/** Gives an element bytes to play while they come. */
export class MediaFeed {
  readonly #audio: AudioElement;
  readonly #source: Source;
  readonly #url: string;
  #buffer: MediaBuffer | undefined;

  /** Throws `TypeError` where the browser cannot do so. */
  constructor(audio: AudioElement) {
    // iPhones have only the first.
    const { ManagedMediaSource, MediaSource = ManagedMediaSource } = globalThis as {
      readonly ManagedMediaSource?: SourceClass;
      readonly MediaSource?: SourceClass;
    };
    if (MediaSource === undefined) throw new TypeError('this browser cannot play streamed media');
    this.#audio = audio;
    this.#source = new MediaSource();
    this.#url = URL.createObjectURL(this.#source as never);
    if (MediaSource === ManagedMediaSource) Object.assign(audio, { disableRemotePlayback: true });
    audio.src = this.#url;
  }

  /** Begins with new bytes, which are played after those before them. */
  async begin(type: string): Promise<void> {
    if (this.#source.readyState === 'closed') await eventOf(this.#source, 'sourceopen');
    // The bytes before may have ended within a frame.
    this.#buffer?.abort();
    if (this.#buffer !== undefined) return;
    this.#buffer = this.#source.addSourceBuffer(type);
    this.#buffer.mode = 'sequence';
  }

  /** Resolves when there is room for more. */
  async add(bytes: Uint8Array): Promise<void> {
    const buffer = this.#buffer;
    if (buffer === undefined) throw new Error('the kind of media is not known yet');
    const { currentTime } = this.#audio;
    if (currentTime > 2 * BEHIND_S) await this.#update(buffer, () => buffer.remove(0, currentTime - BEHIND_S));
    await this.#update(buffer, () => buffer.appendBuffer(bytes));
    while (this.#aheadSeconds() > AHEAD_S && !this.#audio.paused) {
      await sleep(foregroundClock, CHECK_MS);
    }
  }

  /** What was added is played to its end. */
  end(): void {
    if (this.#source.readyState === 'open') this.#source.endOfStream();
  }

  close(): void {
    URL.revokeObjectURL(this.#url);
  }

  #aheadSeconds(): number {
    const { buffered, currentTime } = this.#audio;
    return buffered.length === 0 ? 0 : buffered.end(buffered.length - 1) - currentTime;
  }

  async #update(buffer: MediaBuffer, change: () => void): Promise<void> {
    const ended = eventOf(buffer, 'updateend');
    change();
    await ended;
  }
}

const eventOf = (target: EventTarget, type: string): Promise<unknown> =>
  new Promise((resolve) => target.addEventListener(type, resolve, { once: true }));
