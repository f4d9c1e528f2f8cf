/** Limits a request, and words the refusals. Node.js and Fastify refuse in forms of their own, and name no limit. */
import { maxHeaderSize, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { errorKinds, type ErrorBody } from './errors.ts';

/** A body may have this many bytes, unless its method allows more. An invoice with some options is much shorter. */
export const BODY_LIMIT_BYTES = 65_536;
/** A field in a path is an id, an alias or a name. */
export const PATH_FIELD_LIMIT = 256;
/** A request must have arrived completely within this time. */
export const REQUEST_TIMEOUT_MS = 10_000;

export interface Refusal {
  readonly status: number;
  readonly body: ErrorBody;
}

const refusal = (status: number, code: string, message: string, details = {}): Refusal => ({
  status,
  body: { code, message, details },
});

const tooLarge = (status: number, what: string, maxBytes: number): Refusal =>
  refusal(status, 'request_too_large', `expected ${what} of at most ${maxBytes} bytes, got more`, { maxBytes });

/** Returns the answer to an error of Node.js or Fastify, or undefined if the error is not about a limit. */
export function limitRefusal(error: unknown, bodyLimitBytes = BODY_LIMIT_BYTES): Refusal | undefined {
  switch ((error as { code?: unknown } | null)?.code) {
    case 'FST_ERR_CTP_BODY_TOO_LARGE':
      return tooLarge(errorKinds.tooLarge, 'a body', bodyLimitBytes);
    case 'HPE_HEADER_OVERFLOW':
      return tooLarge(431, 'a URL and headers', maxHeaderSize);
    case 'FST_ERR_MAX_PARAM_LENGTH': {
      const message = `expected at most ${PATH_FIELD_LIMIT} characters in each part of the path, got more`;
      return refusal(errorKinds.invalid, 'invalid_request', message, { maxCharacters: PATH_FIELD_LIMIT });
    }
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return refusal(408, 'request_timeout', `expected the whole request within ${REQUEST_TIMEOUT_MS / 1_000} s`);
    default:
      return undefined;
  }
}

/** Answers a request that Node.js could not read, for a server's event `clientError`. No handler sees such a request. */
export function refuseUnreadable(error: Error, socket: Duplex): void {
  const malformed = refusal(errorKinds.invalid, 'invalid_request', 'expected a request in HTTP/1.1');
  if (socket.writable) socket.write(rawAnswer(limitRefusal(error) ?? malformed));
  // The socket closes at once, since a client that reads nothing could otherwise keep it.
  socket.destroy();
}

/** Returns a refusal as HTTP, for a socket that has no response object. */
export function rawAnswer({ status, body }: Refusal): string {
  const json = JSON.stringify(body);
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`,
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(json)}`,
    'Connection: close',
  ];
  return `${head.join('\r\n')}\r\n\r\n${json}`;
}
