import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { fromBase64 } from '../../../../protocols/http402/base64.ts';
import { decodeIdentifier, parseL402Credential } from '../../../../protocols/http402/l402.ts';
import {
  readChargePayload,
  readChargeRequest,
  readSessionPayload,
  readSessionRequest,
} from '../../../../protocols/http402/lightning-method.ts';
import { decodeMacaroon, isMacaroonOf } from '../../../../protocols/http402/macaroon.ts';
import {
  isChallengeOf,
  parsePaymentCredential,
  type PaymentChallenge,
  type PaymentCredential,
} from '../../../../protocols/http402/payment-scheme.ts';
import { minOf, toMsat, type Msat } from '../../../../protocols/units.ts';
import { Refusal } from './refusal.ts';

/** What a credential proves, and what its holder wants. All ids and hashes are in hex. */
export interface Proof {
  readonly action: 'spend' | 'topUp' | 'close' | 'balance';
  /** The credit for which the paywall made the challenge. */
  readonly creditId: string;
  /** The payment whose preimage the holder knows. */
  readonly paymentHash: string;
  /** What that payment was, if the challenge asked for this very payment. */
  readonly amountMsat?: Msat | undefined;
  /** For a top-up: the first payment of the credit that gets the money. */
  readonly sessionId?: string | undefined;
  readonly returnInvoice?: string | undefined;
  readonly challengeId?: string | undefined;
}

/** The condition in a macaroon that says how much its payment was. */
const AMOUNT = /^amount_msat=(\d{1,18})$/;

/**
 * Reads and verifies the credential of an `Authorization` header. Returns undefined if it has only credentials of other
 * schemes. Throws `Refusal`, or `Http402Error` for a malformed one.
 */
export function verifyCredential(rootKey: Uint8Array, authorization: string): Proof | undefined {
  const l402 = parseL402Credential(authorization);
  if (l402 !== undefined) return proofOfMacaroon(rootKey, l402.macaroon, l402.preimage);
  const credential = parsePaymentCredential(authorization);
  return credential && proofOfChallenge(rootKey, credential);
}

function proofOfMacaroon(rootKey: Uint8Array, text: string, preimage: Uint8Array): Proof {
  const macaroon = decodeMacaroon(fromBase64(text));
  if (!isMacaroonOf(rootKey, macaroon)) throw foreign('macaroon');
  const { paymentHash, tokenId } = decodeIdentifier(macaroon.identifier);
  let amountMsat: Msat | undefined;
  for (const caveat of macaroon.caveats) {
    const condition = new TextDecoder().decode(caveat);
    const [, digits] = AMOUNT.exec(condition) ?? [];
    // The paywall does not know the condition, so it cannot say that it holds.
    if (digits === undefined) throw new Refusal('verification-failed', 'the macaroon has an unknown condition');
    // Whoever has a macaroon can add conditions to it, so only the lowest amount is certain.
    amountMsat = amountMsat === undefined ? BigInt(digits) : minOf(amountMsat, BigInt(digits));
  }
  if (amountMsat === undefined) throw foreign('macaroon');
  const hash = hexOf(paymentHash);
  expectPreimage(hexOf(preimage), hash);
  return { action: 'spend', creditId: hexOf(tokenId), paymentHash: hash, amountMsat };
}

function proofOfChallenge(rootKey: Uint8Array, { challenge, payload }: PaymentCredential): Proof {
  if (challenge.method !== 'lightning' || !isChallengeOf(rootKey, challenge)) throw foreign('challenge');
  if (challenge.intent === 'session') return proofOfSession(challenge, payload);
  const { amount, externalId, methodDetails } = readChargeRequest(challenge.request);
  const { preimage } = readChargePayload(payload);
  const { paymentHash = '' } = methodDetails;
  expectPreimage(preimage, paymentHash);
  return {
    action: 'spend',
    creditId: externalId ?? paymentHash,
    paymentHash,
    amountMsat: toMsat(BigInt(amount)),
    challengeId: challenge.id,
  };
}

/** Reads the actions of draft-lightning-session-00, "Credential Schema". */
function proofOfSession(challenge: PaymentChallenge, payload: unknown): Proof {
  const { paymentHash, depositAmount = '0', externalId = paymentHash } = readSessionRequest(challenge.request);
  const asked = readSessionPayload(payload);
  // PostgreSQL refuses such a text, which would look like an outage.
  if ('returnInvoice' in asked && asked.returnInvoice?.includes('\0') === true) {
    throw new Refusal('malformed-credential', 'returnInvoice has a NUL character: expected a BOLT 11 invoice');
  }
  const made = { creditId: externalId, amountMsat: toMsat(BigInt(depositAmount)), challengeId: challenge.id };
  if (asked.action === 'topUp') {
    expectPreimage(asked.topUpPreimage, paymentHash);
    return { ...made, action: 'topUp', paymentHash, sessionId: asked.sessionId };
  }
  if (asked.action === 'open') {
    expectPreimage(asked.preimage, paymentHash);
    return { ...made, action: 'spend', paymentHash, returnInvoice: asked.returnInvoice };
  }
  const { action, sessionId, preimage } = asked;
  expectPreimage(preimage, sessionId);
  return {
    ...made,
    action: action === 'bearer' ? 'spend' : action,
    paymentHash: sessionId,
    // A later challenge for the same credit asked for another payment.
    amountMsat: sessionId === paymentHash ? made.amountMsat : undefined,
    ...(asked.action === 'close' && { returnInvoice: asked.returnInvoice }),
  };
}

/** Both are in hex. */
function expectPreimage(preimage: string, paymentHash: string): void {
  if (hexOf(sha256(bytesOf(preimage))) === paymentHash) return;
  throw new Refusal('lightning/invalid-preimage', 'the preimage is not that of the payment');
}

const foreign = (what: string): Refusal => new Refusal('invalid-challenge', `this paywall did not make the ${what}`);
