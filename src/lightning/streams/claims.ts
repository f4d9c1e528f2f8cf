import type { Claim } from '../../../machines/onchain/claim.ts';
import { closingClaim, refundClaim, returnClaim } from '../../../machines/stream/claims.ts';
import type { Stream } from './stream.ts';

/**
 * Returns the outputs that we can claim now from a stream channel. The result depends only on the channel's stored
 * state.
 */
export function claimsOf(stream: Stream): Claim[] {
  const { terms, data, payeeSalt } = stream;
  if (stream.role === 'payee') {
    const { voucher, confirmedHeight } = stream;
    // We claim only if the payer has paid something. With a total of zero, a closing transaction would just return the
    // whole capacity to the payer.
    const isDue = stream.state === 'closing' && data.spentHeight === undefined && confirmedHeight !== undefined;
    return isDue && voucher.totalMsat > 0n ? [closingClaim(terms, voucher, payeeSalt)] : [];
  }
  const { returned } = stream.data;
  if (stream.state === 'refunding' && data.spentHeight === undefined) return [refundClaim(terms)];
  const isOwed = returned !== undefined && returned.amountSat > 0n && stream.sweptHeight === undefined;
  return isOwed ? [returnClaim(terms.refundKey, returned)] : [];
}
