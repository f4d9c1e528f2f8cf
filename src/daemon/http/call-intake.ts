import type { WebSocket } from 'ws';
import { readFrame, type Item } from '../../sdk/client/frames.ts';
import { isRead } from './read-call.ts';
import { MAX_BUFFERED_BYTES } from './socket-clients.ts';

/** A turn of the dispatcher takes no more events than this. Peers are heard between two slices. */
const CALLS_PER_SLICE = 256;

interface Frame {
  readonly calls: Iterator<Item, undefined>;
  readonly bytes: number;
}

type Start = (call: Item, frameBytes: number) => void;

/**
 * Starts the calls of one client in their order, and no faster than it reads the answers. While calls wait, the socket
 * is not read, so that further ones stay with the client.
 */
export class CallIntake {
  readonly #socket: WebSocket;
  readonly #start: Start;
  readonly #frames: Frame[] = [];
  #isBetweenSlices = false;

  constructor(socket: WebSocket, start: Start) {
    this.#socket = socket;
    this.#start = start;
    socket.on('message', (data: Buffer, isBinary) => {
      const calls = isBinary ? undefined : readFrame(data.toString());
      if (calls === undefined)
        socket.close(1008, 'expected text with a JSON list of calls, each with a whole number as id');
      else this.#frames.push({ calls: calls.values(), bytes: data.length });
      this.proceed();
    });
  }

  /** Starts what may start now. The owner calls this whenever answers have left. */
  proceed(): void {
    const socket = this.#socket;
    if (socket.readyState !== socket.OPEN) this.#frames.length = 0;
    if (!this.#isBetweenSlices && socket.bufferedAmount <= MAX_BUFFERED_BYTES) this.#startSlice();
    if (this.#frames.length > 0) socket.pause();
    else if (socket.isPaused) socket.resume();
  }

  #startSlice(): void {
    for (let started = 0; started < CALLS_PER_SLICE;) {
      const [frame] = this.#frames;
      if (frame === undefined) return;
      const call = frame.calls.next().value;
      if (call === undefined) {
        this.#frames.shift();
        continue;
      }
      this.#start(call, frame.bytes);
      started++;
      // A short call can ask for megabytes. They must count as unread before the next call starts.
      if (isRead(call)) break;
    }
    this.#isBetweenSlices = true;
    setImmediate(() => {
      this.#isBetweenSlices = false;
      this.proceed();
    });
  }
}
