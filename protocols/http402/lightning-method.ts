/**
 * The method `lightning` of the `Payment` scheme: draft-lightning-charge-00 and draft-lightning-session-00. Amounts are
 * whole satoshis in decimal. Fields that Runnel adds are in millisatoshis.
 */
import * as z from 'zod/mini';
import { check, readJson } from './payment-scheme.ts';

const filled = z.string().check(z.minLength(1));
const text = z.optional(z.string());
const positive = z.string().check(z.regex(/^[1-9]\d{0,15}$/, 'expected a positive whole number'));
const hash = z.string().check(z.regex(/^[\da-f]{64}$/i, 'expected 64 hex digits'), z.toLowerCase());

const chargeRequest = z.object({
  amount: positive,
  currency: z.literal('sat'),
  description: text,
  externalId: text,
  methodDetails: z.object({ invoice: filled, paymentHash: z.optional(hash), network: text }),
});

const sessionRequest = z.object({
  /** The price of a unit, rounded up. */
  amount: positive,
  currency: z.literal('sat'),
  description: text,
  /** The seller's reference, which a charge has too. A paywall names the credit here that is topped up. */
  externalId: text,
  unitType: text,
  depositInvoice: z.optional(filled),
  paymentHash: hash,
  depositAmount: z.optional(positive),
  idleTimeout: text,
  /** The exact price of a unit. Runnel adds it. */
  amountMsat: z.optional(positive),
});

const chargePayload = z.object({ preimage: hash });

const owner = { sessionId: hash, preimage: hash };
const sessionPayload = z.discriminatedUnion('action', [
  z.object({ action: z.literal('open'), preimage: hash, returnInvoice: text }),
  z.object({ action: z.literal('bearer'), ...owner }),
  z.object({ action: z.literal('topUp'), sessionId: hash, topUpPreimage: hash }),
  z.object({ action: z.literal('close'), ...owner, returnInvoice: text }),
  /** Runnel adds this action: it asks what is left. */
  z.object({ action: z.literal('balance'), ...owner }),
]);

export type ChargeRequest = Readonly<z.infer<typeof chargeRequest>>;
export type SessionRequest = Readonly<z.infer<typeof sessionRequest>>;
export type ChargePayload = Readonly<z.infer<typeof chargePayload>>;
export type SessionPayload = Readonly<z.infer<typeof sessionPayload>>;

/** Reads the `request` of a challenge with the intent `charge`. */
export const readChargeRequest = (request: string): ChargeRequest =>
  readJson(chargeRequest, request, 'challenge_malformed', 'request');

/** Reads the `request` of a challenge with the intent `session`. */
export const readSessionRequest = (request: string): SessionRequest =>
  readJson(sessionRequest, request, 'challenge_malformed', 'request');

/** Checks the payload of a credential with the intent `charge`. */
export const readChargePayload = (payload: unknown): ChargePayload =>
  check(chargePayload, payload, 'credential_malformed', 'payload');

/** Checks the payload of a credential with the intent `session`. */
export const readSessionPayload = (payload: unknown): SessionPayload =>
  check(sessionPayload, payload, 'credential_malformed', 'payload');
