import type { PauseNotice } from '../admission/holder.ts';
import type { Served } from '../visit/served.ts';

/** nginx, and many load balancers, close a connection that is silent for 60 seconds. */
const KEEP_ALIVE_MS = 15_000;

/** Lets the body of an answer leave as it is paid for. */
export class PaidBody {
  readonly #served: Served;
  readonly #send: (bytes: Uint8Array) => void;
  readonly #isEventStream: boolean;
  /** The last bytes that were sent. Two line breaks end an event. */
  #tail = '\n\n';
  #keepAlive: NodeJS.Timeout | undefined;

  constructor(served: Served, contentType: unknown, send: (bytes: Uint8Array) => void) {
    this.#served = served;
    this.#send = send;
    this.#isEventStream = String(contentType).toLowerCase().startsWith('text/event-stream');
  }

  /** Sends all of a chunk, with a pause where a payment is missing. Resolves with false if none came in time. */
  async write(chunk: Uint8Array): Promise<boolean> {
    let rest = chunk;
    while (rest.length > 0) {
      let count: number;
      try {
        count = await this.#served.pass(rest.length, (notice) => this.#announce(notice));
      } finally {
        clearInterval(this.#keepAlive);
      }
      if (count === 0) return false;
      const part = rest.subarray(0, count);
      rest = rest.subarray(count);
      this.#send(part);
      if (this.#isEventStream) this.#tail = (this.#tail + Buffer.from(part.subarray(-4)).toString('latin1')).slice(-4);
    }
    return true;
  }

  /** Tells readers of events why no more of them come. Comments, which they ignore, keep the connection open. */
  #announce({ event, data }: PauseNotice): void {
    if (!this.#isEventStream || !/(\n\n|\r\n\r\n|\r\r)$/.test(this.#tail)) return;
    this.#send(new TextEncoder().encode(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`));
    this.#keepAlive = setInterval(() => this.#send(new TextEncoder().encode(':\n\n')), KEEP_ALIVE_MS).unref();
  }
}
