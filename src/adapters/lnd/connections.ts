/** Keeps the connections of lnd's API within their limit. As in lnd, one is never closed merely because it is idle. */
import type { Socket } from 'node:net';
import { MAX_CONNECTIONS } from '../../features/lnd/limits.ts';
import type { Client } from './transport.ts';

export interface Connection {
  /** The TCP socket beneath TLS. */
  readonly socket: Socket;
  /** Whether the client has shown a valid macaroon. */
  isProven: boolean;
  openCalls: number;
  lastUse: number;
}

export const keyOf = ({ remoteAddress, remotePort }: Client): string => `${remoteAddress} ${remotePort}`;

export class Connections {
  /** Oldest first. */
  readonly #all = new Set<Connection>();
  readonly #byClient = new Map<string, Connection>();
  #uses = 0;

  /** Returns false if there is no room, since every connection has a call open that a macaroon allows. */
  add(socket: Socket): boolean {
    if (this.#all.size >= MAX_CONNECTIONS) {
      const dropped = this.#leastNeeded();
      if (dropped === undefined) return false;
      this.#all.delete(dropped);
      dropped.socket.destroy();
    }
    const [key, connection] = [keyOf(socket), { socket, isProven: false, openCalls: 0, lastUse: 0 }];
    this.#all.add(connection);
    this.#byClient.set(key, connection);
    socket.once('close', () => {
      this.#all.delete(connection);
      if (this.#byClient.get(key) === connection) this.#byClient.delete(key);
    });
    return true;
  }

  of(client: Client): Connection | undefined {
    return this.#byClient.get(keyOf(client));
  }

  /** Counts a call as open while it runs. */
  async during(connection: Connection | undefined, call: () => Promise<void>): Promise<void> {
    if (connection === undefined) return call();
    connection.openCalls++;
    try {
      await call();
    } finally {
      connection.openCalls--;
      connection.lastUse = ++this.#uses;
    }
  }

  close(): void {
    for (const { socket } of this.#all) socket.destroy();
  }

  /** Clients without a macaroon displace each other, so together they cost the others at most one idle connection. */
  #leastNeeded(): Connection | undefined {
    let idle: Connection | undefined;
    for (const connection of this.#all) {
      if (!connection.isProven) return connection;
      if (connection.openCalls === 0 && connection.lastUse < (idle?.lastUse ?? Infinity)) idle = connection;
    }
    return idle;
  }
}
