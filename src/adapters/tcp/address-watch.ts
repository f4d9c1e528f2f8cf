import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Node.js tells of each new TCP socket on these, also of those that libp2p makes. */
const CHANNELS = ['net.client.socket', 'net.server.socket'];

const machineAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));

/** A socket names an IPv4 address in IPv6's form if it listens for both, and a link-local one with its zone. */
const plain = (address: string): string => address.replace(/^::ffff:(?=\d+\.)|%.*$/g, '');

/**
 * Notices a change of network: the machine has lost an address that an open connection uses. The interfaces of
 * containers and VPNs may come and go, and that alone breaks no connection.
 */
export class AddressWatch {
  readonly #addresses: () => readonly string[];
  readonly #sockets = new Set<Socket>();
  #known: readonly string[] = [];

  constructor(addresses: () => readonly string[] = machineAddresses) {
    this.#addresses = addresses;
    for (const name of CHANNELS) subscribe(name, this.#note);
  }

  /** Returns an address that a connection uses, and that the machine has lost since the last call. */
  lostAddress(): string | undefined {
    const before = this.#known;
    try {
      this.#known = this.#addresses();
    } catch {
      // A sandbox may forbid the question. Pings then find the dead links.
      return undefined;
    }
    const lost = before.filter((address) => !this.#known.includes(address));
    return lost.find((address) => [...this.#sockets].some(({ localAddress = '' }) => plain(localAddress) === address));
  }

  stop(): void {
    for (const name of CHANNELS) unsubscribe(name, this.#note);
  }

  readonly #note = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  };
}
