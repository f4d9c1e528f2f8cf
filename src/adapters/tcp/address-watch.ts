import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Node.js tells of each new TCP socket on these, also of those that libp2p makes. */
const DIALLED = 'net.client.socket';
const CHANNELS = [DIALLED, 'net.server.socket'];

const machineAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));

/** A socket names an IPv4 address in IPv6's form if it listens for both, and a link-local one with its zone. */
const plain = (address: string): string => address.replace(/^::ffff:(?=\d+\.)|%.*$/g, '');

/**
 * Ends the connections whose address the machine has lost, and notices a change of network. A server loses addresses
 * too, as those of a VPN or the temporary ones of IPv6, and its other connections must stay then.
 */
export class AddressWatch {
  readonly #addresses: () => readonly string[];
  /** Says of each open socket whether this process has dialled it. */
  readonly #sockets = new Map<Socket, boolean>();
  #known: readonly string[] = [];

  constructor(addresses: () => readonly string[] = machineAddresses) {
    this.#addresses = addresses;
    for (const name of CHANNELS) subscribe(name, this.#note);
  }

  /**
   * Returns an address that the machine has lost since the last call, if this process had dialled from it, and has no
   * connection left that it has dialled to another machine.
   */
  lostAddress(): string | undefined {
    const before = this.#known;
    try {
      this.#known = this.#addresses();
    } catch {
      // A sandbox may forbid the question. Pings then find the dead links.
      return undefined;
    }
    const lost = before.filter((address) => !this.#known.includes(address));
    if (lost.length === 0) return undefined;
    let dialledFrom: string | undefined;
    let hasWayOut = false;
    for (const [socket, isDialled] of this.#sockets) {
      if (socket.destroyed) continue;
      const { localAddress = '', remoteAddress } = socket;
      const isDead = lost.includes(plain(localAddress));
      if (isDead) socket.destroy();
      if (isDialled && isDead) dialledFrom = plain(localAddress);
      else if (isDialled && remoteAddress !== undefined && remoteAddress !== localAddress) hasWayOut = true;
    }
    return hasWayOut ? undefined : dialledFrom;
  }

  stop(): void {
    for (const name of CHANNELS) unsubscribe(name, this.#note);
  }

  readonly #note = (message: unknown, channel: string | symbol): void => {
    const { socket } = message as { readonly socket: Socket };
    this.#sockets.set(socket, channel === DIALLED);
    socket.once('close', () => this.#sockets.delete(socket));
  };
}
