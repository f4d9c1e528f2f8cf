import type { Connection, Stream } from '@libp2p/interface';
import { GOSSIP_SYNC_PROTOCOL } from '../../../protocols/ids.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError, messageOf } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import { FrameDecoder, encodeFrames } from '../tcp/framing.ts';

/** The bytes that may wait for a reader or after a writer before the other side is slowed down. */
const HIGH_WATER_BYTES = 256 * 1024;
/** The bytes of answers that are collected for one write. A write costs as much as many short messages. */
const BATCH_BYTES = 32 * 1024;

// Each stream has one exchange. The node that opens it sends one frame, the request, and closes its side. The other
// node answers with frames (see `framing.ts`) and closes its side after the last one. A stream that ends without that
// close has failed.

/**
 * Sends a query to a peer and yields its answers, no faster than they are read.
 * @throws NetworkError `stream_failed` if the peer breaks the rules or the limits, or is lost
 */
export async function* requestSync(
  connection: Connection,
  request: Uint8Array,
  clock: Clock,
  limits: NetworkLimits,
): AsyncGenerator<Uint8Array> {
  const frames = encodeFrames([request]);
  const stream = await openStream(connection, limits);
  const reader = new FrameReader(stream, clock, limits);
  try {
    stream.send(frames);
    await stream.close({ signal: AbortSignal.timeout(limits.syncIdleTimeoutMs) });
    for (let bytes = 0; ;) {
      const message = await reader.next();
      if (message === undefined) return;
      bytes += message.length;
      if (bytes > limits.maxSyncBytes) throw failed(`more than ${limits.maxSyncBytes} bytes of replies`);
      yield message;
    }
  } catch (error) {
    throw asFailure(error);
  } finally {
    reader.end();
  }
}

/** Reads the request from a stream that a peer opened, and writes the answers, no faster than the peer takes them. */
export async function answerSync(
  stream: Stream,
  answer: (request: Uint8Array) => AsyncIterable<Uint8Array>,
  clock: Clock,
  limits: NetworkLimits,
): Promise<void> {
  const reader = new FrameReader(stream, clock, limits);
  try {
    const request = await reader.next();
    if (request === undefined || (await reader.next()) !== undefined) throw failed('expected one request');
    let batch: Uint8Array[] = [];
    let batchBytes = 0;
    for await (const message of answer(request)) {
      reader.throwIfEnded();
      batch.push(message);
      batchBytes += message.length;
      if (batchBytes < BATCH_BYTES) continue;
      stream.send(encodeFrames(batch));
      batch = [];
      batchBytes = 0;
      while (stream.writeBufferLength > HIGH_WATER_BYTES) await reader.drained();
    }
    stream.send(encodeFrames(batch));
    await stream.close({ signal: AbortSignal.timeout(limits.syncIdleTimeoutMs) });
  } catch (error) {
    // The peer sees a reset instead of an end, so it cannot take a part of the answers for all of them.
    stream.abort(asFailure(error));
  } finally {
    reader.release();
  }
}

async function openStream(connection: Connection, limits: NetworkLimits): Promise<Stream> {
  try {
    return await connection.newStream(GOSSIP_SYNC_PROTOCOL, { signal: AbortSignal.timeout(limits.handshakeTimeoutMs) });
  } catch (error) {
    throw asFailure(error);
  }
}

/** Reads the frames of a stream one at a time. The time for each frame and for all of them is limited. */
class FrameReader {
  readonly #stream: Stream;
  readonly #clock: Clock;
  readonly #idleTimeoutMs: number;
  readonly #decoder = new FrameDecoder();
  readonly #cancelDeadline: () => void;
  #remoteClosed = false;
  #failure: NetworkError | undefined;
  #wake: () => void = () => {};

  constructor(stream: Stream, clock: Clock, limits: NetworkLimits) {
    this.#stream = stream;
    this.#clock = clock;
    this.#idleTimeoutMs = limits.syncIdleTimeoutMs;
    this.#cancelDeadline = clock.setTimer(limits.syncTimeoutMs, () => {
      this.#fail(`not done within ${limits.syncTimeoutMs} ms`);
    });
    stream.addEventListener('message', (event) => {
      this.#decoder.push(event.data.subarray());
      if (this.#decoder.bufferedBytes > HIGH_WATER_BYTES && stream.readStatus === 'readable') stream.pause();
      this.#wake();
    });
    stream.addEventListener('drain', () => this.#wake());
    stream.addEventListener('remoteCloseWrite', () => {
      this.#remoteClosed = true;
      this.#wake();
    });
    stream.addEventListener('close', (event) => {
      // The stream closes too after both sides have ended properly.
      if (!this.#remoteClosed || event.error !== undefined) this.#fail(event.error?.message ?? 'the connection ended');
    });
  }

  /** Returns the next message, or undefined when the stream has ended properly. */
  async next(): Promise<Uint8Array | undefined> {
    for (;;) {
      const message = this.#decoder.next();
      if (message !== undefined) return message;
      this.throwIfEnded();
      this.#readOn();
      if (this.#decoder.bufferedBytes > 0) continue;
      if (this.#remoteClosed) {
        if (this.#decoder.insideFrame) throw failed('the stream ended inside a message');
        return undefined;
      }
      await this.#happened();
    }
  }

  /** Resolves when the stream can be written to again. */
  async drained(): Promise<void> {
    await this.#happened();
    this.throwIfEnded();
  }

  throwIfEnded(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Stops reading. A stream that has not ended properly is reset, so that the peer stops. */
  end(): void {
    this.release();
    this.#stream.abort(new Error('no more is wanted'));
  }

  release(): void {
    this.#cancelDeadline();
  }

  #readOn(): void {
    if (this.#stream.readStatus !== 'paused') return;
    try {
      this.#stream.resume();
    } catch {
      // The connection is gone. What the stream had buffered was delivered all the same.
    }
  }

  async #happened(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const cancel = this.#clock.setTimer(this.#idleTimeoutMs, () => {
      this.#fail(`nothing happened for ${this.#idleTimeoutMs} ms`);
    });
    await promise;
    cancel();
  }

  #fail(reason: string): void {
    this.#failure ??= failed(reason);
    this.#wake();
  }
}

function failed(reason: string, options?: ErrorOptions): NetworkError {
  return new NetworkError('stream_failed', `sync failed: ${reason}`, { reason }, options);
}

function asFailure(error: unknown): NetworkError {
  if (error instanceof NetworkError) return error;
  return failed(messageOf(error), { cause: error });
}
