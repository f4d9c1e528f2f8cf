import { grown } from '../graph/typed-arrays.ts';

/** Returns what a node charges beyond the keys of two arrivals from opposite sides. Its fee is never negative. */
export const openFee = (one: number, other: number): number => (one + other > 0 ? one + other : 0);

const INITIAL = 256;
/** The search looks at all of a node's edges for each arrival, and a crafted node could have an arrival for each edge. */
const MAX_PER_NODE = 16;

const [WAITING, TAKEN, DROPPED] = [0, 1, 2];

/**
 * An arrival is one way in which a distance search reaches a node that gives inbound discounts. The fee of such a node
 * depends on both of its channels in the path, and a search knows only one of them on arrival. So the node keeps each
 * arrival that no other beats for every channel that may follow.
 *
 * An arrival is an index into flat arrays. Each node has a list: `firstOf[node]`, then `next[arrival]`, until -1.
 */
export class Arrivals {
  firstOf = new Int32Array(0);
  next = new Int32Array(INITIAL);
  node = new Int32Array(INITIAL);
  /** The distance that is certain, whichever channel follows. */
  key = new Float64Array(INITIAL);
  /**
   * The part of the node's fee that is still open, in msat. In a forward search it is the discount, below zero. In a
   * backward search it is the part of the outbound fee that a discount could waive. See `openFee`.
   */
  open = new Float64Array(INITIAL);
  /** The search came over `edge` from the state `parent`. */
  edge = new Int32Array(INITIAL);
  parent = new Int32Array(INITIAL);
  #status = new Uint8Array(INITIAL);
  /** A msat of fee adds this to a distance. */
  #weight = 1;
  #count = 0;
  /** This many arrivals were compared. Whoever counts that work resets it. */
  comparisons = 0;

  begin(nodeSlots: number, weight: number): void {
    for (let arrival = 0; arrival < this.#count; arrival++) this.firstOf[this.node[arrival] as number] = -1;
    if (this.firstOf.length < nodeSlots) this.firstOf = new Int32Array(nodeSlots).fill(-1);
    this.#count = 0;
    this.#weight = weight;
  }

  /** Returns the arrival's distance, and what its node adds on a path that leaves `open` open on the other side. */
  lengthWith(arrival: number, open: number): number {
    return (this.key[arrival] as number) + this.#weight * openFee(this.open[arrival] as number, open);
  }

  /** Returns the node's arrival with the least `lengthWith`, or -1 if it has none. */
  best(node: number, open: number): number {
    let best = this.firstOf[node] as number;
    let least = Infinity;
    for (let other = best; other !== -1; other = this.next[other] as number) {
      this.comparisons++;
      const length = this.lengthWith(other, open);
      if (length >= least) continue;
      best = other;
      least = length;
    }
    return best;
  }

  /** Marks an arrival as looked at. Returns false if it was dropped. */
  take(arrival: number): boolean {
    if (this.#status[arrival] === DROPPED) return false;
    this.#status[arrival] = TAKEN;
    return true;
  }

  /** Returns the new arrival, or -1 if another one is as good or the node has too many. Drops those that it beats. */
  add(node: number, key: number, open: number, edge: number, parent: number): number {
    let previous = -1;
    let kept = 0;
    for (let other = this.firstOf[node] as number; other !== -1; other = this.next[other] as number) {
      this.comparisons++;
      const farther = key - (this.key[other] as number);
      const saved = this.#weight * ((this.open[other] as number) - open);
      if (farther >= 0 && farther >= saved) return -1;
      if (farther <= 0 && farther <= saved && this.#status[other] === WAITING) {
        this.#status[other] = DROPPED;
        if (previous === -1) this.firstOf[node] = this.next[other] as number;
        else this.next[previous] = this.next[other] as number;
      } else {
        previous = other;
        kept++;
      }
    }
    if (kept === MAX_PER_NODE) return -1;
    const arrival = this.#count++;
    if (arrival === this.node.length) this.#grow();
    this.node[arrival] = node;
    this.key[arrival] = key;
    this.open[arrival] = open;
    this.edge[arrival] = edge;
    this.parent[arrival] = parent;
    this.#status[arrival] = WAITING;
    this.next[arrival] = this.firstOf[node] as number;
    this.firstOf[node] = arrival;
    return arrival;
  }

  #grow(): void {
    const size = 2 * this.node.length;
    this.next = grown(this.next, size);
    this.node = grown(this.node, size);
    this.key = grown(this.key, size);
    this.open = grown(this.open, size);
    this.edge = grown(this.edge, size);
    this.parent = grown(this.parent, size);
    this.#status = grown(this.#status, size);
  }
}
