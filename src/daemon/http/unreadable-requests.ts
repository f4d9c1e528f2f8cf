/** Answers requests that reach no handler. */
import { maxHeaderSize, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { errorKinds } from '../../api/errors.ts';
import { limitRefusal, refusal, tooLarge, type Refusal } from '../../api/request-limits.ts';

/** Answers a request that Node.js could not read, for a server's event `clientError`. No handler sees such a request. */
export function refuseUnreadable(error: Error, socket: Duplex): void {
  const malformed = refusal(errorKinds.invalid, 'invalid_request', 'expected a request in HTTP/1.1');
  const isOverflow = (error as NodeJS.ErrnoException).code === 'HPE_HEADER_OVERFLOW';
  const overLimit = isOverflow ? tooLarge(431, 'a URL and headers', maxHeaderSize) : limitRefusal(error);
  if (socket.writable) socket.write(rawAnswer(overLimit ?? malformed));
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
