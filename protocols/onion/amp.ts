/**
 * The secrets of AMP, lnd's atomic multi-path payments. No BOLT specifies them.
 *
 * The sender picks a random root, and splits it into one share for each HTLC, such that the XOR of all shares is the
 * root. Each HTLC has a preimage and a payment hash of its own, which derive from the root. The payee therefore learns
 * either all preimages or none.
 */
import { sha256 } from '../crypto/hash.ts';

/** Record 14 of the final hop's payload. */
export interface AmpRecord {
  /** This HTLC's share of the root, 32 bytes. */
  readonly rootShare: Uint8Array;
  /** Identifies the HTLCs of one payment, 32 bytes. */
  readonly setId: Uint8Array;
  /** A 32-bit number. With a new index, the sender can retry the same share under a new payment hash. */
  readonly childIndex: number;
}

export type AmpShare = Pick<AmpRecord, 'rootShare' | 'childIndex'>;

export interface AmpChild {
  readonly preimage: Uint8Array;
  readonly paymentHash: Uint8Array;
}

const SHARE_BYTES = 32;

/** Returns the XOR of the shares. For all shares of a set, this is the root. For the root and some shares, it is the rest. */
export function combineShares(shares: readonly Uint8Array[]): Uint8Array {
  const sum = new Uint8Array(SHARE_BYTES);
  for (const share of shares) sum.set(sum.map((byte, index) => byte ^ (share[index] ?? 0)));
  return sum;
}

/** The preimage is the SHA-256 of the root, the share, and the index as four bytes in big-endian order. */
export function deriveChild(root: Uint8Array, { rootShare, childIndex }: AmpShare): AmpChild {
  const input = new Uint8Array(2 * SHARE_BYTES + 4);
  input.set(root);
  input.set(rootShare, SHARE_BYTES);
  new DataView(input.buffer).setUint32(2 * SHARE_BYTES, childIndex);
  const preimage = sha256(input);
  return { preimage, paymentHash: sha256(preimage) };
}

/**
 * Returns the child of each share, in the same order. If a share is missing or wrong, every child is wrong, so the
 * caller must compare each payment hash with that of its HTLC.
 */
export function reconstructChildren(shares: readonly AmpShare[]): AmpChild[] {
  const root = combineShares(shares.map(({ rootShare }) => rootShare));
  return shares.map((share) => deriveChild(root, share));
}
