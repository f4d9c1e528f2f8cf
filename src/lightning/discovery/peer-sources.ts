import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { NodeId } from '../../../protocols/units.ts';

/** Somebody says that this node listens at this address. */
export interface Candidate {
  readonly nodeId: NodeId;
  readonly address: NodeAddress;
}

/** A node needs these things from outside to find gossip peers. */
export interface PeerSources {
  /** The root domains of the DNS seeds (BOLT 10). */
  readonly seeds: readonly string[];
  readonly builtIn: readonly Candidate[];
  /** Returns the nodes that a seed names. Rejects if it does not answer. */
  askSeed(seed: string, signal: AbortSignal): Promise<readonly Candidate[]>;
  /** Returns the addresses that a hostname stands for. Rejects with `NetworkError` if the DNS does not answer. */
  resolve(address: NodeAddress, signal: AbortSignal): Promise<readonly NodeAddress[]>;
  /** Whether the node may dial an address on a stranger's word. Each dial passes this check. */
  mayDial(address: NodeAddress): boolean;
}
