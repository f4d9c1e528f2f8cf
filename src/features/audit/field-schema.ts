/** Describes the form of the values that all parts of an audit file share. */
import { z } from 'zod';
import type {
  AnnouncementSignatures,
  CommitmentSignatures,
  Confirmation,
  Funding,
} from '../../../machines/channel/data.ts';

/** Accepts an object with exactly the fields of the type. */
export const object = <T extends object>(shape: { readonly [K in keyof T]-?: z.core.$ZodType<T[K]> }): z.ZodType<T> =>
  z.strictObject(shape) as unknown as z.ZodType<T>;

export const bytes = (length: number): z.ZodType<Uint8Array> =>
  z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length === length, {
    error: `expected ${length} bytes`,
  });

/**
 * Accepts bytes up to a limit. Data that is hashed again with every line must be short, or a small file would keep its
 * reader busy for days.
 */
export const bytesUpTo = (most: number): z.ZodType<Uint8Array> =>
  z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length <= most, {
    error: `expected at most ${most} bytes`,
  });

/** BOLT 1: a message has at most 65535 bytes after its type. */
export const message = bytesUpTo(65_537);
/**
 * This is Bitcoin's own limit. A peer that mines may use all of it; this node's own transactions are no larger than
 * Bitcoin Core relays.
 */
export const transaction = bytesUpTo(4_000_000);
export const ownTransaction = bytesUpTo(400_000);
/** A reason may quote the peer's message. */
export const text = z.string().max(70_000);

/** Accepts a field that earlier versions did not write. */
export const added = <T>(schema: z.ZodType<T>): z.ZodType<T> => schema.optional() as unknown as z.ZodType<T>;

/** Accepts a number as on the wire, with at most 64 bits and never negative. */
export const amount = z.bigint().min(0n).max(0xffff_ffff_ffff_ffffn);
export const count = z.int().min(0);
/** Milliseconds since 1970, up to the largest possible date. */
export const timeMs = z.int().min(0).max(8_640_000_000_000_000);
/** BOLT 2, max_accepted_htlcs: each side may have 483. */
export const MAX_HTLCS = 966;
export const hash = bytes(32);
export const point = bytes(33);
export const signature = bytes(64);
/** This is Bitcoin's own limit. */
export const script = bytesUpTo(10_000);

/** The output's index has 16 bits, as in BOLT 2's `funding_created`. */
export const funding = object<Funding>({ txid: hash, outputIndex: z.int().min(0).max(0xffff) });

export const confirmation = object<Confirmation>({
  depth: count,
  blockHeight: count,
  transactionIndex: count,
  amountSat: amount,
  script,
});

export const commitmentSignatures = object<CommitmentSignatures>({
  signature,
  htlcSignatures: z.array(signature).max(MAX_HTLCS),
});

export const announcementSignatures = object<AnnouncementSignatures>({
  shortChannelId: amount,
  nodeSignature: signature,
  bitcoinSignature: signature,
});
