/** The "Payment" HTTP authentication scheme, as in draft-httpauth-payment-00. */
import { equalBytes } from '@noble/ciphers/utils.js';
// The full zod would add 400 kB to a page that pays.
import * as z from 'zod/mini';
import { hmacSha256 } from '../crypto/hash.ts';
import { fromBase64, textToBase64Url, toBase64Url } from './base64.ts';
import type { Challenge } from './challenges.ts';
import { Http402Error, type Http402ErrorCode } from './errors.ts';
import { credentialOf, expectShort, formatParameters } from './header.ts';

/** A challenge as it is on the wire: section 5.1. */
export interface PaymentChallenge {
  readonly id: string;
  readonly realm: string;
  readonly method: string;
  readonly intent: string;
  /** The method's own data about the payment: JSON in base64url, as `encodeJson` writes it. */
  readonly request: string;
  readonly expires?: string | undefined;
  readonly digest?: string | undefined;
  /**
   * The server wants this back. It is encoded like the request. `fetchWithMpp` of `@getalby/lightning-tools` does not
   * send it back. So a Lightning server has all that it needs in the request.
   */
  readonly opaque?: string | undefined;
  readonly description?: string | undefined;
}

export interface PaymentCredential {
  readonly challenge: PaymentChallenge;
  readonly payload: Readonly<Record<string, unknown>>;
  readonly source?: string | undefined;
}

/** The server's account of a payment, in the `Payment-Receipt` header of an answer: section 5.3. */
export interface Receipt {
  readonly status: 'success';
  readonly method: string;
  readonly timestamp: string;
  readonly reference: string;
  readonly challengeId?: string | undefined;
  /** The cost of the request, and the rest of the credit. Runnel adds these two. */
  readonly spentMsat?: string | undefined;
  readonly leftMsat?: string | undefined;
  /** Of a stream channel: the highest total that the payer has signed. It is what was spent in all, and what is left. */
  readonly authorizedMsat?: string | undefined;
  /** Of an answer that costs more while it flows: its price, as in the challenge. `spentMsat` is its cost so far. */
  readonly unitType?: string | undefined;
  readonly rateMsat?: string | undefined;
  /** Only the receipt of a closed session has these two (draft-lightning-session-00, "Receipt"). */
  readonly refundSats?: number | undefined;
  readonly refundStatus?: 'succeeded' | 'failed' | 'skipped' | undefined;
}

const filled = z.string().check(z.minLength(1));
const text = z.optional(z.string());
const msat = z.optional(z.string().check(z.regex(/^\d{1,20}$/, 'expected a whole number')));

export const challengeSchema = z.object({
  id: filled,
  realm: z.string(),
  method: filled,
  intent: filled,
  request: filled,
  expires: text,
  digest: text,
  opaque: text,
  description: text,
});

const credentialSchema = z.object({
  challenge: challengeSchema,
  payload: z.record(z.string(), z.unknown()),
  source: text,
});

const receiptSchema = z.object({
  status: z.literal('success'),
  method: filled,
  timestamp: z.string(),
  reference: z.string(),
  challengeId: text,
  spentMsat: msat,
  leftMsat: msat,
  authorizedMsat: msat,
  unitType: text,
  rateMsat: msat,
  refundSats: z.optional(z.number()),
  refundStatus: z.optional(z.enum(['succeeded', 'failed', 'skipped'])),
});

/** Writes JSON in its canonical form (RFC 8785) in base64url. */
export function encodeJson(value: unknown): string {
  return textToBase64Url(canonicalJson(value));
}

const utf8 = new TextDecoder('utf-8', { fatal: true });

export function decodeJson(text: string): unknown {
  const bytes = fromBase64(text);
  try {
    return JSON.parse(utf8.decode(bytes));
  } catch (error) {
    throw new Http402Error('encoding_malformed', 'expected JSON in the base64 text', { cause: error });
  }
}

/** Reads JSON in base64 that must fit the schema. All faults have the given code, and `name` begins the message. */
export function readJson<T>(schema: z.core.$ZodType<T>, text: string, code: Http402ErrorCode, name: string): T {
  let value: unknown;
  try {
    value = decodeJson(text);
  } catch (error) {
    throw new Http402Error(code, `${name}: ${(error as Error).message}`, { cause: error });
  }
  return check(schema, value, code, name);
}

/** Checks a value against a schema. The error names the first field that does not fit, and never quotes it. */
export function check<T>(schema: z.core.$ZodType<T>, value: unknown, code: Http402ErrorCode, name: string): T {
  const { data, error } = z.safeParse(schema, value);
  if (error === undefined) return data as T;
  const [issue] = error.issues;
  throw new Http402Error(code, `${[name, ...(issue?.path ?? [])].join('.')}: ${issue?.message ?? 'unexpected value'}`);
}

/**
 * Returns the id that binds a challenge to its contents, so that the server need not store it: section 5.1.3. The
 * description is not bound. Throws if a value contains `|`, which separates them: two challenges could have one id.
 */
export function challengeId(rootKey: Uint8Array, challenge: Omit<PaymentChallenge, 'id'>): string {
  const { realm, method, intent, request, expires = '', digest = '', opaque = '' } = challenge;
  const slots = [realm, method, intent, request, expires, digest, opaque];
  if (slots.some((slot) => slot.includes('|'))) {
    throw new Http402Error('value_unsupported', `expected a challenge without "|", got realm ${JSON.stringify(realm)}`);
  }
  return toBase64Url(hmacSha256(rootKey, new TextEncoder().encode(slots.join('|'))));
}

/** Says whether the challenge was made with this key. Takes constant time. */
export function isChallengeOf(rootKey: Uint8Array, challenge: PaymentChallenge): boolean {
  const { id, realm, method, intent, request, expires, digest, opaque } = challenge;
  if ([realm, method, intent, request, expires, digest, opaque].some((slot) => slot?.includes('|'))) return false;
  const encoder = new TextEncoder();
  return equalBytes(encoder.encode(challengeId(rootKey, challenge)), encoder.encode(id));
}

/** Writes a challenge for a `WWW-Authenticate` header. */
export function formatPaymentChallenge(challenge: PaymentChallenge): string {
  const { id, realm, method, intent, request, expires, digest, opaque, description } = challenge;
  return `Payment ${formatParameters({ id, realm, method, intent, request, expires, digest, opaque, description })}`;
}

/** Finds the challenges of this scheme among others. Those without a required parameter are left out. */
export function paymentChallengesOf(challenges: readonly Challenge[]): readonly PaymentChallenge[] {
  return challenges
    .filter(({ scheme }) => scheme === 'payment')
    .flatMap(({ parameters }) => challengeSchema.safeParse(Object.fromEntries(parameters)).data ?? []);
}

/** Writes a credential for an `Authorization` header: section 5.2. */
export function formatPaymentCredential({ challenge, payload, source }: PaymentCredential): string {
  return `Payment ${encodeJson({ challenge, payload, source })}`;
}

/** Returns a function that writes credentials as `formatPaymentCredential` does, for a challenge that is used often. */
export function credentialWriter(challenge: PaymentChallenge): (payload: PaymentCredential['payload']) => string {
  const head = `{"challenge":${canonicalJson(challenge)},"payload":`;
  return (payload) => `Payment ${textToBase64Url(`${head}${canonicalJson(payload)}}`)}`;
}

/**
 * Reads the credential of this scheme in an `Authorization` header. Returns undefined if the header has only
 * credentials of other schemes, and throws if the credential is malformed.
 */
export function parsePaymentCredential(authorization: string): PaymentCredential | undefined {
  const credential = credentialOf(authorization, ['payment']);
  if (credential === undefined) return undefined;
  return readJson(credentialSchema, credential, 'credential_malformed', 'credential');
}

export const formatReceipt = (receipt: Receipt): string => encodeJson(receipt);

export function parseReceipt(header: string): Receipt {
  expectShort(header);
  return readJson(receiptSchema, header.trim(), 'receipt_malformed', 'receipt');
}

/** Deeper nesting is a cycle or an attack. The code below is recursive. */
const MAX_DEPTH = 64;

/**
 * Writes plain data as RFC 8785 has it: no spaces, and keys in the order of their UTF-16 units, which is the order of
 * `sort`. `JSON.stringify` already writes strings and numbers as that standard wants them.
 */
export function canonicalJson(value: unknown, depth = 0): string {
  if (depth > MAX_DEPTH) throw unsupported(`nesting deeper than ${MAX_DEPTH}`);
  if (Array.isArray(value)) return `[${value.map((item) => canonicalJson(item, depth + 1)).join(',')}]`;
  if (typeof value === 'object' && value !== null) {
    const members = Object.entries(value).filter(([, item]) => item !== undefined);
    members.sort(([a], [b]) => (a < b ? -1 : 1));
    return `{${members.map(([key, item]) => `${JSON.stringify(key)}:${canonicalJson(item, depth + 1)}`).join(',')}}`;
  }
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || Number.isFinite(value)) {
    return JSON.stringify(value);
  }
  throw unsupported(typeof value === 'number' ? String(value) : typeof value);
}

function unsupported(what: string): Http402Error {
  return new Http402Error('value_unsupported', `expected a value that JSON can hold, got ${what}`);
}
