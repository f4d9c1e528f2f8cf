/** `BreadthFirstSearch.via` has this value for a node that was not reached. */
export const UNREACHED = -1;
const AT_END = -2;

/**
 * A breadth-first search runs from one end and reaches nodes by their number of hops. Its caller looks at the edges.
 * This class keeps what is reached and what is to be looked at next.
 */
export class BreadthFirstSearch {
  /** By node: how it was reached. The caller chooses the meaning of the numbers. */
  via = new Int32Array(0);
  #queue = new Int32Array(0);
  #first = 0;
  #last = 0;

  begin(end: number, nodeSlots: number): void {
    if (this.via.length < nodeSlots) {
      this.via = new Int32Array(nodeSlots);
      this.#queue = new Int32Array(nodeSlots);
    }
    this.via.fill(UNREACHED, 0, nodeSlots);
    this.via[end] = AT_END;
    this.#queue[0] = end;
    this.#first = 0;
    this.#last = 1;
  }

  /** This many nodes are still to be looked at. */
  get waiting(): number {
    return this.#last - this.#first;
  }

  next(): number {
    return this.#queue[this.#first++] as number;
  }

  add(node: number, via: number): void {
    this.via[node] = via;
    this.#queue[this.#last++] = node;
  }
}
