/** Connects light chains to Bitcoin nodes within the process, on any clock. */
import { concat } from 'uint8arrays';
import { encodeFrame } from '../../../../protocols/bitcoin/framing.ts';
import type { BitcoinMessage } from '../../../../protocols/bitcoin/messages.ts';
import { BITCOIN_NETWORKS } from '../../../bitcoin/light/networks.ts';
import type {
  BitcoinAddress,
  BitcoinConnection,
  BitcoinTransport,
  ConnectionEvents,
} from '../../../bitcoin/light/transport.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { FilterIndex, paidScripts } from '../../regtest/p2p/filter-index.ts';
import type { PeerLink } from '../../regtest/p2p/p2p-node.ts';

const PORT = 18_444;
const LATENCY_MS = 1;

/**
 * These filters hide every spend, and their headers fit them. A block cannot prove that they are false, since it does
 * not hold the scripts that it spends from.
 */
export const filtersWithoutSpends = new FilterIndex(paidScripts);

export interface MemoryLink extends PeerLink {
  /** Sends bytes that need not be a message. */
  sendBytes(bytes: Uint8Array): void;
}

/** A `P2pNode`, or whatever a test puts in its place. */
export interface BitcoinListener {
  accept(link: MemoryLink): { receive(chunk: Uint8Array): void; end(): void };
}

export class BitcoinPeers implements BitcoinTransport {
  readonly addresses: BitcoinAddress[] = [];
  readonly #clock: Clock;
  readonly #listeners = new Map<string, BitcoinListener>();

  constructor(clock: Clock, listeners: readonly BitcoinListener[] = []) {
    this.#clock = clock;
    for (const listener of listeners) this.add(listener);
  }

  /** Gives a node an address in a network of its own. */
  add(listener: BitcoinListener): BitcoinAddress {
    const address = { host: `10.${this.addresses.length + 1}.0.1`, port: PORT };
    this.addresses.push(address);
    this.#listeners.set(address.host, listener);
    return address;
  }

  async askSeed(): Promise<readonly string[]> {
    return this.addresses.map(({ host }) => host);
  }

  connect({ host }: BitcoinAddress, events: ConnectionEvents): BitcoinConnection {
    let isOpen = true;
    const later = (callback: () => void): void => void this.#clock.setTimer(LATENCY_MS, callback);
    const disconnect = (reason: string): void =>
      later(() => {
        if (!isOpen) return;
        isOpen = false;
        session?.end();
        events.onEnd(reason);
      });
    const sendBytes = this.#lane((chunk) => isOpen && events.onData(chunk));
    const send = (message: BitcoinMessage): void => sendBytes(encodeFrame(BITCOIN_NETWORKS.regtest.magic, message));
    const session = this.#listeners.get(host)?.accept({ send, sendBytes, disconnect });
    if (session === undefined) disconnect('the connection was refused');
    const toNode = this.#lane((chunk) => session?.receive(chunk));
    return {
      send: (data) => void (isOpen && toNode(data)),
      close() {
        isOpen = false;
        later(() => session?.end());
      },
    };
  }

  /** Returns a function that sends bytes one way. What is sent at one moment arrives as one chunk. */
  #lane(deliver: (chunk: Uint8Array) => unknown): (bytes: Uint8Array) => void {
    let waiting: Uint8Array[] = [];
    return (bytes) => {
      if (waiting.push(bytes) > 1) return;
      this.#clock.setTimer(LATENCY_MS, () => {
        const chunk = concat(waiting);
        waiting = [];
        deliver(chunk);
      });
    };
  }
}
