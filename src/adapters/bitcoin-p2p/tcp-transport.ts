import { lookup } from 'node:dns/promises';
import type { Socket } from 'node:net';
import type {
  BitcoinAddress,
  BitcoinConnection,
  BitcoinTransport,
  ConnectionEvents,
} from '../../bitcoin/light/transport.ts';
import type { Dialer } from '../tcp/dialer.ts';

/** Most addresses of Bitcoin nodes are dead, so a dial gets little time. */
const DIAL_MS = 10_000;
/** A peer that leaves this much unread is disconnected. */
const MAX_UNSENT_BYTES = 4_000_000;

/** Reaches Bitcoin nodes over TCP, directly or through Tor. */
export class TcpBitcoinTransport implements BitcoinTransport {
  readonly #dialer: Dialer;

  constructor(dialer: Dialer) {
    this.#dialer = dialer;
  }

  connect(address: BitcoinAddress, { onData, onEnd }: ConnectionEvents): BitcoinConnection {
    const ended = new AbortController();
    const early: Uint8Array[] = [];
    let socket: Socket | undefined;
    const close = (): void => {
      clearTimeout(timer);
      ended.abort();
      socket?.destroy();
    };
    const end = (reason: string): void => {
      if (ended.signal.aborted) return;
      close();
      onEnd(reason);
    };
    const timer = setTimeout(() => end('it did not answer'), this.#dialer.timeFor(address.host, DIAL_MS));
    this.#dialer.dial(address, { signal: ended.signal }).then(
      (made) => {
        socket = made;
        if (ended.signal.aborted) return close();
        clearTimeout(timer);
        made.on('data', onData);
        made.on('error', (error) => end(error.message));
        made.on('close', () => end('it closed the connection'));
        for (const data of early.splice(0)) made.write(data);
      },
      (error: unknown) => end(error instanceof Error ? error.message : String(error)),
    );
    return {
      send(data) {
        if (ended.signal.aborted) return;
        if (socket === undefined) early.push(data);
        else if (socket.writableLength > MAX_UNSENT_BYTES)
          socket.destroy(new Error('it does not read the data sent to it'));
        else socket.write(data);
      },
      close,
    };
  }

  /** In Tor's strict mode the seed's name itself is dialled, which Tor's exit resolves to one of its nodes. */
  async askSeed(name: string): Promise<readonly string[]> {
    if (this.#dialer.needsTor(name)) return [name];
    return (await lookup(name, { all: true })).map(({ address }) => address);
  }
}
