import { setMaxListeners } from 'node:events';
import type { Socket } from 'node:net';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import type { TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';
import { defaultNetworkLimits as limits } from '../../lightning/network/limits.ts';
import type {
  ConnectionTaker,
  ListenOptions,
  TowerConnection,
  TowerListener,
  TowerTransport,
} from '../../lightning/network/tower-transport.ts';
import { acceptWithAny, dial, type SecureSocket } from '../bolt8/secure-socket.ts';
import { addressOf, openServer } from '../bolt8/tcp-server.ts';
import { Budget } from './budget.ts';
import { deadline } from './deadline.ts';
import { Dialer, TOR_HANDSHAKE_MS } from './dialer.ts';
import { InboundRate } from './inbound-rate.ts';
import { PeerLink, type PeerLinkOptions } from './peer-link.ts';
import { Strangers } from './strangers.ts';

/** Connects towers and their clients by BOLT 8 over TCP. Strangers meet the same limits as at a node's port. */
export class TcpTowerTransport implements TowerTransport {
  readonly #clock: Clock;
  readonly #dialer: Dialer;

  constructor(clock: Clock, dialer: Dialer = new Dialer()) {
    this.#clock = clock;
    this.#dialer = dialer;
  }

  async dial(address: TowerAddress, key: StaticKey, signal: AbortSignal, take: ConnectionTaker): Promise<void> {
    const dialer = this.#dialer;
    const limit = deadline(this.#clock, dialer.timeFor(address.host, limits.connectTimeoutMs), signal);
    try {
      const { publicKey } = address;
      connect(await dial(hexOf(publicKey), publicKey, address, { key, signal: limit.signal, dialer }), take);
    } catch (error) {
      if (!(error instanceof NetworkError) || error.code === 'invalid_address') throw error;
      const where = toHostPort(address);
      const reason =
        error.code === 'peer_identity_mismatch'
          ? `the server at ${where} is not a tower with this key, or has withdrawn this tower URI`
          : `nothing answers at ${where}: ${messageOf(error.cause)}`;
      throw new NetworkError(error.code, reason, { address: where }, { cause: error });
    } finally {
      limit.clear();
    }
  }

  async listen<Key extends StaticKey>(address: NodeAddress, options: ListenOptions<Key>): Promise<TowerListener> {
    const strangers = new Strangers(new InboundRate(this.#clock, limits));
    const stopping = new AbortController();
    setMaxListeners(0, stopping.signal);
    const shared = { budget: new Budget(), inbound: true };
    const connections = new Set<TowerConnection>();
    const handshakeTimeoutMs = this.#dialer.hasTor ? TOR_HANDSHAKE_MS : limits.handshakeTimeoutMs;
    const admit = async (socket: Socket): Promise<void> => {
      socket.on('error', () => {});
      if (!strangers.comes(socket, socket.remoteAddress ?? '')) return void socket.destroy();
      const limit = deadline(this.#clock, handshakeTimeoutMs, stopping.signal);
      // BOLT 8: a client that fails the handshake gets no answer.
      const secure = await acceptWithAny(socket, options.keys(), limit.signal).catch(() => undefined);
      limit.clear();
      strangers.leaves(socket);
      if (secure === undefined || stopping.signal.aborted) return void socket.destroy();
      const take: ConnectionTaker = (each) => options.onConnection(each, secure.key, bytesOf(secure.nodeId));
      const connection = connect(secure, take, shared);
      connections.add(connection);
      socket.on('close', () => connections.delete(connection));
    };
    const server = await openServer(address, (socket) => void admit(socket));
    return {
      address: addressOf(server) ?? address,
      async close() {
        stopping.abort();
        server.close();
        strangers.end();
        await Promise.all([...connections].map((connection) => connection.close()));
      },
    };
  }
}

function connect(
  { pipe, codec }: SecureSocket,
  take: ConnectionTaker,
  shared: Pick<PeerLinkOptions, 'budget' | 'inbound'> = {},
): TowerConnection {
  const link: PeerLink = new PeerLink(pipe, codec, {
    ...shared,
    maxQueuedBytes: limits.maxQueuedBytes,
    onMessage: (message) => handlers.onMessage(message),
    onEnd: (code, detail) => handlers.onEnd(code === 'closed_by_peer' ? 'it disconnected' : detail),
  });
  const handlers = take(link);
  return link;
}
