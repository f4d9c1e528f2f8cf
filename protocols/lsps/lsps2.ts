/** By these methods a client buys a channel that opens when its first payment arrives (bLIP 52). */
import { z } from 'zod';
import { maxOf, type Msat } from '../units.ts';
import { datetime, MAX_U64, msat, scid, u16, u32 } from './fields.ts';

/** bLIP 52, "1. API Information": an unknown field might change the fee, so it is refused. */
const openingFeeParams = z.strictObject({
  min_fee_msat: msat,
  proportional: u32,
  valid_until: datetime,
  min_lifetime: u32,
  max_client_to_self_delay: u32,
  min_payment_size_msat: msat,
  max_payment_size_msat: msat,
  promise: z.string().regex(/^[ -~]{0,512}$/),
});
export type OpeningFeeParams = z.output<typeof openingFeeParams>;

export const lsps2Methods = {
  'lsps2.get_info': {
    params: z.strictObject({ token: z.string().nullish() }),
    result: z.object({ opening_fee_params_menu: z.array(openingFeeParams) }),
  },
  'lsps2.buy': {
    params: z.strictObject({ opening_fee_params: openingFeeParams, payment_size_msat: msat.nullish() }),
    result: z.object({ jit_channel_scid: scid, lsp_cltv_expiry_delta: u16, client_trusts_lsp: z.boolean().nullish() }),
  },
};

/**
 * Returns what the LSP deducts from a payment, or undefined if 64 bits overflow (bLIP 52, "Computing The
 * `opening_fee`"). The divisor is a million, as in the bLIP's sample code. Its formula has one zero too many.
 */
export function openingFeeMsat(
  params: Pick<OpeningFeeParams, 'min_fee_msat' | 'proportional'>,
  paymentMsat: Msat,
): Msat | undefined {
  const scaled = paymentMsat * BigInt(params.proportional) + 999_999n;
  return scaled > MAX_U64 ? undefined : maxOf(scaled / 1_000_000n, params.min_fee_msat);
}
