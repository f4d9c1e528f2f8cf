/** These codecs read and write the values that all LSP methods share (bLIP 50, "Common Schemas"). */
import { z } from 'zod';
import { formatScid, parseScid } from '../gossip/short-channel-id.ts';
import type { Msat, Sat } from '../units.ts';

export const MAX_U64 = 2n ** 64n - 1n;

const amount = z.codec(z.string().regex(/^\d{1,20}$/), z.bigint().max(MAX_U64), { decode: BigInt, encode: String });
export const sat: z.ZodType<Sat, string> = amount;
export const msat: z.ZodType<Msat, string> = amount;

export const u16 = z.int().min(0).max(0xffff);
export const u32 = z.int().min(0).max(0xffff_ffff);

/**
 * A time stays text, since an LSP's promise may cover its exact digits. LDK writes nanoseconds and an offset, where the
 * bLIP has milliseconds and `Z`. `Date.parse` reads both.
 */
export const datetime = z.iso.datetime({ offset: true }).max(40);

export const scid = z.codec(z.string().max(23), z.bigint(), {
  decode(text, context) {
    try {
      return parseScid(text);
    } catch {
      context.issues.push({ code: 'custom', input: text, message: 'expected a short channel id such as 539268x845x1' });
      return z.NEVER;
    }
  },
  encode: formatScid,
});

/** An outpoint is a txid as block explorers show it, a colon, and the index of the output. */
export const outpoint = z.string().regex(/^[\da-f]{64}:\d{1,5}$/i);
