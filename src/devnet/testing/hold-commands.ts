/** Lets a test make a node keep HTLCs. Both kinds of mesh do it through the node's own API. */
import type { Input, Output } from '../../features/all/contract.ts';
import type { NodeName, TestNode } from './test-mesh.ts';

export type HoldTerms = Input<'keephtlcs'>;

export interface HoldCommands {
  /**
   * Makes a node keep the HTLCs that it receives, and fail them late: when the terms end, and 6 blocks before their
   * expiry at the latest. A restart of the node ends this, and so do `snapshot` and `revert`.
   */
  hold(node: NodeName, terms?: HoldTerms): Promise<void>;
  /** Makes a node fail the HTLCs that it keeps, and keep no more. Returns what it kept. */
  release(node: NodeName): Promise<Output<'keephtlcs'>>;
}

export function holdCommands(named: (name: string) => TestNode): HoldCommands {
  const keep = async (node: NodeName, terms: HoldTerms) =>
    named(typeof node === 'string' ? node : node.name).keephtlcs(terms);
  return {
    hold: async (node, terms = {}) => void (await keep(node, terms)),
    release: (node) => keep(node, { share: 0 }),
  };
}
