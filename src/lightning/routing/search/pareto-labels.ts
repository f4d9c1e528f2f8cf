import { grown } from '../graph/typed-arrays.ts';
import type { Need } from './search-limits.ts';

/**
 * A label is one path from some node to the payee. A search keeps it because no other path from that node is better in
 * every respect. The labels lie in flat arrays that grow, and a label is its index. Each node has a list:
 * `firstOf[node]`, then `next[label]`, until -1.
 */
export class ParetoLabels {
  firstOf = new Int32Array(0);
  node = new Uint32Array(INITIAL);
  /** See `Need`. */
  amount = new Float64Array(INITIAL);
  charged = new Float64Array(INITIAL);
  /** The path passes these of the nodes that the search tracks, one bit each. See `ExactSearch`. */
  passed = new Int32Array(INITIAL);
  /** Locked time and likely failures on the path have this price, in msat. */
  risk = new Float64Array(INITIAL);
  /** The HTLC that the node receives must expire at least this many blocks from now. */
  cltv = new Uint32Array(INITIAL);
  hops = new Uint32Array(INITIAL);
  /** The node sends on `edge`, and `parent` is the label at that edge's other end. Both are -1 for the payee. */
  edge = new Int32Array(INITIAL);
  parent = new Int32Array(INITIAL);
  next = new Int32Array(INITIAL);
  dominated = new Uint8Array(INITIAL);
  count = 0;
  /** `add` has compared this many pairs of labels. Whoever counts that work resets it. */
  comparisons = 0;

  /** Removes what an earlier search left, which is quicker than to make new arrays. */
  begin(nodeSlots: number): void {
    for (let label = 0; label < this.count; label++) this.firstOf[this.node[label] as number] = -1;
    this.count = 0;
    if (this.firstOf.length < nodeSlots) this.firstOf = new Int32Array(nodeSlots).fill(-1);
  }

  /**
   * Adds a label unless another one at the same node is at least as good, and drops those that it is at least as good
   * as. Returns the label, or -1. "As good" depends on `dominance`:
   *
   * - `limited`: the label needs no larger amounts, carries no more risk, has no longer time lock and no more hops, and
   *   passes no other tracked node.
   *   Whatever can be put before the worse path can be put before the better one, and it stays as good: every limit is
   *   an upper one, and each of fee, amount, lock and price never falls when the amount rises. (A channel's minimum is
   *   no exception, since smaller amounts are raised to it.)
   * - `exact`: the same without the limits on time lock and hops.
   */
  add(
    node: number,
    { amount, charged }: Need,
    passed: number,
    risk: number,
    cltv: number,
    hops: number,
    edge: number,
    parent: number,
    dominance: Dominance,
  ): number {
    const bounded = dominance === 'limited';
    let previous = -1;
    for (let other = this.firstOf[node] as number; other !== -1;) {
      this.comparisons++;
      const next = this.next[other] as number;
      const otherAmount = this.amount[other] as number;
      const otherRisk = this.risk[other] as number;
      const otherCltv = this.cltv[other] as number;
      const otherHops = this.hops[other] as number;
      const otherCharged = this.charged[other] as number;
      const otherPassed = this.passed[other] as number;
      if (
        otherAmount <= amount &&
        otherCharged <= charged &&
        (otherPassed & ~passed) === 0 &&
        otherRisk <= risk &&
        (!bounded || (otherCltv <= cltv && otherHops <= hops))
      ) {
        return -1;
      }
      if (
        amount <= otherAmount &&
        charged <= otherCharged &&
        (passed & ~otherPassed) === 0 &&
        risk <= otherRisk &&
        (!bounded || (cltv <= otherCltv && hops <= otherHops))
      ) {
        this.dominated[other] = 1;
        if (previous === -1) this.firstOf[node] = next;
        else this.next[previous] = next;
      } else {
        previous = other;
      }
      other = next;
    }
    const label = this.count++;
    if (label === this.node.length) this.#grow();
    this.node[label] = node;
    this.amount[label] = amount;
    this.charged[label] = charged;
    this.passed[label] = passed;
    this.risk[label] = risk;
    this.cltv[label] = cltv;
    this.hops[label] = hops;
    this.edge[label] = edge;
    this.parent[label] = parent;
    this.dominated[label] = 0;
    this.next[label] = this.firstOf[node] as number;
    this.firstOf[node] = label;
    return label;
  }

  /** Returns the label at `node` on the path from `label` to the payee, or -1 if the path does not pass the node. */
  onPath(label: number, node: number): number {
    let at = label;
    while (at !== -1 && this.node[at] !== node) at = this.parent[at] as number;
    return at;
  }

  #grow(): void {
    const size = 2 * this.node.length;
    this.node = grown(this.node, size);
    this.amount = grown(this.amount, size);
    this.charged = grown(this.charged, size);
    this.passed = grown(this.passed, size);
    this.risk = grown(this.risk, size);
    this.cltv = grown(this.cltv, size);
    this.hops = grown(this.hops, size);
    this.edge = grown(this.edge, size);
    this.parent = grown(this.parent, size);
    this.next = grown(this.next, size);
    this.dominated = grown(this.dominated, size);
  }
}

export type Dominance = 'limited' | 'exact';

const INITIAL = 256;
