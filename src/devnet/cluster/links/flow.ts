/** Passes one direction of a TCP connection on, as late as its link says. */
import type { Socket } from 'node:net';
import { LinkDelay, PACKET_BYTES } from '../../link-shaping/delay.ts';
import type { Lane } from '../../link-shaping/plan.ts';

/** While so much is on its way, the sender has to wait, as it does for TCP's window. */
const WINDOW_BYTES = 1024 * 1024;
/** What is read at once arrives in parts of this size, so that a narrow link delivers the beginning before the end. */
const PART_BYTES = 4 * PACKET_BYTES;

interface Item {
  readonly dueMs: number;
  readonly bytes: number;
  readonly deliver: () => void;
}

export class Flow {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #lane: () => Lane;
  readonly #delay: LinkDelay;
  readonly #items: Item[] = [];
  #queuedBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, sink: Socket, lane: () => Lane, random: () => number) {
    this.#source = source;
    this.#sink = sink;
    this.#lane = lane;
    this.#delay = new LinkDelay(random);
    source.on('data', (chunk: Buffer) => {
      const size = lane().shape === undefined ? chunk.length : PART_BYTES;
      for (let start = 0; start < chunk.length; start += size) {
        const part = chunk.subarray(start, start + size);
        this.#queue(part.length, () => sink.write(part));
      }
      this.resume();
    });
    // The end of a connection travels like its bytes, so a muted node cannot even hang up.
    const last = (deliver: () => void) => (): void => {
      this.#queue(0, deliver);
      this.resume();
    };
    source.on(
      'end',
      last(() => sink.end()),
    );
    source.on(
      'close',
      last(() => sink.destroySoon()),
    );
    sink.on('drain', () => this.resume());
    sink.on('close', () => this.resume());
  }

  /** Delivers what is due. Call this when the lane has changed. */
  resume(): void {
    clearTimeout(this.#timer);
    if (this.#sink.destroyed) {
      this.#items.length = this.#queuedBytes = 0;
    } else if (!this.#lane().isMuted) this.#deliver();
    const waitingBytes = this.#sink.destroyed ? 0 : this.#queuedBytes + this.#sink.writableLength;
    if (waitingBytes > WINDOW_BYTES) this.#source.pause();
    else this.#source.resume();
  }

  #queue(bytes: number, deliver: () => void): void {
    const [{ shape }, nowMs] = [this.#lane(), performance.now()];
    const dueMs = shape === undefined ? nowMs : this.#delay.arrivalMs(shape, nowMs, bytes);
    this.#items.push({ dueMs, bytes, deliver });
    this.#queuedBytes += bytes;
  }

  #deliver(): void {
    // Timers count whole milliseconds, so the nearest one has to do.
    const waitMs = ({ dueMs }: Item): number => Math.round(dueMs - performance.now());
    for (let next = this.#items[0]; next !== undefined; next = this.#items[0]) {
      if (waitMs(next) > 0) {
        this.#timer = setTimeout(() => this.resume(), waitMs(next)).unref();
        return;
      }
      this.#items.shift();
      this.#queuedBytes -= next.bytes;
      next.deliver();
    }
  }
}
