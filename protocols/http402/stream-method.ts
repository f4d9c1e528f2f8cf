/**
 * The method `runnel` of the `Payment` scheme, with the intent `session`: a one-way channel between payer and payee. It
 * is no registered method. Amounts are decimal texts, keys and signatures are in hex.
 */
import * as z from 'zod/mini';
import { hash256 } from '../crypto/hash.ts';
import { check, readJson } from './payment-scheme.ts';

export const STREAM_METHOD = 'runnel';

const hex = (bytes: number) =>
  z
    .string()
    .check(z.regex(new RegExp(`^[\\da-f]{${2 * bytes}}$`, 'i'), `expected ${2 * bytes} hex digits`), z.toLowerCase());
const text = z.optional(z.string());
const amount = z.string().check(z.regex(/^\d{1,19}$/, 'expected a whole number'));
const publicKey = hex(33);
/** The output that holds the channel's money: `<txid as people write it>:<output index>`. */
const channel = z.string().check(z.regex(/^[\da-f]{64}:\d{1,5}$/, 'expected <txid>:<output>'));
const height = z.number().check(z.int(), z.gte(1), z.lt(500_000_000));

const streamRequest = z.object({
  /** The price of a unit in satoshi, rounded up, and exactly. */
  amount,
  amountMsat: amount,
  currency: z.literal('sat'),
  unitType: text,
  description: text,
  /** The chain's name as bitcoind has it. */
  network: z.string(),
  /** A channel that pays this seller must pay this key. The seller finds its secret again by the salt. */
  payeeKey: publicKey,
  payeeSalt: hex(16),
  minCapacitySat: amount,
  /** The channel must expire so many blocks after its opening, at least and at most. */
  leastBlocks: height,
  mostBlocks: height,
  /** So many blocks must be on top of the funding, its own included, before it pays for anything. */
  confirmations: z.number().check(z.int(), z.gte(0)),
});

const payment = { channel, totalMsat: amount, signature: hex(64) };

/**
 * A signed total does not show who sends it: the proof of a channel has one too. So a payer also sends its signature
 * over `keyProofHash`, which the server keeps to itself.
 */
const signed = { ...payment, keyProof: z.optional(hex(64)) };
/** With `ahead`, the request only brings a higher total for an answer that flows. No handler sees it. */
const paying = { ...signed, ahead: z.optional(z.boolean()) };

/** Returns what the payer of a channel signs to show that it has the key. No transaction has this hash. */
export const keyProofHash = (name: string): Uint8Array => hash256(new TextEncoder().encode(`runnel key proof ${name}`));

const streamPayload = z.discriminatedUnion('action', [
  z.object({
    action: z.literal('open'),
    ...paying,
    capacitySat: amount,
    expiryHeight: height,
    payerKey: publicKey,
    refundKey: publicKey,
    payeeSalt: hex(16),
  }),
  /** Pays for the request that carries it. */
  z.object({ action: z.literal('voucher'), ...paying }),
  /** The payee is to close with this total, which is what the payer has spent. */
  z.object({ action: z.literal('close'), ...signed }),
]);

/**
 * What the body of a 402 says of a channel that the server knows. The signature is the payer's own over that total, so
 * that a payer that lost its memory can believe it.
 */
const streamState = z.object({ ...payment, spentMsat: amount });

export type StreamRequest = Readonly<z.infer<typeof streamRequest>>;
export type StreamPayload = Readonly<z.infer<typeof streamPayload>>;
export type StreamState = Readonly<z.infer<typeof streamState>>;

/** Reads the `request` of a challenge with this method. */
export const readStreamRequest = (request: string): StreamRequest =>
  readJson(streamRequest, request, 'challenge_malformed', 'request');

/** Checks the payload of a credential with this method. */
export const readStreamPayload = (payload: unknown): StreamPayload =>
  check(streamPayload, payload, 'credential_malformed', 'payload');

/** Finds the state of a channel in the body of a 402. Returns undefined if there is none. */
export const readStreamState = (problem: unknown): StreamState | undefined => streamState.safeParse(problem).data;
