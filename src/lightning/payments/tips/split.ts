import type { Msat, NodeId } from '../../../../protocols/units.ts';

/** A payee's part of a tip, as in a podcast's value block. */
export interface Share {
  readonly nodeId: NodeId;
  /** A number of shares or, for a fee, a percentage of the whole tip. */
  readonly split: number;
  /** Fee shares are deducted from the tip first. The other payees divide the rest. */
  readonly isFee: boolean;
}

/**
 * Splits an amount to the msat. Returns one amount for each share, in their order, and the sum is the whole amount.
 *
 * Fee shares are rounded down. The other shares divide the remainder by cumulative rounding, so each amount differs
 * from the exact one by less than 1 msat.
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

/** Returns why an amount cannot be split into these shares, or undefined. */
export function sharesProblem(shares: readonly Share[]): string | undefined {
  if (shares.every(({ isFee }) => isFee)) return 'expected at least one payee whose split is not a fee';
  const percent = shares.reduce((sum, { isFee, split }) => (isFee ? sum + split : sum), 0);
  if (percent >= 100) return `expected fees of less than 100 % in total, got ${percent} %`;
  if (new Set(shares.map(({ nodeId }) => nodeId)).size < shares.length) return 'expected each payee once';
  return undefined;
}
