/** Describes a whole mesh at one moment, as plain values. Snapshots keep it in memory, and `save` writes it to a file. */
import type { DatabaseImage } from '../../adapters/sqlite/database-image.ts';
import type { TopologyNode } from '../topology/topology.ts';
import type { ChainImage } from './simulated/chain.ts';

export interface MeshImage {
  readonly seed: string;
  /** Counts the snapshots that led here. Each goes on with new chance, or its nodes would draw their secrets again. */
  readonly generation: number;
  readonly timeMs: number;
  readonly chain: ChainImage;
  readonly nodes: readonly NodeImage[];
  /** What the mesh's commands must remember, such as the shapes of links, as JSON by their key. */
  readonly parts: Readonly<Record<string, unknown>>;
}

export interface NodeImage {
  readonly settings: TopologyNode;
  /** The 24 words of the node's seed. */
  readonly words: string;
  readonly isUp: boolean;
  readonly database: DatabaseImage;
  /** The text of the channel backup. */
  readonly backup?: string | undefined;
}
