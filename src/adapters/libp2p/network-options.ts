import type { Clock } from '../../common/runtime/clock.ts';
import { defaultMeshLimits, type NetworkLimits } from '../../lightning/network/limits.ts';
import { TOR_EXTRA_MS, TOR_HANDSHAKE_MS, type Dialer } from '../tcp/dialer.ts';
import type { KnownPeer, RelaySettings } from './relay/relays.ts';

export interface Libp2pNetworkOptions {
  /** The node key: the 32 bytes of a secp256k1 key. */
  readonly privateKey: Uint8Array;
  /** The multiaddrs to listen on. Port 0 takes any free one. */
  readonly listen: readonly string[];
  /** The multiaddrs that other nodes are told, instead of those listened on. */
  readonly announce?: readonly string[];
  /** The nodes through which this one finds the others and gets the graph. */
  readonly bootstrap?: readonly KnownPeer[];
  /** Returns more such nodes, which may change. The owner has not chosen them, so none is asked to be a relay. */
  readonly entryPoints?: () => readonly KnownPeer[];
  readonly relay?: RelaySettings;
  /** The chain whose gossip is shared, as in BOLT 7. */
  readonly chainHash: Uint8Array;
  readonly limits?: Partial<NetworkLimits>;
  readonly clock?: Clock;
  /** Default: one that dials directly. */
  readonly dialer?: Dialer;
  /** The multiaddrs of this node's onion service. They are announced with the others. */
  readonly onion?: readonly string[];
  /** Called with the multiaddr of each listener once it has its port, whatever is announced. */
  readonly onListening?: (address: string) => void;
}

/** libp2p has one limit of time for all addresses, so a node with Tor gives all of them more. */
const TOR_LIMITS = {
  connectTimeoutMs: defaultMeshLimits.connectTimeoutMs + TOR_EXTRA_MS,
  handshakeTimeoutMs: TOR_HANDSHAKE_MS,
};

export function limitsOf({ dialer, limits }: Libp2pNetworkOptions): NetworkLimits {
  return { ...defaultMeshLimits, ...(dialer?.hasTor === true && TOR_LIMITS), ...limits };
}
