/** The processes of an app talk over a Unix socket in their folder, so only those who may use the folder take part. */
import { closeSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';

const SOCKET_FILE = 'paywall.sock';
/** macOS takes no longer path for a socket, and Linux 4 bytes more. Node.js would cut a longer one without a word. */
const MAX_PATH_BYTES = 103;
const LENGTH_BYTES = 4;

export interface SocketAddress {
  readonly path: string;
  /** To be called when the path is no longer needed. */
  release(): void;
}

/** Returns the address of a folder's socket. Throws if the folder's path is too long for this system. */
export function socketIn(folder: string): SocketAddress {
  const path = join(folder, SOCKET_FILE);
  if (Buffer.byteLength(path) <= MAX_PATH_BYTES) return { path, release: () => undefined };
  if (process.platform !== 'linux') throw new Error(`${path} is longer than the ${MAX_PATH_BYTES} bytes of a socket`);
  const handle = openSync(folder, 'r');
  return { path: `/proc/self/fd/${handle}/${SOCKET_FILE}`, release: () => closeSync(handle) };
}

/** Sends and receives messages over a socket. Those of one turn of the event loop travel together. */
export class MessageSocket<In, Out> {
  readonly #socket: Socket;
  #outgoing: Out[] = [];

  constructor(socket: Socket, onMessage: (message: In) => void) {
    this.#socket = socket;
    // The event `close` follows each error.
    socket.on('error', () => undefined);
    let parts: Buffer[] = [];
    let [size, neededSize] = [0, LENGTH_BYTES];
    socket.on('data', (part: Buffer) => {
      parts.push(part);
      size += part.length;
      if (size < neededSize) return;
      let rest = Buffer.concat(parts);
      for (;;) {
        neededSize = LENGTH_BYTES + (rest.length < LENGTH_BYTES ? 0 : rest.readUInt32BE());
        if (rest.length < neededSize) break;
        try {
          for (const message of deserialize(rest.subarray(LENGTH_BYTES, neededSize)) as In[]) onMessage(message);
        } catch {
          return void socket.destroy();
        }
        rest = rest.subarray(neededSize);
      }
      [parts, size] = [[rest], rest.length];
    });
  }

  send(message: Out): void {
    if (this.#outgoing.push(message) === 1) setImmediate(() => this.#flush());
  }

  /** Sends what waits, and nothing after it. */
  end(): void {
    this.#flush();
    this.#socket.end();
  }

  #flush(): void {
    const messages = this.#outgoing;
    this.#outgoing = [];
    if (messages.length === 0 || !this.#socket.writable) return;
    const bytes = serialize(messages);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(bytes.length);
    this.#socket.write(Buffer.concat([length, bytes]));
  }
}
