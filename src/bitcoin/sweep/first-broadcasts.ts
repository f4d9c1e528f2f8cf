import type { Rejection } from './broadcaster.ts';
import { MIN_RAMP_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import type { Job } from './job.ts';
import type { Round } from './round.ts';
import { outpointKey } from './sweep.ts';

/**
 * Tracks the height at which we first broadcast each commitment, and the height at which we first broadcast a sweep for
 * each claim. An RBF attempt does not reset these heights. Near a deadline, the fee grows with the number of blocks
 * since the first broadcast.
 */
export class FirstBroadcasts {
  readonly #heights = new Map<string, number>();
  /** The entries of `#heights` for which we have built a sweep or a CPFP transaction. */
  readonly #attempted = new Set<string>();
  #parents: Round['parents'] = new Map();

  /**
   * Forgets resolved claims, and records `height` as the first broadcast height of any new commitment. Call this each
   * time the sweeper starts to process a request.
   */
  begin({ claims, parents, height }: Round): void {
    this.#parents = parents;
    const names = new Set([...claims.keys()].map((key) => this.#nameOf(key)));
    for (const name of this.#heights.keys()) if (!names.has(name)) this.#heights.delete(name);
    for (const name of this.#attempted) if (!names.has(name)) this.#attempted.delete(name);
    for (const { ownTxid } of parents.values()) if (!this.#heights.has(ownTxid)) this.#heights.set(ownTxid, height);
  }

  note(key: string, height: number): void {
    this.#attempted.add(this.#nameOf(key));
    if (!this.#heights.has(this.#nameOf(key))) this.#heights.set(this.#nameOf(key), height);
  }

  of(job: Job, height: number): number {
    return Math.min(height, ...this.#namesOf(job).map((name) => this.#heights.get(name) ?? height));
  }

  /**
   * Postpones a transaction's fee ramp, which is the gradual fee increase before the deadline. We do this only if every
   * broadcast so far was rejected for a reason other than the fee. Miners have then had no chance to confirm the
   * transaction, so there is no evidence that the fee is too low.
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

  /**
   * Postpones the fee ramp of a commitment that is still waiting for a UTXO for its first CPFP transaction. The wait is
   * no evidence that fees are too low. When many channels close at once, the later ones would overpay and empty the
   * wallet.
   */
  unfunded({ parent, deadline }: Job, height: number): void {
    if (parent === undefined || this.#attempted.has(parent.ownTxid) || !isUrgent(deadline, height)) return;
    this.#heights.set(parent.ownTxid, height + 1);
  }

  #namesOf({ claims }: Job): string[] {
    return claims.map(({ claim }) => this.#nameOf(outpointKey(claim.outpoint)));
  }

  /**
   * Returns the key to use in `#heights`. All commitments of a channel share one key. Otherwise a peer could reset our
   * gradual fee increase by replacing one commitment with another.
   */
  #nameOf(key: string): string {
    return this.#parents.get(key)?.ownTxid ?? key;
  }
}
