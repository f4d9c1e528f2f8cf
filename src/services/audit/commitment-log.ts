import { concat, equals } from 'uint8arrays';
import type { CommitmentSpec } from '../../../machines/commitment/spec.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { Committed } from './committed.ts';

/** Holds one commitment as one side's file has it, in as few bytes as a comparison needs. */
export interface LoggedCommitment {
  readonly sequence: number;
  /** A hash of the transaction and of all amounts in it, dust included. */
  readonly content: Uint8Array;
  readonly signatures: Uint8Array;
}

/** Holds the commitments of one owner as one file has them. Their numbers follow one another without a gap. */
export class CommitmentLog {
  readonly #commitments = new Map<number, LoggedCommitment>();
  #first: number | undefined;
  #last: number | undefined;

  add({ sequence, request, built, signature, htlcSignatures }: Committed): void {
    const { commitmentNumber: number } = request;
    this.#first ??= number;
    this.#last = number;
    this.#commitments.set(number, {
      sequence,
      content: sha256(concat([built.txid, new TextEncoder().encode(encodeJson(inOrder(request.spec)))])),
      signatures: sha256(concat([signature, ...htlcSignatures])),
    });
  }

  get(number: number): LoggedCommitment | undefined {
    return this.#commitments.get(number);
  }

  get range(): { readonly first: number; readonly last: number } | undefined {
    return this.#first === undefined || this.#last === undefined ? undefined : { first: this.#first, last: this.#last };
  }
}

export interface LogDifference {
  readonly number: number;
  readonly kind: 'content' | 'signatures';
}

/** Returns the first commitment that both logs have, but not in the same version. */
export function differenceOf(one: CommitmentLog, other: CommitmentLog): LogDifference | undefined {
  if (one.range === undefined || other.range === undefined) return undefined;
  const last = Math.min(one.range.last, other.range.last);
  for (let number = Math.max(one.range.first, other.range.first); number <= last; number++) {
    const [a, b] = [one.get(number), other.get(number)];
    if (a === undefined || b === undefined || !equals(a.content, b.content)) return { number, kind: 'content' };
    if (!equals(a.signatures, b.signatures)) return { number, kind: 'signatures' };
  }
  return undefined;
}

/**
 * Returns a commitment's content with its HTLCs in a fixed order, since each side may have heard of them in another
 * order.
 */
export const inOrder = (spec: CommitmentSpec): CommitmentSpec => ({
  ...spec,
  htlcs: [...spec.htlcs].sort((a, b) =>
    a.direction === b.direction ? Number(a.id - b.id) : a.direction < b.direction ? -1 : 1,
  ),
});
