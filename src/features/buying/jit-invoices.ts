import type { Purchase } from '../../../machines/liquidity/purchase.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { LspsRefusal } from '../../../protocols/lsps/errors.ts';
import type { LspsResult } from '../../../protocols/lsps/methods.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import {
  DEFAULT_EXPIRY_SECONDS,
  type InvoiceRequest,
  type JitHint,
} from '../../lightning/payments/receiving/invoice-maker.ts';
import type { InvoiceRecord } from '../../lightning/payments/records.ts';
import { reasonOf, unavailable } from './errors.ts';
import { endOf, priceOf, type Menus, type Offer } from './menus.ts';
import type { BuyerParts } from './parts.ts';
import type { Providers } from './providers.ts';
import type { Purchases } from './purchases.ts';

/**
 * Any visitor of a shop can cause invoices, and this many can buy a channel. A further one takes that from the oldest
 * temporary one. To refuse the new one instead would let a visitor close the shop.
 */
const MAX_OFFERED = 2_000;
/** That one is looked for among so many. */
const MAX_LOOKS = 20;
const MAX_TRIES = 3;

export interface Reserved {
  readonly hint: JitHint;
  /** Notes the purchase, within the turn that writes the invoice with the hint. */
  readonly add: (invoice: InvoiceRecord) => void;
}

/** Lets the payment of an invoice buy the channel that it needs (bLIP 52). */
export class JitInvoices {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #providers: Providers;
  readonly #menus: Menus;
  readonly #reservations: Reservations;

  constructor(parts: BuyerParts, purchases: Purchases, providers: Providers, menus: Menus) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#providers = providers;
    this.#menus = menus;
    this.#reservations = new Reservations(parts);
  }

  /** Rejects with `BuyingError` if no channel can be bought for the invoice. */
  async reserve(request: InvoiceRequest): Promise<Reserved> {
    const { amountMsat, blind, expirySeconds = DEFAULT_EXPIRY_SECONDS } = request;
    if (request.routeHints !== undefined) throw unavailable("the LSP's route hint would replace those that you gave");
    if (request.isAmp === true) throw unavailable('an LSP cannot tell which HTLCs belong to one AMP payment');
    if (blind === true) throw unavailable('a blinded path cannot lead over a channel that does not exist yet');
    const offers = await this.#menus.choose(amountMsat);
    if (this.#offered().length >= MAX_OFFERED && this.#oldestTemporary() === undefined)
      throw unavailable('too many other open invoices are waiting to buy a channel');
    const endMs = this.#parts.clock.now() + expirySeconds * 1_000;
    let refusal = '';
    for (const offer of offers.slice(0, MAX_TRIES)) {
      try {
        return this.#reserved(await this.#reservations.get(offer, amountMsat, endMs), amountMsat);
      } catch (error) {
        refusal = `${this.#providers.name(offer.provider)}: ${reasonOf(error)}`;
        // A refusal may concern this amount alone.
        if (!(error instanceof LspsRefusal)) await this.#menus.leaveOut(offer.provider, refusal);
      }
    }
    this.#menus.askAgainSoon();
    throw unavailable(refusal);
  }

  /** Tells whether an invoice leads over a channel that its payment buys. */
  buys(paymentHash: Uint8Array): boolean {
    return this.#purchaseOf(paymentHash) !== undefined;
  }

  /** Says why the payment of such an invoice could not buy its channel now. */
  problemOf(paymentHash: Uint8Array, amountMsat: Msat | undefined): string | undefined {
    const purchase = this.#purchaseOf(paymentHash);
    if (purchase?.state !== 'offered') return undefined;
    const { provider, priceMsat, expiresMs } = purchase;
    return (
      this.#providerProblem(provider, expiresMs) ??
      this.#menus.amountProblem(amountMsat) ??
      this.#menus.priceProblem(provider, priceMsat, amountMsat)
    );
  }

  /** Must be called within the turn that gives an invoice other route hints. */
  forget(paymentHash: Uint8Array): void {
    const purchase = this.#purchaseOf(paymentHash);
    if (purchase !== undefined) this.#purchases.send(purchase, { type: 'lapsed' });
  }

  #purchaseOf(paymentHash: Uint8Array): Purchase | undefined {
    const purchase = this.#purchases.get(hexOf(paymentHash));
    return purchase?.kind === 'jit' ? purchase : undefined;
  }

  #providerProblem(provider: NodeId, expiresMs: number): string | undefined {
    const { peers, clock } = this.#parts;
    const name = this.#providers.name(provider);
    if (clock.now() >= expiresMs) return `the offer of ${name} has expired`;
    if (this.#providers.cheated(provider) !== undefined) return `${name} has broken an earlier agreement`;
    return peers.isUp(provider) ? undefined : `${name} is not connected`;
  }

  #reserved(reservation: Reservation, amountMsat: Msat | undefined): Reserved {
    const { provider, entry, isForAnyAmount } = reservation;
    const hop = {
      nodeId: bytesOf(provider),
      shortChannelId: reservation.jit_channel_scid,
      feeBaseMsat: 0,
      feeProportionalMillionths: 0,
      cltvExpiryDelta: reservation.lsp_cltv_expiry_delta,
    };
    const add = ({ paymentHash, expiresAtMs = 0 }: InvoiceRecord): void => {
      const oldest = this.#offered().length >= MAX_OFFERED ? this.#oldestTemporary() : undefined;
      if (oldest !== undefined) this.forget(oldest.paymentHash);
      this.#purchases.add({
        kind: 'jit',
        paymentHash,
        provider,
        priceMsat: priceOf(reservation, amountMsat),
        feePpm: amountMsat === undefined ? entry.proportional : undefined,
        isAutomatic: true,
        leaseBlocks: entry.min_lifetime,
        trustsProvider: reservation.client_trusts_lsp === true,
        expiresMs: Math.min(expiresAtMs, endOf(reservation)),
      });
    };
    return { hint: { hop, isOnePart: isForAnyAmount, expiresAtMs: endOf(reservation) }, add };
  }

  #offered(): Purchase[] {
    return this.#purchases.all().filter(({ state }) => state === 'offered');
  }

  /** The page of such an invoice gets it written anew, if anybody still looks at it. */
  #oldestTemporary(): Purchase | undefined {
    return this.#offered()
      .slice(0, MAX_LOOKS)
      .find(({ paymentHash }) => this.#parts.payments.isTemporary(paymentHash));
  }
}

/**
 * Reservations for one amount are made at this rate. Beyond it, invoices share the one for any amount, which is renewed
 * once a minute at most. So the node holds fewer than the 500 that a Runnel provider keeps for three hours.
 */
const RATE = { burst: 50, perSecond: 1 / 60 };
/** A provider may forget its reservations, so one serves new invoices for this long at most. */
const SHARED_MS = 600_000;
const FRESH_MS = 60_000;
const BUY_MS = 3_000;
/** Payers refuse routes with long delays, so a larger `lsp_cltv_expiry_delta` makes an invoice useless. */
const MAX_CLTV_DELTA = 1_008;

export interface Reservation extends Offer, LspsResult<'lsps2.buy'> {
  /** The provider does not know the amount, and so cannot wait for further parts. */
  readonly isForAnyAmount: boolean;
}

interface Kept {
  readonly offer: Offer;
  readonly madeMs: number;
  readonly answer: Promise<Reservation>;
}

/**
 * Asks providers for the short channel ids to which payments buy a channel (bLIP 52, "2. Request JIT Channel"). A
 * provider tells payments apart by their hashes, so invoices share an id, and no visitor can use up the provider's places.
 */
class Reservations {
  readonly #parts: BuyerParts;
  readonly #rate: RateLimiter;
  readonly #kept = new BoundedMap<string, Kept>(256);

  constructor(parts: BuyerParts) {
    this.#parts = parts;
    this.#rate = new RateLimiter(parts.clock, RATE, 1);
  }

  /** Returns a reservation on terms as good as the offer's, for an invoice that would like to last until `endMs`. */
  get(offer: Offer, amountMsat: Msat | undefined, endMs: number): Promise<Reservation> {
    const { channels, clock, peers } = this.#parts;
    const { provider } = offer;
    // Other providers open one channel for an id, so none is used again once a channel has come.
    const keyOf = (sizeMsat?: Msat): string => `${provider} ${channels.ofPeer(provider).at(-1)?.index} ${sizeMsat}`;
    const kept = (sizeMsat?: Msat): Promise<Reservation> | undefined => {
      const found = this.#kept.get(keyOf(sizeMsat));
      if (found === undefined) return undefined;
      const ageMs = clock.now() - found.madeMs;
      if (found.offer === offer) return peers.isUp(provider) || ageMs < 2 * BUY_MS ? found.answer : undefined;
      const lasts = ageMs < FRESH_MS || (ageMs < SHARED_MS && endOf(found.offer) >= endMs);
      return lasts && peers.isUp(provider) && isAsGood(found.offer, offer, amountMsat) ? found.answer : undefined;
    };
    const made = (sizeMsat?: Msat): Promise<Reservation> => {
      const [key, answer] = [keyOf(sizeMsat), this.#buy(offer, sizeMsat)];
      this.#kept.set(key, { offer, madeMs: clock.now(), answer });
      answer.catch(() => this.#kept.delete(key));
      return answer;
    };
    const exact =
      amountMsat === undefined ? undefined : (kept(amountMsat) ?? (this.#rate.take('') && made(amountMsat)));
    return exact || (kept() ?? made());
  }

  async #buy(offer: Offer, sizeMsat: Msat | undefined): Promise<Reservation> {
    const { lsps, peers, clock, settings } = this.#parts;
    const { provider, entry } = offer;
    if (!peers.isUp(provider))
      await answerWithin(clock, BUY_MS, peers.connect(provider, settings.addresses.get(provider)));
    const request = { opening_fee_params: entry, payment_size_msat: sizeMsat };
    const bought = await lsps.call(provider, 'lsps2.buy', request, BUY_MS);
    if (bought.lsp_cltv_expiry_delta > MAX_CLTV_DELTA)
      throw unavailable(`it requires a CLTV expiry delta of ${bought.lsp_cltv_expiry_delta} blocks`);
    return { ...bought, ...offer, isForAnyAmount: sizeMsat === undefined };
  }
}

const isAsGood = (old: Offer, present: Offer, amountMsat: Msat | undefined): boolean =>
  priceOf(old, amountMsat) <= priceOf(present, amountMsat) &&
  old.entry.min_payment_size_msat <= present.entry.min_payment_size_msat &&
  old.entry.max_payment_size_msat >= (amountMsat ?? 0n);
