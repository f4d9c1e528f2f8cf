/** Gives the stand-ins public addresses, behind which their connections can be slow, or die without a sign. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Inside the namespace, all of these addresses are the machine's own, although no interface has them. */
export const PUBLIC_NETWORK = '44.0.0.0/8';
/** A slow line carries so many bytes at a time. */
const PIECE_BYTES = 16_384;

/** Returns a function that resolves when so many more bytes may be sent. */
export function limiter(bytesPerSecond: () => number, burstSeconds: number): (bytes: number) => Promise<void> {
  let dueMs = Number.NEGATIVE_INFINITY;
  return async (bytes) => {
    const nowMs = performance.now();
    dueMs = Math.max(dueMs, nowMs - 1_000 * burstSeconds) + (1_000 * bytes) / bytesPerSecond();
    // A sender that is slower than its rate must still let the process serve its sockets.
    await (dueMs > nowMs ? sleep(dueMs - nowMs) : nextTurn());
  };
}

/** Listens on loopback, and returns the port. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

export class Internet {
  readonly #cuts = new Set<() => void>();
  #networks = 0;

  /** Returns an address in a /16 of its own. Nobody listens there yet. */
  newHost(): string {
    return `44.${++this.#networks}.0.1`;
  }

  /** Leads a port of a public address to one of loopback. */
  async publish(host: string, port: number, innerPort: number, bytesPerSecond = Infinity): Promise<void> {
    const server = createServer({ noDelay: true }, (near) => this.#carry(near, innerPort, bytesPerSecond));
    await once(server.listen(port, host), 'listening');
  }

  /** Ends all connections at their servers. Whoever has dialled them hears nothing any more, not even of their end. */
  cutSilently(): void {
    for (const cut of this.#cuts) cut();
  }

  #carry(near: Socket, port: number, bytesPerSecond: number): void {
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    const pace = limiter(() => bytesPerSecond, 0.1);
    let isCut = false;
    const cut = (): void => {
      isCut = true;
      near.unpipe(far).resume();
      far.destroy();
    };
    this.#cuts.add(cut);
    near.on('error', () => {}).on('close', () => far.destroy());
    near.pipe(far);
    void pipeline(far, async (chunks: AsyncIterable<Buffer>) => {
      for await (const chunk of chunks) {
        for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
          const piece = chunk.subarray(at, at + PIECE_BYTES);
          await pace(piece.length);
          if (isCut) return;
          near.write(piece);
        }
      }
    })
      .catch(() => {})
      .finally(() => {
        this.#cuts.delete(cut);
        if (!isCut) near.end();
      });
  }
}
