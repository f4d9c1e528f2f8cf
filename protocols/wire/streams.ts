import { MAX_STREAM_TEXT_BYTES } from '../stream/text-limit.ts';
import { bytes, checked, restBytes, struct, u16Bytes } from './codec.ts';
import { WireError } from './errors.ts';
import { message } from './message.ts';
import { record } from './tlv.ts';
import { curvePoint, msat, satoshis, signature, txid, u16, u32, u8 } from './types.ts';

const text = checked(restBytes, ({ length }) => {
  if (length <= MAX_STREAM_TEXT_BYTES) return;
  throw new WireError('wire_bad_value', `expected a text of at most ${MAX_STREAM_TEXT_BYTES} bytes, got ${length}`);
});

/** A stream channel is identified by its funding outpoint. */
const outpoint = struct({ txid, outputIndex: u16 });

/**
 * The status of a stream channel, as reported by the payee:
 * - `waiting`: the payee does not accept payments yet.
 * - `open`: the payee accepts payments.
 * - `closing`: the payee no longer accepts payments.
 */
export const STREAM_STATUS = { waiting: 0, open: 1, closing: 2 } as const;

/**
 * The messages for stream channels, which are unidirectional (Spilman) channels between Runnel nodes. The type numbers
 * are in the experimental range. They are all odd, so other implementations ignore these messages
 * (BOLT 1, "Lightning Message Format").
 */
export const streamMessages = {
  /** The payer requests the payee's terms for stream channels. */
  ask_stream_terms: message(47901, {}),
  stream_terms: message(47903, {
    payeeKey: curvePoint,
    /**
     * The salt from which the payee derives `payeeKey`. The payer echoes the salt in `offer_stream`, and the payee then
     * derives the key again. The payee therefore need not store anything before it receives `offer_stream`.
     */
    payeeSalt: bytes(16),
    minCapacitySatoshis: satoshis,
    leastBlocks: u32,
    mostBlocks: u32,
  }),
  /**
   * The payer offers a stream channel to the payee. Sent once the funding transaction has confirmed, and again after
   * each reconnection.
   */
  offer_stream: message(47905, {
    outpoint,
    capacitySatoshis: satoshis,
    expiryHeight: u32,
    payerKey: curvePoint,
    refundKey: curvePoint,
    payeeSalt: bytes(16),
    /**
     * The cumulative amount that the payer has paid so far. If the payee has lost data, it can recover the stream
     * channel from this amount and the payer's `signature`.
     */
    totalMsat: msat,
    signature,
  }),
  /** A payment in a stream channel. The payer signs `totalMsat`, the new cumulative amount that the payee may claim. */
  stream_payment: message(47907, { outpoint, totalMsat: msat, signature }, { text: record(1, text) }),
  /** The payer asks the payee to close the stream channel. `totalMsat` is the final amount paid. */
  close_stream: message(47909, { outpoint, totalMsat: msat, signature }),
  /**
   * The payee's response to `offer_stream`, `stream_payment` or `close_stream`. `totalMsat` is the cumulative amount
   * paid according to the payee's records, and `signature` is the payer's signature for that amount. If the payer has
   * lost data, it can verify this signature instead of trusting the payee.
   */
  stream_total: message(47911, { outpoint, status: u8, totalMsat: msat, signature }),
  /**
   * The payee rejects the stream channel that `outpoint` identifies. If `outpoint` is all zeros, the payee is rejecting
   * an `ask_stream_terms` request.
   */
  stream_refused: message(47913, { outpoint, data: u16Bytes }),
};
