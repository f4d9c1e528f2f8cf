import type { Connection, Libp2p, PeerId } from '@libp2p/interface';
import { CODE_P2P, multiaddr } from '@multiformats/multiaddr';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError, messageOf } from '../../lightning/network/errors.ts';
import { deadline } from '../tcp/deadline.ts';
import type { NodeServices } from './create-node.ts';
import { findAddresses } from './dht.ts';

export interface DialOptions {
  /** The address to dial. If left out, the peer's earlier addresses are tried, and then those that the DHT finds. */
  readonly address?: string | undefined;
  readonly signal: AbortSignal;
  readonly lookupTimeoutMs: number;
  readonly clock: Clock;
}

/**
 * Returns a connection to a peer: an open one, or a new one.
 * @throws NetworkError `invalid_address`, `peer_identity_mismatch`, `peer_unknown_address`, `peer_unreachable`
 */
export async function dialPeer(node: Libp2p<NodeServices>, peerId: PeerId, options: DialOptions): Promise<Connection> {
  const { address, signal } = options;
  const given = address === undefined ? undefined : addressOf(peerId, address);
  const standing = node.getConnections(peerId).find(({ status }) => status === 'open');
  if (standing !== undefined) return standing;
  if (given !== undefined) return dial(node, peerId, [given], signal);

  const known = await knownAddresses(node, peerId);
  let failure: unknown;
  if (known.length > 0) {
    try {
      return await dial(node, peerId, known, signal);
    } catch (error) {
      // The peer may have moved, and the DHT may know its new address.
      failure = error;
    }
  }
  const found = await lookUp(node, peerId, options);
  const untried = found.filter((candidate) => !known.some((tried) => tried.equals(candidate)));
  if (untried.length > 0) return dial(node, peerId, untried, signal);
  throw (
    failure ??
    new NetworkError('peer_unknown_address', `no address of the node is known (peer id ${peerId.toString()})`)
  );
}

async function dial(
  node: Libp2p<NodeServices>,
  peerId: PeerId,
  addresses: readonly Multiaddr[],
  signal: AbortSignal,
): Promise<Connection> {
  try {
    return await node.dial(
      addresses.map((address) => withPeerId(address, peerId)),
      { signal },
    );
  } catch (error) {
    const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
    const where = addresses.join(', ');
    const details = { addresses: addresses.map(String), errors: errors.map(messageOf) };
    if (errors.every(isAnotherPeer)) {
      const message = `another node than ${peerId.toString()} answers at ${where}`;
      throw new NetworkError('peer_identity_mismatch', message, details, { cause: error });
    }
    const message = `could not reach ${peerId.toString()} at ${where}: ${details.errors.join('; ')}`;
    throw new NetworkError('peer_unreachable', message, details, { cause: error });
  }
}

async function lookUp(node: Libp2p<NodeServices>, peerId: PeerId, options: DialOptions): Promise<readonly Multiaddr[]> {
  const limit = deadline(options.clock, options.lookupTimeoutMs, options.signal);
  try {
    return await findAddresses(node.services.dht, peerId, limit.signal);
  } finally {
    limit.clear();
  }
}

async function knownAddresses(node: Libp2p<NodeServices>, peerId: PeerId): Promise<readonly Multiaddr[]> {
  try {
    const peer = await node.peerStore.get(peerId);
    return peer.addresses.map(({ multiaddr: address }) => address);
  } catch {
    // The peer store does not know the peer.
    return [];
  }
}

function addressOf(peerId: PeerId, address: string): Multiaddr {
  let parsed: Multiaddr;
  try {
    parsed = multiaddr(address);
  } catch (error) {
    const example = '/ip4/127.0.0.1/tcp/9735';
    const message = `expected a multiaddr such as ${example}, got "${address}"`;
    throw new NetworkError('invalid_address', message, { address }, { cause: error });
  }
  const named = parsed.getComponents().findLast(({ code }) => code === CODE_P2P)?.value;
  if (named !== undefined && named !== peerId.toString()) {
    const message = `the address names ${named}, not ${peerId.toString()}`;
    throw new NetworkError('peer_identity_mismatch', message, { address });
  }
  return parsed;
}

function withPeerId(address: Multiaddr, peerId: PeerId): Multiaddr {
  return address.decapsulateCode(CODE_P2P).encapsulate(`/p2p/${peerId.toString()}`);
}

/**
 * Whether noise refused a peer because its key is not the one that was dialled. libp2p passes on only the message of
 * that error.
 */
function isAnotherPeer(error: unknown): boolean {
  return messageOf(error).includes('does not match expected remote identity key');
}
