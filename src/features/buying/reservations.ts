import type { LspsResult } from '../../../protocols/lsps/methods.ts';
import type { Msat } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { unavailable } from './errors.ts';
import { endOf, priceOf, type Offer } from './menus.ts';
import type { BuyerParts } from './parts.ts';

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
export class Reservations {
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
      throw unavailable(`it asks payers for a delay of ${bought.lsp_cltv_expiry_delta} blocks`);
    return { ...bought, ...offer, isForAnyAmount: sizeMsat === undefined };
  }
}

const isAsGood = (old: Offer, present: Offer, amountMsat: Msat | undefined): boolean =>
  priceOf(old, amountMsat) <= priceOf(present, amountMsat) &&
  old.entry.min_payment_size_msat <= present.entry.min_payment_size_msat &&
  old.entry.max_payment_size_msat >= (amountMsat ?? 0n);
