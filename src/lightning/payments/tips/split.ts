import type { Msat, NodeId } from '../../../../protocols/units.ts';

/** One payee's share of a tip. It corresponds to a recipient in the value block of a podcast feed. */
export interface Share {
  readonly nodeId: NodeId;
  /** The payee's weight relative to the other payees. If `isFee` is true, a percentage of the whole tip instead. */
  readonly split: number;
  /** Whether this share is a fee. Fees are deducted from the tip first, and the other payees divide the rest. */
  readonly isFee: boolean;
}

/**
 * Splits `amountMsat` among the shares. Returns one amount per share, in the order of `shares`. The amounts add up to
 * exactly `amountMsat`.
 *
 * Shares marked `isFee` are deducted first, and are rounded down. The remainder is divided among the other shares. When
 * dividing the remainder, we round the running total rather than each amount. That way, no msat is lost and each amount
 * is off by less than 1 msat.
 */
export function splitAmount(amountMsat: Msat, shares: readonly Share[]): Msat[] {
  const feeOf = ({ split }: Share): Msat => (amountMsat * BigInt(split)) / 100n;
  const restMsat = shares.reduce((left, share) => (share.isFee ? left - feeOf(share) : left), amountMsat);
  const all = shares.reduce((sum, { isFee, split }) => (isFee ? sum : sum + BigInt(split)), 0n);
  let before = 0n;
  return shares.map((share) => {
    if (share.isFee) return feeOf(share);
    const after = before + BigInt(share.split);
    const part = (restMsat * after) / all - (restMsat * before) / all;
    before = after;
    return part;
  });
}

/** Validates the shares of a tip. Returns an error message, or undefined if the shares are valid. */
export function sharesProblem(shares: readonly Share[]): string | undefined {
  if (shares.every(({ isFee }) => isFee)) return 'expected at least one payee whose split is not a fee';
  const percent = shares.reduce((sum, { isFee, split }) => (isFee ? sum + split : sum), 0);
  if (percent >= 100) return `expected fees of less than 100 % in total, got ${percent} %`;
  if (new Set(shares.map(({ nodeId }) => nodeId)).size < shares.length) return 'expected each payee once';
  return undefined;
}
