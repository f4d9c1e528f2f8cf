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

/** The payee's status codes: not accepting payments yet, accepting them, or no longer accepting them. */
export const STREAM_STATUS = { waiting: 0, open: 1, closing: 2 } as const;

/**
 * The messages with which Runnel nodes pay each other through stream channels. The type numbers are in the experimental
 * range of BOLT 1. They are odd, so other nodes ignore these messages ("Lightning Message Format").
 */
export const streamMessages = {
  /** The payer requests the payee's terms for stream channels. */
  ask_stream_terms: message(47901, {}),
  stream_terms: message(47903, {
    payeeKey: curvePoint,
    /** The payee re-derives its key from this salt, so it stores nothing when it answers a request for terms. */
    payeeSalt: bytes(16),
    minCapacitySatoshis: satoshis,
    leastBlocks: u32,
    mostBlocks: u32,
  }),
  /** The payer offers a channel once its funding transaction is confirmed, and again after each reconnection. */
  offer_stream: message(47905, {
    outpoint,
    capacitySatoshis: satoshis,
    expiryHeight: u32,
    payerKey: curvePoint,
    refundKey: curvePoint,
    payeeSalt: bytes(16),
    /** The total that the payer has signed so far. It lets a payee recover the channel after data loss. */
    totalMsat: msat,
    signature,
  }),
  /** The payer signs the new cumulative total that the payee may claim. */
  stream_payment: message(47907, { outpoint, totalMsat: msat, signature }, { text: record(1, text) }),
  /** The payer asks the payee to close the channel with this total. */
  close_stream: message(47909, { outpoint, totalMsat: msat, signature }),
  /**
   * The payee's response to an offer, a payment or a close request: the highest total that it has stored, with the
   * payer's signature. After data loss, the payer trusts the total only because of that signature.
   */
  stream_total: message(47911, { outpoint, status: u8, totalMsat: msat, signature }),
  /** The payee rejects a channel, or rejects `ask_stream_terms` if the outpoint is all zeros. */
  stream_refused: message(47913, { outpoint, data: u16Bytes }),
};
