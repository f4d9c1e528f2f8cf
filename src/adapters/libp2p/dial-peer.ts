import type { Connection, Libp2p, PeerId } from '@libp2p/interface';
import { CODE_P2P, multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError, messageOf } from '../../lightning/network/errors.ts';
import { deadline } from '../tcp/deadline.ts';
import type { NodeServices } from './create-node.ts';
import { findAddresses } from './dht.ts';
import { abortConnection } from './disconnect.ts';
import { isRelayed, relayOf, withoutPeer, type Relay } from './multiaddrs.ts';

/** The addresses at relays that one connect tries. Any node of the DHT can name any number of them. */
const MAX_CIRCUIT_ATTEMPTS = 16;

export interface DialOptions {
  /** The address to dial. If left out, the peer's earlier addresses are tried, and then those that the DHT finds. */
  readonly given?: Multiaddr | undefined;
  /** The peer id of a relay that is tried after the others. */
  readonly lastRelay?: string | undefined;
  readonly signal: AbortSignal;
  /** Called before the DHT is asked. */
  readonly mayLookUp: () => boolean;
  readonly lookupTimeoutMs: number;
  readonly clock: Clock;
}

/**
 * Returns a connection to a peer: an open one, or a new one.
 * @throws NetworkError `peer_identity_mismatch`, `peer_unknown_address`, `peer_unreachable`
 */
export async function dialPeer(node: Libp2p<NodeServices>, peerId: PeerId, options: DialOptions): Promise<Connection> {
  const { given, signal } = options;
  const standing = node.getConnections(peerId).find(({ status }) => status === 'open');
  if (standing !== undefined) return standing;
  // A peer may have left the relay that an address names, so its other addresses are tried as well.
  if (given !== undefined && !isRelayed(given)) return dial(node, peerId, [given], signal);
  const connection = await firstToConnect((search) => attempts(node, peerId, { ...options, signal: search }), options);
  if (connection !== undefined) return connection;
  throw new NetworkError('peer_unknown_address', `no address of the node is known (peer id ${peerId.toString()})`);
}

/** Yields the ways to a peer: the given one, the known ones, and those that the DHT finds. Direct ones come first. */
async function* attempts(
  node: Libp2p<NodeServices>,
  peerId: PeerId,
  { given, signal, clock, lookupTimeoutMs, lastRelay, mayLookUp }: DialOptions,
): AsyncIterable<Attempt> {
  const tried = new Set<string>();
  const isNew = (address: Multiaddr): boolean =>
    !tried.has(address.toString()) && Boolean(tried.add(address.toString()));
  const isSuspect = (address: Multiaddr): number => Number(relayOf(address)?.peerId === lastRelay);
  const isUsable = (address: Multiaddr): boolean =>
    ![undefined, node.peerId.toString()].includes(relayOf(address)?.peerId);
  let circuitsLeft = MAX_CIRCUIT_ATTEMPTS;
  function* among(addresses: readonly Multiaddr[]): Iterable<Attempt> {
    const untried = addresses.map(withoutPeer).filter(isNew);
    const direct = untried.filter((address) => !isRelayed(address));
    if (direct.length > 0) yield (attempt) => dial(node, peerId, direct, attempt);
    for (const circuit of untried.filter(isUsable).toSorted((a, b) => isSuspect(a) - isSuspect(b))) {
      if (circuitsLeft-- > 0) yield (attempt) => dial(node, peerId, [circuit], attempt);
    }
  }
  const known = await knownAddresses(node, peerId);
  if (given !== undefined) yield* among([given, ...known.filter(isRelayed)]);
  yield* among(known);
  if (!mayLookUp()) return;
  const limit = deadline(clock, lookupTimeoutMs, signal);
  try {
    for await (const found of findAddresses(node.services.dht, peerId, limit.signal)) yield* among(found);
  } finally {
    limit.clear();
  }
}

/** Dials beneath libp2p's queue, where an attempt would wait for the DHT's dials to the peer's private addresses. */
async function dialThrough(
  relay: Relay,
  node: Libp2p<NodeServices>,
  address: Multiaddr,
  signal: AbortSignal,
): Promise<Connection> {
  await node.dial(relay.address.encapsulate(`/p2p/${relay.peerId}`), { signal });
  const connection = await node.services.transports.dial(address, { signal });
  if (connection.limits === undefined) return connection;
  abortConnection(connection, 'it is limited');
  throw new Error('the relay limits the duration or the data of the connection');
}

async function dial(
  node: Libp2p<NodeServices>,
  peerId: PeerId,
  addresses: readonly Multiaddr[],
  signal: AbortSignal,
): Promise<Connection> {
  try {
    const targets = addresses.map((address) => withPeerId(address, peerId));
    const [first] = targets;
    const relay = first && relayOf(first);
    return await (first && relay ? dialThrough(relay, node, first, signal) : node.dial(targets, { signal }));
  } catch (error) {
    const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
    const where = addresses.join(', ');
    const details = { addresses: addresses.map(String), errors: errors.map(messageOf) };
    if (errors.every(isAnotherPeer)) {
      const message = `a node other than ${peerId.toString()} answers at ${where}`;
      throw new NetworkError('peer_identity_mismatch', message, details, { cause: error });
    }
    const message = `could not reach ${peerId.toString()} at ${where}: ${details.errors.join('; ')}`;
    throw new NetworkError('peer_unreachable', message, details, { cause: error });
  }
}

export async function knownAddresses(node: Libp2p, peerId: PeerId): Promise<readonly Multiaddr[]> {
  try {
    const peer = await node.peerStore.get(peerId);
    return peer.addresses.map(({ multiaddr: address }) => address);
  } catch {
    // The peer store does not know the peer.
    return [];
  }
}

/** @throws NetworkError `invalid_address` */
function parseAddress(address: string): Multiaddr {
  try {
    return multiaddr(address);
  } catch (error) {
    const example = '/ip4/127.0.0.1/tcp/9735';
    const message = `expected a multiaddr such as ${example}, got "${address}"`;
    throw new NetworkError('invalid_address', message, { address }, { cause: error });
  }
}

/** @throws NetworkError `invalid_address`, `peer_identity_mismatch` */
export function addressOf(peerId: PeerId, address: string): Multiaddr {
  const parsed = parseAddress(address);
  if (isRelayed(parsed) && relayOf(parsed) === undefined) {
    const message = `expected <address of the relay>/p2p/<peer id of the relay>/p2p-circuit, got "${address}"`;
    throw new NetworkError('invalid_address', message, { address });
  }
  // An earlier peer id is that of a relay.
  const last = parsed.getComponents().at(-1);
  const named = last?.code === CODE_P2P ? last.value : undefined;
  if (named !== undefined && named !== peerId.toString()) {
    const message = `the address names ${named}, not ${peerId.toString()}`;
    throw new NetworkError('peer_identity_mismatch', message, { address });
  }
  return parsed;
}

function withPeerId(address: Multiaddr, peerId: PeerId): Multiaddr {
  return withoutPeer(address).encapsulate(`/p2p/${peerId.toString()}`);
}

/**
 * Whether noise refused a peer because its key is not the one that was dialled. libp2p passes on only the message of
 * that error.
 */
function isAnotherPeer(error: unknown): boolean {
  return messageOf(error).includes('does not match expected remote identity key');
}

/** One way to reach a peer. */
export type Attempt = (signal: AbortSignal) => Promise<Connection>;

/** An attempt has this long before the next one starts beside it. */
const HEAD_START_MS = 500;

/**
 * Starts each attempt when the one before has failed or has had its head start, and returns the first connection. An
 * address behind a NAT, or a relay that stalls, gives no answer at all, and would use up the time of all the others.
 * Returns undefined if there was nothing to try.
 * @throws the last failure
 */
async function firstToConnect(
  attempts: (signal: AbortSignal) => AsyncIterable<Attempt>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<Connection | undefined> {
  const search = new AbortController();
  const endSearch = (): void => search.abort(signal.reason);
  const first = Promise.withResolvers<Connection | undefined>();
  const failures: unknown[] = [];
  const onConnected = (connection: Connection): void => {
    // A late direct connection stays, since libp2p may have given it to another caller too.
    if (search.signal.aborted && !connection.direct) abortConnection(connection, 'another way was faster');
    first.resolve(connection);
    endSearch();
  };
  const tryAll = async (): Promise<undefined> => {
    const running: Promise<unknown>[] = [];
    for await (const attempt of attempts(search.signal)) {
      const next = Promise.withResolvers<void>();
      const cancel = clock.setTimer(HEAD_START_MS, next.resolve);
      const ended = attempt(search.signal).then(onConnected, (error: unknown) => failures.push(error));
      running.push(ended.finally(next.resolve));
      await next.promise;
      cancel();
      if (search.signal.aborted) break;
    }
    await Promise.all(running);
    if (failures.length > 0) throw failures.at(-1);
  };
  signal.addEventListener('abort', endSearch);
  if (signal.aborted) endSearch();
  tryAll().then(first.resolve, first.reject);
  try {
    return await first.promise;
  } finally {
    signal.removeEventListener('abort', endSearch);
  }
}
