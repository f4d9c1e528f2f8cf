/** Reads the requests of a call within their limits, and no faster than its handler takes them. */
import { on } from 'node:events';
import type { Readable } from 'node:stream';
import type { WebSocket } from 'ws';
import { REQUEST_TIMEOUT_MS } from '../../api/request-limits.ts';
import type { Hangup } from '../../common/hangup.ts';
import { MAX_REQUEST_BYTES } from '../../features/lnd/limits.ts';
import { Code, StatusError } from '../../features/lnd/status.ts';

/** Is given each byte of a body once. Returns where in the chunk the current message ends, if it ends there. */
export type Framing = (chunk: Buffer) => number | undefined;

/** Yields the messages of a body. What follows the last complete one comes last, for the decoder to judge. */
export async function* bodyMessages(body: Readable, endIn: Framing, end: Hangup): AsyncIterable<Buffer> {
  const parts: Buffer[] = [];
  let length = 0;
  let wake = (): void => {};
  const onChange = (): void => wake();
  if (end.hasHappened) return;
  body.on('readable', onChange).on('end', onChange);
  end.listeners.add(() => {
    body.off('readable', onChange);
    wake();
  });
  let rest: Buffer = Buffer.alloc(0);
  while (!end.hasHappened) {
    const chunk = rest.length > 0 ? rest : (body.read() as Buffer | null);
    if (chunk === null) {
      if (body.readableEnded) return yield* length > 0 ? [Buffer.concat(parts)] : [];
      await new Promise<void>((resolve) => (wake = resolve));
      continue;
    }
    const cut = endIn(chunk);
    length += cut ?? chunk.length;
    if (length > MAX_REQUEST_BYTES)
      throw new StatusError(
        Code.resourceExhausted,
        `expected a request of at most ${MAX_REQUEST_BYTES} bytes, got more`,
      );
    parts.push(chunk.subarray(0, cut));
    rest = chunk.subarray(cut ?? chunk.length);
    if (cut === undefined) continue;
    length = 0;
    yield Buffer.concat(parts.splice(0));
  }
}

/** Frames JSON objects that follow each other. Any other text between them is a message of its own, and so is refused. */
export function jsonObjects(): Framing {
  let [depth, isInString, isEscaped] = [0, false, false];
  return (chunk) => {
    for (let place = 0; place < chunk.length; place++) {
      const char = String.fromCharCode(chunk[place] ?? 0);
      if (isEscaped) isEscaped = false;
      else if (isInString) [isInString, isEscaped] = [char !== '"', char === '\\'];
      else if (char === '{') depth++;
      else if (depth === 0 ? !' \t\r\n'.includes(char) : char === '}' && --depth === 0) return place + 1;
      else isInString = char === '"';
    }
    return undefined;
  };
}

/** Listens at once, since a WebSocket keeps no message for a later listener. The server limits the size of each. */
export function socketMessages(webSocket: WebSocket, end: Hangup): AsyncIterable<Buffer> {
  const events = on(webSocket, 'message', { highWaterMark: 1 });
  const stop = (): void => {
    void events.return?.();
    webSocket.resume();
  };
  end.listeners.add(stop);
  return (async function* () {
    try {
      for await (const [data] of events) if (!end.hasHappened) yield data as Buffer;
    } finally {
      stop();
    }
  })();
}

/** Yields the request of a call that takes exactly one, once it has come whole and in time. */
export async function* onlyRequest<Request>(requests: AsyncIterable<Request>, end: Hangup): AsyncIterable<Request> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const message = `expected the whole request within ${REQUEST_TIMEOUT_MS / 1_000} s`;
  const timer = setTimeout(() => reject(new StatusError(Code.deadlineExceeded, message)), REQUEST_TIMEOUT_MS);
  const iterator = requests[Symbol.asyncIterator]();
  const read = async (): Promise<Request[]> => {
    const first = await iterator.next();
    if (first.done !== true && (await iterator.next()).done === true) return [first.value];
    if (end.hasHappened) return [];
    throw new StatusError(Code.internal, 'expected exactly one request message');
  };
  yield* await Promise.race([read(), late]).finally(() => clearTimeout(timer));
}
