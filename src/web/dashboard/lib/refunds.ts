import type { Msat } from '../../../../protocols/units.ts';
import { msatOf } from '../../../common/short-amounts.ts';
import type { Output } from '../api/types.ts';

type Sale = Pick<
  Output<'invoices'>['invoices'][number],
  'paidMsat' | 'refundedMsat' | 'liquidityFeeMsat' | 'transferredMsat'
>;

export const refundableMsat = ({ paidMsat, transferredMsat, refundedMsat }: Sale): Msat =>
  msatOf(paidMsat) - msatOf(transferredMsat) - msatOf(refundedMsat);

/**
 * A full refund reserves up to 1 % for a more expensive route, so a remainder of that size counts as refunded. The
 * exception is a sale that bought a channel: its refund may have left out the channel's price, which is then still owed.
 */
export function refundStatusOf(sale: Sale): 'refunded' | 'partly refunded' | undefined {
  if (msatOf(sale.refundedMsat) === 0n) return undefined;
  const [leftMsat, priceMsat] = [refundableMsat(sale), msatOf(sale.liquidityFeeMsat)];
  const owesPrice = priceMsat > 0n && leftMsat >= priceMsat;
  return !owesPrice && leftMsat * 100n <= msatOf(sale.paidMsat) ? 'refunded' : 'partly refunded';
}
