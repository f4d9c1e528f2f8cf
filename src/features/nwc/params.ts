/** Reads the parameters of NIP-47, "Commands". Unknown ones are ignored, since apps send more than the NIP names. */
import { z } from 'zod';
import { bolt11, hash32, nodeId } from '../../api/fields.ts';

/** NWC-06, "Metadata": longer metadata is dropped. */
export const MAX_METADATA_LENGTH = 4_096;

/** Apps write null or an empty text for what they leave out. */
const maybe = <Schema extends z.ZodType>(schema: Schema) =>
  z.preprocess((value) => (value === null || value === '' ? undefined : value), schema.optional());
const whole = z.int({ error: 'expected a whole number' }).min(0);
/** Apps in typed languages also write 0 for a number that they leave out. */
const number = maybe(whole).transform((value) => value || undefined);
const amount = number.transform((value) => (value === undefined ? undefined : BigInt(value)));
const metadata = maybe(z.unknown()).transform((value) => {
  const text = typeof value === 'object' ? JSON.stringify(value) : undefined;
  return text !== undefined && text.length <= MAX_METADATA_LENGTH ? text : undefined;
});

export const request = z.object({ method: z.string().max(64), params: z.unknown().optional() });

export const payInvoice = z.object({ invoice: bolt11, amount, metadata });

export const payKeysend = z.object({
  pubkey: nodeId,
  amount: whole.transform(BigInt),
  preimage: maybe(hash32),
  tlv_records: maybe(z.array(z.object({ type: whole, value: z.string() }))),
  metadata,
});

export const makeInvoice = z.object({
  amount,
  description: maybe(z.string()),
  description_hash: maybe(hash32),
  expiry: number,
  metadata,
});

export const makeHoldInvoice = makeInvoice.extend({ payment_hash: hash32, min_cltv_expiry_delta: number });
export const settleHoldInvoice = z.object({ preimage: hash32 });
export const cancelHoldInvoice = z.object({ payment_hash: hash32 });
export const lookupInvoice = z.object({ payment_hash: maybe(hash32), invoice: maybe(bolt11) });

export const listTransactions = z.object({
  from: number,
  until: number,
  limit: number,
  offset: maybe(whole.max(100_000, { error: 'expected at most 100000; `until` reaches further back' })),
  type: maybe(z.enum(['incoming', 'outgoing'])),
  unpaid: maybe(z.boolean()),
  unpaid_incoming: maybe(z.boolean()),
  unpaid_outgoing: maybe(z.boolean()),
});
