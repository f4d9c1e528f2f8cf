/** Plans the HTLCs with which a neighbour pays the victim by AMP, honestly or not. */
import { combineShares, deriveChild } from '../../../../protocols/onion/amp.ts';
import type { FinalPayload } from '../../../../protocols/onion/payload.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Seeded } from '../seeded.ts';
import type { Action } from './moves.ts';

export interface AmpSetTerms extends Pick<Action<'amp'>, 'flaw'> {
  readonly count: number;
  /** The amount of each HTLC. */
  readonly amountMsat: Msat;
  readonly expiry: number;
  readonly setId: Uint8Array;
  readonly paymentSecret: Uint8Array;
}

export interface AmpHtlc {
  readonly paymentHash: Uint8Array;
  readonly payload: FinalPayload;
}

/** The victim must not settle a set with one of these flaws, although it may be able to derive the preimages. */
export const isUnpayable = ({ flaw, count }: AmpSetTerms): boolean =>
  flaw === 'incomplete' || flaw === 'short' || flaw === 'wrongShare' || (flaw === 'totals' && count > 1);

export function ampHtlcs(terms: AmpSetTerms, random: Seeded): AmpHtlc[] {
  const { flaw, count, amountMsat, expiry, setId, paymentSecret } = terms;
  const shares = Array.from({ length: flaw === 'incomplete' ? count + 1 : count }, () => random.bytes(32));
  const root = combineShares(shares);
  const sumMsat = amountMsat * BigInt(shares.length) + (flaw === 'short' ? 1n : 0n);
  return shares.slice(0, count).map((share, index) => {
    const isLast = index === count - 1;
    const childIndex = flaw === 'sameIndex' ? 0 : index;
    const rootShare = isLast && flaw === 'wrongShare' ? random.bytes(32) : share;
    const totalMsat = isLast && flaw === 'totals' && count > 1 ? sumMsat + 1n : sumMsat;
    return {
      paymentHash: deriveChild(root, { rootShare: share, childIndex }).paymentHash,
      payload: {
        amtToForwardMsat: amountMsat,
        outgoingCltvValue: expiry,
        paymentData: { paymentSecret, totalMsat },
        amp: { rootShare, setId, childIndex },
      },
    };
  });
}
