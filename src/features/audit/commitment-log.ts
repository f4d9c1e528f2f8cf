import { concat, equals } from 'uint8arrays';
import type { CommitmentSpec } from '../../../machines/commitment/spec.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { Committed } from './committed.ts';

/** Holds one commitment as one side's file has it, in as few bytes as a comparison needs. */
export interface LoggedCommitment {
  readonly sequence: number;
  readonly fundingTxid: Txid;
  /** A hash of the transaction and of all amounts in it, dust included. */
  readonly content: Uint8Array;
  readonly signatures: Uint8Array;
}

/**
 * Holds the commitments of one owner as one file has them. Their numbers follow one another without a gap. While a
 * splice is pending, a number has one commitment for each funding.
 */
export class CommitmentLog {
  readonly #commitments = new Map<number, readonly LoggedCommitment[]>();
  /** The file begins with a checkpoint, and not with the opening. */
  isCutShort = false;
  #first: number | undefined;
  #last: number | undefined;

  add({ sequence, request, built, signature, htlcSignatures }: Committed): void {
    const { commitmentNumber: number } = request;
    const { fundingTxid } = request.parameters;
    this.#first ??= number;
    this.#last = number;
    const logged = {
      sequence,
      fundingTxid,
      content: sha256(concat([built.txid, new TextEncoder().encode(encodeJson(inOrder(request.spec)))])),
      signatures: sha256(concat([signature, ...htlcSignatures])),
    };
    this.#commitments.set(number, [...this.get(number).filter((each) => !isOnSameFunding(each, logged)), logged]);
  }

  get(number: number): readonly LoggedCommitment[] {
    return this.#commitments.get(number) ?? [];
  }

  get range(): { readonly first: number; readonly last: number } | undefined {
    return this.#first === undefined || this.#last === undefined ? undefined : { first: this.#first, last: this.#last };
  }
}

const isOnSameFunding = (a: LoggedCommitment, b: LoggedCommitment): boolean => equals(a.fundingTxid, b.fundingTxid);

export interface LogDifference {
  readonly number: number;
  readonly kind: 'content' | 'signatures';
  /** Each log has its version here. Both are on the same funding, unless the second log lacks that of the first. */
  readonly versions: readonly [LoggedCommitment, LoggedCommitment];
}

/**
 * Returns the first commitment that both logs have, but not in the same version. The signer's log may have more funding outputs
 * than the owner's, since a signature for a splice may get lost, or come after another splice was locked.
 */
export function differenceOf(owners: CommitmentLog, signers: CommitmentLog): LogDifference | undefined {
  const [a, b] = [owners.range, signers.range];
  if (a === undefined || b === undefined) return undefined;
  for (let number = Math.max(a.first, b.first); number <= Math.min(a.last, b.last); number++) {
    const [owned, signed] = [owners.get(number), signers.get(number)];
    // A checkpoint does not have all funding outputs of its commitment, and the last one of a file may still get a splice.
    const isSignersWhole = number < b.last && (number > b.first || !signers.isCutShort);
    const isDisjoint = !owned.some((one) => signed.some((other) => isOnSameFunding(one, other)));
    const isMissed = isSignersWhole || (isDisjoint && number > a.first && number > b.first);
    for (const one of owned) {
      const other = signed.find((each) => isOnSameFunding(each, one)) ?? (isMissed ? signed[0] : undefined);
      if (other === undefined) continue;
      if (!equals(one.content, other.content)) return { number, kind: 'content', versions: [one, other] };
      if (!equals(one.signatures, other.signatures)) return { number, kind: 'signatures', versions: [one, other] };
    }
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
