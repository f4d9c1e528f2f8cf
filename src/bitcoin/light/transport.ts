/** How a light chain reaches Bitcoin nodes: over TCP in a daemon, and within the process in a simulation. */

/** `host` is an IP address without brackets, a hostname or an onion address. */
export interface BitcoinAddress {
  readonly host: string;
  readonly port: number;
}

/** None of these is called from within a call to the transport or its connection. */
export interface ConnectionEvents {
  onData(chunk: Uint8Array): void;
  /** The connection could not be made, or has ended. Called at most once, and not after `close`. */
  onEnd(reason: string): void;
}

export interface BitcoinConnection {
  /** Takes bytes also before the connection is made. Does nothing once it has ended. */
  send(data: Uint8Array): void;
  close(): void;
}

export interface BitcoinTransport {
  connect(address: BitcoinAddress, events: ConnectionEvents): BitcoinConnection;
  /** Returns the hosts that a DNS seed names. Rejects if it does not answer. */
  askSeed(name: string): Promise<readonly string[]>;
}
