import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import type { TowerAddress } from '../../../protocols/watchtower/tower-address.ts';

/** Carries whole messages between a tower and a client, in order. Both have proved their keys. */
export interface TowerConnection {
  /** Does nothing after the end. */
  send(messages: readonly Uint8Array[]): void;
  /** Flushes all queued messages and disconnects. No more messages are delivered, and `onEnd` is not called. */
  close(): Promise<void>;
}

/** These are never called from within a call to the connection. */
export interface ConnectionHandlers {
  /** The next message waits while the returned promise is pending. If this throws, the connection ends. */
  readonly onMessage: (message: Uint8Array) => void | Promise<void>;
  /** Called once, unless this side has disconnected. */
  readonly onEnd: (reason: string) => void;
}

/** Takes a connection as soon as it exists, and returns who hears of its messages. */
export type ConnectionTaker = (connection: TowerConnection) => ConnectionHandlers;

export interface ListenOptions<Key extends StaticKey> {
  /** Returns the keys that clients may dial now, the likeliest first. */
  readonly keys: () => readonly Key[];
  /** `key` is the one that the client dialled. */
  readonly onConnection: (connection: TowerConnection, key: Key, clientKey: Uint8Array) => ConnectionHandlers;
}

export interface TowerListener {
  /** The address has the actual port instead of port 0. */
  readonly address: NodeAddress;
  /** Stops accepting connections, and closes the open ones. */
  close(): Promise<void>;
}

/** Connects towers and their clients: by BOLT 8 over TCP in a daemon, in memory in a simulation. */
export interface TowerTransport {
  /** Resolves once `take` has the connection. Rejects with the reason, in words that follow the tower's name. */
  dial(address: TowerAddress, key: StaticKey, signal: AbortSignal, take: ConnectionTaker): Promise<void>;
  /** @throws NetworkError `listen_failed` */
  listen<Key extends StaticKey>(address: NodeAddress, options: ListenOptions<Key>): Promise<TowerListener>;
}
