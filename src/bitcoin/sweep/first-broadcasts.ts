import type { Rejection } from './broadcaster.ts';
import { MIN_RAMP_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import type { Job } from './job.ts';
import type { Round } from './round.ts';
import { outpointKey } from './sweep.ts';

/**
 * Tracks the height at which each claim or commitment was first broadcast, across RBF attempts. Near a deadline, the
 * fee grows with the number of blocks since that height.
 */
export class FirstBroadcasts {
  readonly #heights = new Map<string, number>();
  #parents: Round['parents'] = new Map();

  /**
   * Call this at the start of each round of the sweeper. Forgets resolved claims, and records the current height for
   * new commitments.
   */
  begin({ claims, parents, height }: Round): void {
    this.#parents = parents;
    const names = new Set([...claims.keys()].map((key) => this.#nameOf(key)));
    for (const name of this.#heights.keys()) if (!names.has(name)) this.#heights.delete(name);
    for (const key of parents.keys()) this.note(key, height);
  }

  note(key: string, height: number): void {
    if (!this.#heights.has(this.#nameOf(key))) this.#heights.set(this.#nameOf(key), height);
  }

  of(job: Job, height: number): number {
    return Math.min(height, ...this.#namesOf(job).map((name) => this.#heights.get(name) ?? height));
  }

  /**
   * Postpones the start of a transaction's fee ramp if every broadcast so far was rejected for a reason other than the
   * fee. Miners have had no chance to confirm the transaction, so the delay does not mean that its fee is too low.
   *
   * A postponed ramp still starts at least `MIN_RAMP_BLOCKS` blocks before the deadline. A peer therefore cannot keep
   * our fee low by blocking the transaction until the last moment.
   */
  refused(job: Job, { kind, sinceHeight }: Rejection, height: number): void {
    const { deadline } = job;
    if (kind !== 'other' || deadline === undefined || !isUrgent(deadline, height)) return;
    const latest = Math.min(height, deadline - 1 - MIN_RAMP_BLOCKS);
    for (const name of this.#namesOf(job)) {
      const first = this.#heights.get(name) ?? height;
      if (sinceHeight <= first) this.#heights.set(name, Math.max(first, latest));
    }
  }

  #namesOf({ claims }: Job): string[] {
    return claims.map(({ claim }) => this.#nameOf(outpointKey(claim.outpoint)));
  }

  /**
   * Returns the key to use in `#heights`. All commitments of a channel share one key, so that a peer cannot restart our
   * fee ramp by replacing one commitment with another.
   */
  #nameOf(key: string): string {
    return this.#parents.get(key)?.ownTxid ?? key;
  }
}
