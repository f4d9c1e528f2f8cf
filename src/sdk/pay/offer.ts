import { hexOf } from '../../../protocols/hex.ts';
import { fromBase64 } from '../../../protocols/http402/base64.ts';
import { parseChallenges, type Challenge } from '../../../protocols/http402/challenges.ts';
import { decodeIdentifier, l402ChallengeOf, type L402Challenge } from '../../../protocols/http402/l402.ts';
import { readChargeRequest, readSessionRequest } from '../../../protocols/http402/lightning-method.ts';
import { decodeMacaroon } from '../../../protocols/http402/macaroon.ts';
import { paymentChallengesOf, type PaymentChallenge, type Receipt } from '../../../protocols/http402/payment-scheme.ts';
import { readInvoiceTerms } from '../../../protocols/invoice/terms.ts';
import { toMsat, toSatCeil, type Msat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { everyWayFailed, MAX_WAYS } from '../../common/every-way.ts';
import { PayError } from './errors.ts';

/** The challenges that one invoice meets. Each becomes a credential with the preimage. */
export interface Keys {
  readonly l402?: Omit<L402Challenge, 'invoice'> | undefined;
  readonly charge?: PaymentChallenge | undefined;
  readonly session?: PaymentChallenge | undefined;
  /** Only for a payment into a credit that another one began: `session` is then the challenge of that one. */
  readonly topUp?: TopUp | undefined;
}

export interface TopUp {
  readonly challenge: PaymentChallenge;
  /** The payment hash of a payment that the credit has already. */
  readonly sessionId: string;
}

/** What a server asks for in a 402. Only the amount, the hash and the time come from the invoice: the rest is its word. */
export interface Offer {
  readonly keys: Keys;
  readonly invoice: string;
  readonly amountMsat: Msat;
  readonly paymentHash: string;
  /** The credit that the payment goes to. */
  readonly creditId: string;
  /** What the request costs, as the server says. */
  readonly price: Price | undefined;
  /** The offers of the same 402 that have other invoices and the same terms. */
  readonly otherwise?: readonly Offer[];
}

export interface Price {
  readonly rateMsat: Msat;
  readonly per: 'request' | 'second' | 'byte';
  /** What must be left of a credit for a request to begin. */
  readonly entryMsat: Msat;
}

/** Runnel's paywall begins an answer that costs by the byte if this many are paid for. */
const ENTRY_BYTES = 1_024n;

/**
 * Reads what a 402 asks for. Returns undefined if it asks for no Lightning payment. Throws `PayError`
 * `challenge_unusable` if it does, in a form that cannot be paid.
 */
export function offerOf({ headers }: Response): Offer | undefined {
  const header = headers.get('www-authenticate');
  if (header === null) return undefined;
  try {
    return firstUsable(parseChallenges(header));
  } catch (cause) {
    const message = `the server's challenge cannot be paid: ${(cause as Error).message}`;
    throw new PayError('challenge_unusable', message, { hint: 'tell the owner of the server', cause });
  }
}

/** Returns the first offer that can be read, with the later ones that have the same terms. */
function firstUsable(all: readonly Challenge[]): Offer | undefined {
  const offers: Offer[] = [];
  const errors: Error[] = [];
  let challenges = all;
  for (let count = 0; count < MAX_WAYS; count++) {
    const first = firstPayable(challenges);
    if (first === undefined) break;
    try {
      const offer = readOffer(challenges);
      if (offer && !offers.some(({ paymentHash }) => paymentHash === offer.paymentHash)) offers.push(offer);
    } catch (error) {
      errors.push(error as Error);
    }
    challenges = challenges.filter((challenge) => challenge !== first);
  }
  const [offer, ...others] = offers;
  if (offer !== undefined) return { otherwise: others.filter((other) => termsOf(other) === termsOf(offer)), ...offer };
  const causes = [...new Set(errors.map(({ message }) => message))];
  if (causes.length > 1) throw new Error(everyWayFailed(causes.map((cause) => ['a challenge', cause])));
  if (errors[0] !== undefined) throw errors[0];
  return undefined;
}

const termsOf = ({ amountMsat, keys, price }: Offer): string =>
  [amountMsat, keepsCredit(keys), price?.rateMsat, price?.per].join();

/** Returns the challenge whose invoice `readOffer` reads. */
function firstPayable(challenges: readonly Challenge[]): Challenge | undefined {
  const schemeOf = (challenge: Challenge): string | undefined => l402ChallengeOf([challenge])?.scheme;
  const isCharge = (challenge: Challenge): boolean =>
    paymentChallengesOf([challenge]).some(({ method, intent }) => method === 'lightning' && intent === 'charge');
  const scheme = l402ChallengeOf(challenges)?.scheme;
  return challenges.find(scheme === undefined ? isCharge : (challenge) => schemeOf(challenge) === scheme);
}

function readOffer(challenges: readonly Challenge[]): Offer | undefined {
  const l402 = l402ChallengeOf(challenges);
  const payments = paymentChallengesOf(challenges).filter(({ method }) => method === 'lightning');
  const charge = payments.find(({ intent }) => intent === 'charge');
  const invoice = l402?.invoice ?? (charge && readChargeRequest(charge.request).methodDetails.invoice);
  if (invoice === undefined) return undefined;
  if (/^ln[io]1/i.test(invoice)) throw new Error('expected a BOLT 11 invoice, got a BOLT 12 string');
  const { amountMsat, paymentHash: hash, expiresAtMs } = readInvoiceTerms(invoice);
  const paymentHash = hexOf(hash);
  if (amountMsat === undefined) throw new Error('the invoice names no amount');
  if (expiresAtMs <= Date.now()) throw new Error(`the invoice expired at ${new Date(expiresAtMs).toISOString()}`);
  // Another invoice would be another payment.
  const session = payments.find(
    ({ intent, request }) => intent === 'session' && readSessionRequest(request).depositInvoice === invoice,
  );
  const stated = charge && readChargeRequest(charge.request);
  if (stated?.methodDetails.invoice === invoice) {
    expectSame({ paymentHash, amountMsat }, stated.methodDetails.paymentHash, stated.amount);
  }
  const deposit = session && readSessionRequest(session.request);
  if (deposit !== undefined) expectSame({ paymentHash, amountMsat }, deposit.paymentHash, deposit.depositAmount);
  return {
    keys: {
      l402: l402 && { scheme: l402.scheme, macaroon: l402.macaroon },
      charge: l402 ? undefined : charge,
      session,
    },
    invoice,
    amountMsat,
    paymentHash,
    creditId: (l402 && tokenIdOf(l402.macaroon)) ?? stated?.externalId ?? paymentHash,
    price: session && priceOf(session),
  };
}

/** Throws if a challenge describes another invoice than it has: draft-lightning-charge-00, "Method Details". */
function expectSame(
  { paymentHash, amountMsat }: Pick<Offer, 'paymentHash' | 'amountMsat'>,
  statedHash: string | undefined,
  statedSat: string | undefined,
): void {
  if (statedHash !== undefined && statedHash !== paymentHash) {
    throw new Error(`the challenge names the payment hash ${statedHash}, and its invoice has ${paymentHash}`);
  }
  if (statedSat !== undefined && BigInt(statedSat) !== toSatCeil(amountMsat)) {
    throw new Error(
      `the challenge names ${formatSat(BigInt(statedSat))}, and its invoice is for ${formatMsat(amountMsat)}`,
    );
  }
}

/** Tells whether the server counts what is left of a payment, so that one payment may buy many requests. */
export const keepsCredit = ({ session }: Keys): boolean => session !== undefined;

function priceOf({ request }: PaymentChallenge): Price | undefined {
  const { amount, amountMsat, unitType } = readSessionRequest(request);
  return priceOfUnit(amountMsat === undefined ? toMsat(BigInt(amount)) : BigInt(amountMsat), unitType);
}

/** The units of Runnel's paywall. Of a unit that somebody else made up, a payer cannot say how many a request takes. */
export function priceOfUnit(rateMsat: Msat, unitType: string | undefined): Price | undefined {
  if (unitType === 'request' || unitType === 'maximum') return { rateMsat, per: 'request', entryMsat: rateMsat };
  if (unitType === 'second') return { rateMsat, per: unitType, entryMsat: rateMsat };
  return unitType === 'byte' ? { rateMsat, per: unitType, entryMsat: rateMsat * ENTRY_BYTES } : undefined;
}

/** Returns the price of an answer that costs more while it flows, if its receipt says that. Older paywalls' do not. */
export function priceOfReceipt(receipt: Receipt | undefined): Price | undefined {
  const price = receipt?.rateMsat === undefined ? undefined : priceOfUnit(BigInt(receipt.rateMsat), receipt.unitType);
  return price?.per === 'request' ? undefined : price;
}

/** Payments for macaroons with the same token id go to the same credit. Other servers may have other identifiers. */
function tokenIdOf(macaroon: string): string | undefined {
  try {
    return hexOf(decodeIdentifier(decodeMacaroon(fromBase64(macaroon)).identifier).tokenId);
  } catch {
    return undefined;
  }
}
