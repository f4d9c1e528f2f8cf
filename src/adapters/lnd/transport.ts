/** What gRPC, REST and WebSocket share: their server, and writing no faster than the client reads. */
import type { Writable } from 'node:stream';
import { CHUNK_BYTES, MAX_UNSENT_BYTES, STALL_MS } from '../../features/lnd/limits.ts';
import type { Served } from '../../features/lnd/method.ts';
import type { Exchange } from '../../features/lnd/serving/service.ts';
import { Code, StatusError } from '../../features/lnd/status.ts';

/** A connection is known by the client's end of it. */
export interface Client {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** What a transport needs of its server. */
export interface Host {
  readonly output: Output;
  /** Runs a call, and resolves with its error, if it has one. */
  serve(served: Served, client: Client, exchange: Omit<Exchange, 'checkCaveat'>): Promise<StatusError | undefined>;
}

/** Writes the responses of one server, and limits how much of them waits in memory. */
export class Output {
  #unsentBytes = 0;

  /** Throws if a response of this size must not be kept now. A call asks this before it sends its headers. */
  requireRoom({ length }: Uint8Array): void {
    if (length > CHUNK_BYTES && this.#unsentBytes > MAX_UNSENT_BYTES)
      throw new StatusError(Code.resourceExhausted, 'too many large responses wait for slow clients: try again later');
  }

  /**
   * Resolves when the client has room for more, or has gone. `write` passes a chunk to `target`, if that is not done
   * directly.
   */
  async write(
    target: Writable,
    bytes: Uint8Array,
    write: (chunk: Uint8Array, isLast: boolean) => unknown = (chunk) => target.write(chunk),
  ): Promise<void> {
    this.#unsentBytes += bytes.length;
    try {
      for (let start = 0; start < bytes.length && !target.destroyed; start += CHUNK_BYTES) {
        write(bytes.subarray(start, start + CHUNK_BYTES), start + CHUNK_BYTES >= bytes.length);
        if (target.writableNeedDrain) await drained(target);
      }
    } finally {
      this.#unsentBytes -= bytes.length;
    }
  }
}

function drained(target: Writable): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => target.destroy(new Error('the client reads nothing')), STALL_MS);
    const done = (): void => {
      clearTimeout(timer);
      target.off('drain', done).off('close', done);
      resolve();
    };
    target.on('drain', done).on('close', done);
  });
}

/** Drops a call that has ended, if its client does not take the last bytes. It no longer counts against any limit. */
export function dropIfStalled(target: Writable): void {
  if (target.destroyed) return;
  const timer = setTimeout(() => target.destroy(), STALL_MS).unref();
  target.once('close', () => clearTimeout(timer));
}
