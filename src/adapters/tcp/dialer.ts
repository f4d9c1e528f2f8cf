/** Makes the outgoing connections of a node or tower: to peers, towers, web servers and the DNS resolver. */
import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { isOnionHost, isValidOnionHost } from '../../../protocols/gossip/onion-address.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';
import type { Detours } from './detours.ts';
import { isNeighbour } from './inbound-rate.ts';

/** A connection through Tor gets this much more time. To an onion service it needs three circuits, one after the other. */
export const TOR_EXTRA_MS = 60_000;
/** A peer that comes through an onion service may take this long for its handshake. */
export const TOR_HANDSHAKE_MS = 30_000;
/** The package `socks` needs a limit of its own. The signal of every dial ends sooner. */
const SOCKS_TIMEOUT_MS = 180_000;

/** What Tor means by the replies of SOCKS5 (RFC 1928, section 6), under the names that the package gives them. */
const REFUSALS: Readonly<Record<string, string>> = {
  NotAllowed: 'its exit does not allow this address or port',
  HostUnreachable: 'the host is unknown or offline',
  ConnectionRefused: 'nothing listens at that port',
  TTLExpired: 'it found no circuit in time',
};

/** `host` is an IP address without brackets, a host name or an onion address. */
export interface Target {
  readonly host: string;
  readonly port: number;
}

export interface DialerOptions {
  readonly tor?:
    | {
        /** Tor's SOCKS5 port, by its IP address. */
        readonly socks: NodeAddress;
        /** Whether every connection goes through Tor, and not only those to onion addresses. */
        readonly isStrict: boolean;
      }
    | undefined;
  readonly detours?: Detours | undefined;
}

export interface DialOptions {
  /** Ends the dial. It has no effect on a connection that is made. */
  readonly signal: AbortSignal;
  /** Connections to one target share a circuit of Tor only if they agree in this too. */
  readonly identity?: string;
  /** How a direct connection looks up its host. */
  readonly direct?: Pick<TcpNetConnectOpts, 'family' | 'lookup' | 'autoSelectFamily'>;
}

/** A connection that is meant for Tor is made through Tor or not at all, and its host is never looked up here. */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #secret = randomBytes(32);

  constructor(options: DialerOptions = {}) {
    this.#options = options;
  }

  get hasTor(): boolean {
    return this.#options.tor !== undefined;
  }

  get isStrict(): boolean {
    return this.#options.tor?.isStrict === true;
  }

  /** Whether a host is reached through Tor only. Nobody may ask the DNS for its name. */
  needsTor(host: string): boolean {
    return this.isStrict || isOnionHost(host);
  }

  /** Returns the time to allow for a connection to a host, given the time for a direct one. */
  timeFor(host: string, directMs: number): number {
    return this.needsTor(host) ? directMs + TOR_EXTRA_MS : directMs;
  }

  /**
   * Returns a connected socket. The caller must begin to read before the next turn of the event loop, or bytes are lost.
   * @throws NetworkError `invalid_address` for an onion address that is mistyped or needs Tor, or else any `Error`
   */
  async dial({ host, port }: Target, { signal, identity = '', direct }: DialOptions): Promise<Socket> {
    const { tor, detours } = this.#options;
    if (!this.needsTor(host)) {
      const open = (toHost: string, toPort: number): Promise<Socket> =>
        openSocket({ ...direct, host: toHost, port: toPort }, signal);
      return detours?.dial(host, port, open) ?? open(host, port);
    }
    if (tor === undefined) {
      const message = `${host} is an onion address: run Tor, and start this node with --tor-mode onion`;
      throw new NetworkError('invalid_address', message, { host });
    }
    if (isOnionHost(host) && !isValidOnionHost(host)) {
      const message = `${host} is mistyped or cut off: expected 56 characters with a valid checksum before .onion`;
      throw new NetworkError('invalid_address', message, { host });
    }
    // Tor keeps connections with different credentials on different circuits (IsolateSOCKSAuth, which is on by default).
    const password = createHmac('sha256', this.#secret).update(`${host} ${port} ${identity}`).digest('hex');
    return throughProxy(tor.socks, { host, port }, password, signal);
  }
}

async function throughProxy(
  socks: NodeAddress,
  target: Target,
  password: string,
  signal: AbortSignal,
): Promise<Socket> {
  // Few nodes need this, and all are to start at once.
  const { SocksClient } = await import('socks');
  const { host, port } = socks;
  const socket = await openSocket({ host, port }, signal).catch((cause: unknown) => {
    throw new Error(`Tor does not answer at ${toHostPort(socks)} (tor.socks): ${messageOf(cause)}`, { cause });
  });
  const abort = (): void => void socket.destroy();
  signal.addEventListener('abort', abort);
  try {
    await SocksClient.createConnection({
      command: 'connect',
      proxy: { type: 5, host, port, userId: 'runnel', password },
      destination: target,
      existing_socket: socket,
      timeout: SOCKS_TIMEOUT_MS,
    });
    return socket;
  } catch (error) {
    socket.destroy();
    // The package's error holds the socket and the credentials, so only its text is passed on.
    // oxlint-disable-next-line preserve-caught-error
    throw new Error(`Tor made no connection: ${messageOf(signal.aborted ? signal.reason : refusalOf(error, target))}`);
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

function refusalOf(error: unknown, { host }: Target): string {
  const text = messageOf(error);
  const reply = /rejected connection - (\w+)$/.exec(text)?.[1];
  if (reply === undefined) return text;
  if (host === 'localhost' || isThisMachine(host) || isNeighbour(host))
    return 'it reaches no private network, and tor.mode strict allows no other way';
  return REFUSALS[reply] ?? "it gives no reason: see Tor's log";
}

/** Connects directly. Apart from `Dialer`, only the connections to Tor itself may use this. */
export async function openSocket(options: NetConnectOpts, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  const socket = connect({ noDelay: true, ...options });
  // The error may come when nobody waits for it any more, and must not end the process.
  socket.on('error', () => {});
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    if (signal.aborted) throw signal.reason;
    // For a name with several addresses, Node.js gives an error without a message.
    throw error instanceof AggregateError ? new Error(error.errors.map(messageOf).join('; '), { cause: error }) : error;
  }
}
