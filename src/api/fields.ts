/**
 * Defines the scalar fields that the API's methods and events share, as zod schemas.
 *
 * On the wire everything is plain JSON: amounts and other 64-bit numbers are decimal strings, ids are lower-case hex, a
 * short channel id is `block x transaction x output` (`1x2x3`). The codecs turn decimal strings into bigint on the way
 * in and back on the way out. So neither the node nor a user of the client ever sees a number that has lost digits.
 */
import { z } from 'zod';
import { FLOOR_FEERATE_PER_KW } from '../../protocols/feerate.ts';
import { MAX_TEXT_LENGTH } from '../../protocols/offer/limits.ts';
import { MAX_MSAT, MAX_SATOSHIS, type DisplayTxid, type Msat, type NodeId, type Sat } from '../../protocols/units.ts';
import { feerateProblem } from '../common/feerates.ts';
import { addressIn } from '../common/input/bitcoin-address.ts';
import { pastedId, pastedWord } from '../common/input/clean.ts';
import { wrongKind, type CodeKind } from '../common/input/payment-code.ts';
import { isPeerAddress } from '../common/input/peer-address.ts';
import { shortChannelIdIn } from '../common/input/short-channel-id.ts';
import { ruleFor } from './text-rules.ts';

const MAX_U64 = 0xffff_ffff_ffff_ffffn;

/** The unit of an amount or, with `sat/kw`, of a feerate. */
export type Unit = 'msat' | 'sat' | 'sat/kw';

/** A decimal string on the wire, and an amount in the node and the client. */
type Amount<T extends bigint> = z.ZodCodec<z.ZodString, z.ZodType<T, T>>;

const decimal = (max: bigint, what: string, meta: Record<string, unknown>) =>
  z
    .codec(
      z.string({ error: `expected ${what} as a decimal string such as "1000"` }).regex(/^(0|[1-9][0-9]{0,19})$/, {
        error: `expected ${what} as a decimal string such as "1000"`,
      }),
      z
        .bigint()
        .min(0n)
        .max(max, { error: `expected ${what} of at most ${max}` }),
      { decode: (text) => BigInt(text), encode: (value) => value.toString() },
    )
    .meta({ examples: ['1000'], ...meta });

/** Millisatoshi: a decimal string on the wire, a bigint in the node and the client. */
export const msat: Amount<Msat> = decimal(MAX_MSAT, 'millisatoshi', { 'x-unit': 'msat' satisfies Unit });
/** Millisatoshi up to the limit of BOLT 7's `fee_base_msat`, which has 32 bits. */
export const feeBaseMsat: Amount<Msat> = decimal(0xffff_ffffn, 'millisatoshi', { 'x-unit': 'msat' satisfies Unit });
/** Satoshi: a decimal string on the wire, a bigint in the node and the client. */
export const sat: Amount<Sat> = decimal(MAX_SATOSHIS, 'satoshi', { 'x-unit': 'sat' satisfies Unit });
const signed = (unit: Unit) =>
  z
    .codec(z.string().regex(/^(0|-?[1-9][0-9]{0,18})$/), z.bigint(), {
      decode: (text) => BigInt(text),
      encode: (value) => value.toString(),
    })
    .meta({ examples: ['-1000'], 'x-unit': unit });
/** A change of an amount in satoshi, which may be negative. */
export const signedSat: Amount<Sat> = signed('sat');
export const signedMsat: Amount<Msat> = signed('msat');
/**
 * A limit that a peer sets. 2^64 − 1, more than all bitcoin, means "no limit" (BOLT 2,
 * `max_htlc_value_in_flight_msat`).
 */
export const limitMsat: Amount<Msat> = decimal(MAX_U64, 'millisatoshi', { 'x-unit': 'msat' satisfies Unit });
export const limitSat: Amount<Sat> = decimal(MAX_U64, 'satoshi', { 'x-unit': 'sat' satisfies Unit });
/** An unsigned 64-bit number, such as an HTLC id. */
export const u64 = decimal(MAX_U64, 'an unsigned 64-bit number', { examples: ['0'] });

export const integer = (min: number, max: number) => {
  const error = `expected a whole number from ${min} to ${max}`;
  return z.int({ error }).min(min, { error }).max(max, { error });
};
export const u16 = integer(0, 0xffff);
export const u32 = integer(0, 0xffff_ffff);
export const count = z
  .int({ error: 'expected a whole number' })
  .min(0, { error: 'expected a whole number of 0 or more' });
export const blockHeight = integer(0, 499_999_999);
/** BOLT 2 keeps a commitment number in 48 bits. */
export const commitmentNumber = integer(0, 0xffff_ffff_ffff);
export const unixSeconds = z.int().min(0).meta({ description: 'Unix time in seconds' });
export const unixMs = z.int().min(0).meta({ description: 'Unix time in milliseconds' });

/** The last millisecond that a `Date` can hold. */
const LAST_MS = 8_640_000_000_000_000;
const notATime = {
  error: 'expected a time: ISO 8601 with its zone, such as 2026-12-01T00:00:00Z, or Unix time',
};

/** Which end of a day, month or year is meant where a person names no more than that. */
export type TimeEdge = 'start' | 'end';

/** Smaller numbers are seconds. As milliseconds they would be in 1973 or earlier. */
const FIRST_MS = 100_000_000_000;

/** A time: ISO 8601, seconds or milliseconds on the wire, milliseconds in the node and the client. */
const time = (edge: TimeEdge) =>
  z
    .codec(
      z.union(
        [z.int().min(0).max(LAST_MS), z.string().regex(/^[0-9]{1,15}$/), z.iso.datetime({ offset: true })],
        notATime,
      ),
      z.int().min(0, notATime).max(LAST_MS),
      { decode: (value) => toUnixMs(value, edge), encode: (unixMs) => unixMs },
    )
    .meta({ 'x-time': edge });

function toUnixMs(value: string | number, edge: TimeEdge): number {
  if (typeof value === 'string' && !/^[0-9]+$/.test(value)) return Date.parse(value);
  const unix = Number(value);
  if (unix >= FIRST_MS) return unix;
  return unix * 1_000 + (edge === 'end' ? 999 : 0);
}

export const since = time('start');
export const until = time('end');

const hexField = (bytes: number, what: string) =>
  z
    .string()
    .overwrite(pastedId)
    .regex(new RegExp(`^[0-9a-f]{${bytes * 2}}$`), { error: `expected ${what}: ${bytes} bytes in hex` });

export const hex = z.string().regex(/^([0-9a-f]{2})*$/, { error: 'expected bytes in lower-case hex' });
export const nodeId: z.ZodType<NodeId, NodeId> = z
  .string()
  .overwrite(pastedId)
  .regex(/^0[23][0-9a-f]{64}$/, { error: 'expected a node id: a 33-byte compressed public key in hex' })
  .meta({ description: 'Node id: 33-byte compressed public key in hex' });
export const channelId = hexField(32, 'a channel id');
export const paymentHash = hexField(32, 'a payment hash').meta({ description: 'Payment hash in hex' });
export const preimage = hexField(32, 'a preimage');
export const hash32 = hexField(32, 'a hash');
export const txid: z.ZodType<DisplayTxid, DisplayTxid> = hexField(32, 'a txid').meta({
  description: 'Transaction id in hex, in the byte order of block explorers',
});
export const outpoint = z
  .string()
  .overwrite(pastedId)
  .regex(/^[0-9a-f]{64}:(0|[1-9][0-9]{0,4})$/, { error: 'expected an outpoint, <txid>:<output index>' });

const SCID = /^(0|[1-9][0-9]{0,7})x(0|[1-9][0-9]{0,7})x(0|[1-9][0-9]{0,4})$/;
export const shortChannelId = z
  .string()
  .overwrite((text) => (SCID.test(text) ? text : (shortChannelIdIn(pastedWord(text)) ?? text)))
  .regex(SCID, { error: 'expected a short channel id, <block>x<transaction>x<output>, such as 103x1x0' })
  .meta({ examples: ['103x1x0'] });

/**
 * A word by which a person names something: the first digits of an id, an alias, or another name that a table shows.
 * `src/api/answers/refs` finds what it means.
 */
const ref = (what: string, description: string) =>
  z
    .string()
    .overwrite(pastedWord)
    .min(1, { error: `expected ${what}, got nothing` })
    .max(128, { error: `expected ${what}, got more than 128 characters` })
    .regex(/^\P{Cc}*$/u, { error: `expected ${what}, got control characters` })
    .meta({ description });

export const channelRef = ref(
  'a channel',
  'Short channel id (such as 103x1x0), first 4 or more digits of the channel id, funding txid:output, or the peer',
);
export const nodeRef = ref('a node', 'Node id, its first 4 or more digits, or the alias');
/** Methods that give money to a node explain this rule of `findPayee`. */
export const payeeRule =
  'Give the full node id. Anybody can use any alias, so an alias or id prefix is accepted only for a node that you ' +
  'have connected to or opened a channel to.';

const digits = (what: string, pattern: RegExp) =>
  z
    .string()
    .overwrite(pastedId)
    .regex(pattern, { error: `expected ${what} in hex, or its first 4 or more digits` });
/** The first digits of a payment hash. They name an invoice, a payment or a probe. */
export const paymentRef = digits('a payment hash', /^[0-9a-f]{4,64}$/).meta({
  description: 'Payment hash, or its first 4 or more digits',
});
/** In a literal, the bundle would escape the ellipsis, and not every reader of the OpenAPI description knows `\u`. */
const TXID_REF = new RegExp('^[0-9a-f]{4,64}(…?:[0-9]{1,5})?$');
/** The first digits of a txid. `runnel pending` shows outputs, such as `ec668281753d7419…:0`, which name it too. */
export const txidRef = digits('a txid', TXID_REF).meta({
  description: 'Transaction id, or its first 4 or more digits',
});

export type ChannelRef =
  | { readonly kind: 'channelId'; readonly prefix: string }
  | { readonly kind: 'shortChannelId'; readonly shortChannelId: string }
  | { readonly kind: 'outpoint'; readonly txid: DisplayTxid; readonly outputIndex: number };

/**
 * Finds out by which of its own names a person calls a channel. A prefix may match more than one. Returns undefined for
 * any other word, which may still name the channel's peer.
 */
export function parseChannelRef(ref: string): ChannelRef | undefined {
  const short = shortChannelIdIn(ref);
  if (short !== undefined) return { kind: 'shortChannelId', shortChannelId: short };
  const [, txid, outputIndex] = /^([0-9a-f]{64}):(0|[1-9][0-9]{0,4})$/i.exec(ref) ?? [];
  if (txid !== undefined) return { kind: 'outpoint', txid: txid.toLowerCase(), outputIndex: Number(outputIndex) };
  return /^[0-9a-f]{4,64}$/i.test(ref) ? { kind: 'channelId', prefix: ref.toLowerCase() } : undefined;
}

export const peerAddress = z
  .string()
  .overwrite(pastedWord)
  .refine(isPeerAddress, {
    error: 'expected host:port (Lightning) or a multiaddr such as /ip4/1.2.3.4/tcp/9736 (mesh)',
  })
  .meta({
    description: 'Address: host:port (Lightning) or a multiaddr (mesh)',
    examples: ['127.0.0.1:9735', '/ip4/127.0.0.1/tcp/9736'],
  });

/** A code of one of these kinds, as people paste it. The node gets it cleaned, and `kindOf` tells which it is. */
export const code = (
  kinds: readonly CodeKind[],
  maxLength = MAX_TEXT_LENGTH,
  clean: 'codeIn' | 'requestIn' = 'codeIn',
) =>
  z
    .string()
    .overwrite(ruleFor(clean, kinds))
    .max(maxLength, { error: `expected a code of at most ${maxLength} characters` })
    .refine(ruleFor(clean === 'codeIn' ? 'isCode' : 'isRequest', kinds), {
      error: ({ input }) => wrongKind(String(input), kinds),
    });

/** What `pay` takes: a code, or a link with all its ways. */
export const paymentRequest = code(
  ['bolt11', 'bolt12Invoice', 'offer', 'address', 'lnurl'],
  MAX_TEXT_LENGTH,
  'requestIn',
);

/** BOLT 11 sets no limit on the length of an invoice. This one is far above what wallets make. */
export const bolt11 = code(['bolt11'], 7_089).meta({ description: 'BOLT 11 invoice' });

/** Names an offer or a payout of this node: by its code, or by its id or the first digits of that. */
export const codeRef = (kind: 'offer' | 'request') =>
  z
    .string()
    .overwrite(ruleFor('codeOrIdIn', [kind]))
    .max(MAX_TEXT_LENGTH)
    .refine(ruleFor('isCodeOrId', [kind]), {
      error: `expected an id in hex, its first 4 or more digits, or the code (${kind === 'offer' ? 'lno1' : 'lnr1'}…)`,
    })
    .meta({ description: 'Id, its first 4 or more digits, or the code itself' });

export const bitcoinAddress = z
  .string()
  .overwrite(addressIn)
  .min(14, { error: 'expected a whole bitcoin address, but this is too short for one' })
  .max(90)
  .regex(/^[A-Za-z0-9]+$/, { error: 'expected a bitcoin address' });

const wrongFeerate = {
  error: ({ input }: { readonly input?: unknown }) =>
    typeof input === 'number' ? feerateProblem(input) : 'expected a feerate in sat/kw, as a number such as 2500',
};

/** Sat per 1,000 weight units. Between the wallet's limit and this one, the wallet refuses with a code of its own. */
export const feeratePerKw = z
  .int(wrongFeerate)
  .min(FLOOR_FEERATE_PER_KW, wrongFeerate)
  .max(100_000_000, wrongFeerate)
  .meta({
    description: `Feerate in sat/kw (${FLOOR_FEERATE_PER_KW} is 1 sat/vB)`,
    'x-unit': 'sat/kw' satisfies Unit,
  });

/** The value of a statechart: the name of its state, or the states of its regions by the regions' names. */
export type StateValue = string | { readonly [part: string]: StateValue };
export const stateValue: z.ZodType<StateValue> = z
  .union([
    z.string(),
    z.record(
      z.string(),
      z.lazy(() => stateValue),
    ),
  ])
  .meta({
    id: 'StateValue',
    description: 'Current state of a statechart: a name, or an object with the state of each region',
  });

/** The methods that can leave the wallet without UTXOs for the fees of its channels answer with this field. */
export const slotsWarning = z.string().optional().meta({
  description:
    'Present if a new channel accepts fewer HTLCs because the wallet is small; the text says how to get more',
});
export const reserveWarning = z.string().optional().meta({
  description: "Present if the wallet's confirmed UTXOs do not cover the fee reserve; the text says what is at risk",
});
