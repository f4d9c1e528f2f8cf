/** The challenges of a 402: each is another way to pay. */
import { randomBytes } from 'node:crypto';
import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { acceptedOffers } from '../../../../protocols/http402/accept-payment.ts';
import { toBase64 } from '../../../../protocols/http402/base64.ts';
import { encodeIdentifier, formatL402Challenge } from '../../../../protocols/http402/l402.ts';
import { encodeMacaroon, mintMacaroon } from '../../../../protocols/http402/macaroon.ts';
import {
  challengeId,
  encodeJson,
  formatPaymentChallenge,
  type PaymentChallenge,
} from '../../../../protocols/http402/payment-scheme.ts';
import { STREAM_METHOD, type StreamRequest } from '../../../../protocols/http402/stream-method.ts';
import { maxOf, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { sizeOf } from '../http/header-room.ts';
import type { Tariff } from '../prices.ts';
import type { StreamOffer } from '../streams/node-terms.ts';
import { makePayeeSalt } from '../streams/payee-salts.ts';

/** What is sold, and by whom. */
export interface Sale {
  readonly rootKey: Uint8Array;
  readonly name: string;
  readonly tariff: Tariff;
  /** Undefined if the shop takes no stream channels. */
  readonly stream: StreamOffer | undefined;
}

/** A payment by Lightning that buys credit. */
export interface Payment {
  readonly invoice: string;
  readonly paymentHash: string;
  /** Unix time in seconds. */
  readonly expiresAt: number;
  readonly creditId: string;
  readonly amountMsat: Msat;
}

/**
 * The challenges of a 402 are to fit into this many bytes of its headers. nginx answers 502 to more than 4,096 bytes of
 * headers (`proxy_buffer_size`). The paywall's other headers take up to 370 of the rest, which leaves 650 to the app.
 */
const MAX_CHALLENGE_BYTES = 3_072;
/** A description may lengthen the challenges that cannot be left out to this size. nginx's cache needs the difference. */
const DESCRIBED_BYTES = 2_700;

export interface Challenges {
  readonly headers: string[];
  /** If this is above 0, the invoice has so many characters too many for the challenges that Runnel's payers need. */
  readonly excess: number;
}

/**
 * Writes the challenges: one for a stream channel, and the others all for the same invoice and credit. L402 comes first,
 * since a client of that scheme (`l402` 0.5.1 from npm) pays and then fails if it finds another one before it. Who sends
 * `Accept-Payment` knows the `Payment` scheme, and may know only that one (`fetchWithMpp` of `@getalby/lightning-tools`),
 * so it finds that one first.
 *
 * Three challenges repeat the invoice, so not all may fit. Then only the invoice has the description. If that is not
 * enough, a client that named its ways loses those that it likes least, and any other client loses the intent `charge`.
 */
export function writeChallenges(sale: Sale, payment: Payment, acceptPayment: string | undefined): Challenges {
  const { l402, offersWith } = waysOf(sale, payment);
  const acceptedOf = (offers: readonly PaymentChallenge[]): readonly PaymentChallenge[] =>
    acceptPayment === undefined ? [] : acceptedOffers(acceptPayment, offers);
  const all = (offers: readonly PaymentChallenge[]): string[] => {
    const accepted = acceptedOf(offers).map(formatPaymentChallenge);
    return accepted.length > 0 ? [...accepted, l402] : [l402, ...offers.map(formatPaymentChallenge)];
  };
  const bare = offersWith(undefined);
  // Runnel's payers name no ways to pay. Beside L402 they need the session of credit, and that of a stream channel.
  const needed = [l402, ...bare.filter(({ intent }) => intent === 'session').map(formatPaymentChallenge)];
  const headers = [all(offersWith(sale.tariff.description)), all(bare)].find(fits);
  return {
    headers: headers ?? (acceptedOf(bare).length > 0 ? firstThatFit(all(bare)) : needed),
    // L402 has the invoice as it is, and the session has it in base64.
    excess: (bytesOfAll(needed) - DESCRIBED_BYTES) / (1 + 4 / 3),
  };
}

const bytesOfAll = (challenges: readonly string[]): number => sizeOf({ 'www-authenticate': challenges });

const fits = (challenges: readonly string[]): boolean => bytesOfAll(challenges) <= MAX_CHALLENGE_BYTES;

const firstThatFit = (challenges: readonly string[]): string[] =>
  challenges.filter((_, index) => index === 0 || fits(challenges.slice(0, index + 1)));

interface Ways {
  readonly l402: string;
  readonly offersWith: (description: string | undefined) => PaymentChallenge[];
}

function waysOf({ rootKey, name, tariff, stream }: Sale, payment: Payment): Ways {
  const { invoice, paymentHash, creditId, amountMsat, expiresAt } = payment;
  const macaroon = mintMacaroon(rootKey, {
    location: '',
    identifier: encodeIdentifier({ paymentHash: bytesOf(paymentHash), tokenId: bytesOf(creditId) }),
    caveats: [`amount_msat=${amountMsat}`],
  });
  const amount = String(toSatCeil(amountMsat));
  const unit = {
    amount: String(maxOf(toSatCeil(tariff.rateMsat), 1n)),
    amountMsat: String(tariff.rateMsat),
    unitType: tariff.unit,
  };
  // The payment that begins a credit gives it its id.
  const credit = { externalId: creditId === paymentHash ? undefined : creditId };
  const offer = (method: string, intent: 'charge' | 'session', request: object): PaymentChallenge => {
    // The request has all that the paywall needs to know later.
    const expires = new Date(expiresAt * 1000).toISOString();
    const challenge = { realm: name, method, intent, request: encodeJson(request), expires };
    return { id: challengeId(rootKey, challenge), ...challenge };
  };
  const streamTerms = stream && streamTermsOf(rootKey, stream);
  return {
    l402: formatL402Challenge({ macaroon: toBase64(encodeMacaroon(macaroon)), invoice }),
    offersWith(description) {
      const common = { currency: 'sat', description };
      const deposit = { depositInvoice: invoice, depositAmount: amount, paymentHash };
      return [
        ...(streamTerms === undefined ? [] : [offer(STREAM_METHOD, 'session', { ...common, ...unit, ...streamTerms })]),
        offer('lightning', 'charge', { ...common, ...credit, amount, methodDetails: { invoice, paymentHash } }),
        offer('lightning', 'session', { ...common, ...unit, ...credit, ...deposit }),
      ];
    },
  };
}

type StreamTerms = Omit<StreamRequest, 'amount' | 'amountMsat' | 'currency' | 'unitType' | 'description'>;

/** Says how a client opens a stream channel. Each challenge has a key of its own, and the node need not know of it. */
function streamTermsOf(rootKey: Uint8Array, offer: StreamOffer): StreamTerms {
  const { network, payeePoint, minCapacitySat, leastBlocks, mostBlocks, confirmations } = offer;
  const salt = makePayeeSalt(rootKey, randomBytes);
  return {
    network,
    payeeKey: hexOf(derivePublicKey(bytesOf(payeePoint), salt)),
    payeeSalt: hexOf(salt),
    minCapacitySat: String(minCapacitySat),
    leastBlocks,
    mostBlocks,
    confirmations,
  };
}
