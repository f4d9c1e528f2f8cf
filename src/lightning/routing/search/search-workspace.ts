import { grown } from '../graph/typed-arrays.ts';
import { BreadthFirstSearch } from './breadth-first-search.ts';
import type { Measure } from './dijkstra.ts';
import { DistanceSearch } from './distance-search.ts';
import { MinHeap } from './min-heap.ts';
import { ParetoLabels } from './pareto-labels.ts';

/**
 * Searches mark nodes and edges here, and hold their distances and labels here. One request at a time uses the
 * workspace. It is kept, so that no search makes arrays of the graph's size.
 */
export class SearchWorkspace {
  readonly distances: Readonly<Record<Measure, DistanceSearch>> = {
    cost: new DistanceSearch(),
    fee: new DistanceSearch(),
    blocks: new DistanceSearch(),
    hops: new DistanceSearch(),
    surcharged: new DistanceSearch(),
    bottleneck: new DistanceSearch(),
  };
  readonly flow = { fromSource: new BreadthFirstSearch(), fromPayee: new BreadthFirstSearch() };
  /** Only the exact search uses the labels and the heap. */
  readonly labels = new ParetoLabels();
  readonly heap = new MinHeap();
  edgeMask = new Uint8Array(0);
  nodeMask = new Uint8Array(0);
  readonly #edges: number[] = [];
  readonly #nodes: number[] = [];

  /** Clears all marks and makes room. `nodes` includes those that the request brings, and `edges` are the graph's. */
  begin(nodes: number, edges: number): void {
    this.clear();
    if (this.edgeMask.length < edges) this.edgeMask = grown(this.edgeMask, Math.max(edges, 2 * this.edgeMask.length));
    if (this.nodeMask.length < nodes) this.nodeMask = grown(this.nodeMask, Math.max(nodes, 2 * this.nodeMask.length));
  }

  markEdge(edge: number, mark: number): void {
    this.edgeMask[edge] = mark;
    this.#edges.push(edge);
  }

  /** Adds bits to a node's marks. */
  markNode(node: number, bits: number): void {
    const before = this.nodeMask[node] as number;
    if (before === 0) this.#nodes.push(node);
    this.nodeMask[node] = before | bits;
  }

  clear(): void {
    for (const edge of this.#edges) this.edgeMask[edge] = 0;
    for (const node of this.#nodes) this.nodeMask[node] = 0;
    this.#edges.length = 0;
    this.#nodes.length = 0;
  }
}
