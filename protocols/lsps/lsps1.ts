/** By these methods a client orders a channel and pays for it in advance (bLIP 51). */
import { z } from 'zod';
import { datetime, outpoint, sat, u16, u32 } from './fields.ts';

const options = z.object({
  min_required_channel_confirmations: u16,
  min_funding_confirms_within_blocks: u16,
  supports_zero_channel_reserve: z.boolean(),
  max_channel_expiry_blocks: u32,
  min_initial_client_balance_sat: sat,
  max_initial_client_balance_sat: sat,
  min_initial_lsp_balance_sat: sat,
  max_initial_lsp_balance_sat: sat,
  min_channel_balance_sat: sat,
  max_channel_balance_sat: sat,
});

/** The order repeats these fields of the request. LDK writes null for a field that it leaves out. */
const terms = {
  lsp_balance_sat: sat,
  client_balance_sat: sat,
  required_channel_confirmations: u16,
  funding_confirms_within_blocks: u16,
  channel_expiry_blocks: u32,
  token: z.string().nullish(),
  announce_channel: z.boolean(),
};

const orderId = z.string().min(1).max(64);

const bolt11 = z.object({
  /** Older LSPs say `CANCELLED` for `REFUNDED` (bLIP 51, "3.1 Lightning Payments using BOLT-11"). */
  state: z.enum(['EXPECT_PAYMENT', 'HOLD', 'PAID', 'REFUNDED', 'CANCELLED']),
  expires_at: datetime,
  fee_total_sat: sat,
  order_total_sat: sat,
  invoice: z.string().max(2048),
});

const order = z.object({
  order_id: orderId,
  ...terms,
  created_at: datetime,
  order_state: z.enum(['CREATED', 'COMPLETED', 'FAILED']),
  payment: z.object({ bolt11: bolt11.nullish() }),
  channel: z.object({ funded_at: datetime, funding_outpoint: outpoint, expires_at: datetime }).nullish(),
});

export const lsps1Methods = {
  'lsps1.get_info': { params: z.strictObject({}), result: options },
  'lsps1.create_order': {
    params: z.strictObject({ ...terms, refund_onchain_address: z.string().nullish() }),
    result: order,
  },
  'lsps1.get_order': { params: z.strictObject({ order_id: orderId }), result: order },
};
