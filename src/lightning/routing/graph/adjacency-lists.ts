import { grown } from './typed-arrays.ts';

/** An edge takes this many numbers in `AdjacencyLists.edges`. The constants below are the offsets of its fields. */
export const EDGE_FIELDS = 8;
/** This field is the node at the edge's other end. */
export const OTHER = 0;
/** The edge carries at most this amount, by its policy and its capacity. */
export const MOST = 1;
export const LEAST = 2;
export const FEE_BASE = 3;
export const FEE_PPM = 4;
export const CLTV = 5;
export const CAPACITY = 6;
export const EDGE = 7;

/** `AdjacencyLists.only` has one of these values for a node without edges, or with several neighbours. */
export const NOWHERE = -1;
const SEVERAL = -2;

/**
 * Each node has a list of the usable edges on one side of it. All lists lie in one flat array, 64 bytes an edge, and
 * the edges that can carry most come first. So a search reads memory in order, and stops at the first edge that is too
 * small. A list that outgrows its place moves to the end of the array, with room to spare.
 */
export class AdjacencyLists {
  /** The list of node `n` has `count[n]` edges and starts at edge `begin[n]`. An edge takes `EDGE_FIELDS` numbers. */
  edges = new Float64Array(0);
  begin = new Uint32Array(0);
  count = new Uint32Array(0);
  /** By node: its neighbour if all its edges lead to the same one, `NOWHERE` if it has no edge, else `SEVERAL`. */
  only = new Int32Array(0);
  #room = new Uint32Array(0);
  #places = 0;

  resize(nodes: number): void {
    if (nodes <= this.begin.length) return;
    const size = Math.max(64, 2 * this.begin.length, nodes);
    this.begin = grown(this.begin, size);
    this.count = grown(this.count, size);
    this.only = grown(this.only, size);
    this.#room = grown(this.#room, size);
  }

  /** Empties a node's list and makes room for `expected` edges. */
  clear(node: number, expected: number): void {
    this.count[node] = 0;
    this.only[node] = NOWHERE;
    if (expected <= (this.#room[node] as number)) return;
    const room = expected <= 4 ? expected : Math.ceil(expected * 1.25);
    if ((this.#places + room) * EDGE_FIELDS > this.edges.length) {
      this.edges = grown(this.edges, Math.max(1024, Math.ceil(1.5 * (this.#places + room))) * EDGE_FIELDS);
    }
    this.begin[node] = this.#places;
    this.#room[node] = room;
    this.#places += room;
  }

  /** Returns the index of an edge's fields, or -1 if the node's list lacks the edge. */
  find(node: number, edge: number): number {
    const first = (this.begin[node] as number) * EDGE_FIELDS;
    const end = first + (this.count[node] as number) * EDGE_FIELDS;
    for (let at = first; at < end; at += EDGE_FIELDS) if (this.edges[at + EDGE] === edge) return at;
    return -1;
  }

  /** Adds an edge to a list that has room for it. Returns the index at which the edge's fields are to be written. */
  append(node: number, other: number): number {
    const count = this.count[node] as number;
    const place = (this.begin[node] as number) + count;
    this.count[node] = count + 1;
    const before = this.only[node] as number;
    this.only[node] = before === NOWHERE || before === other ? other : SEVERAL;
    return place * EDGE_FIELDS;
  }
}
