/** Turns what a caller wants to pay into invoices, one for each way that the request offers. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { writeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer, type Offer } from '../../../../protocols/offer/offer.ts';
import { toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { formatPrice, invoicedMsat } from '../../../common/currencies.ts';
import { priceOf } from '../../../common/input/link-terms.ts';
import { isInvoice, kindOf, wayName, waysIn, type LinkWays } from '../../../common/input/payment-code.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import type { FetchTerms } from '../../../lightning/offers/offer-hub.ts';
import { fiatPriceOf } from '../../../lightning/offers/offer-price.ts';
import { noAddresses, type Resolved } from '../../../lightning/payments/addresses/addresses.ts';
import { ON_CHAIN, Ways } from '../../../lightning/payments/addresses/ways.ts';
import { paymentHashOf } from '../../../lightning/payments/sending/payable.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../../../lightning/payments/sending/payment-request.ts';
import { RateError } from '../../../lightning/rates/rate.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';

interface Terms extends FetchTerms {
  /** Whether the caller sees the invoice's amount before anything is paid. */
  readonly isShown?: boolean;
}

/** The invoice of one way, with the terms on which to pay it. */
export interface Candidate {
  readonly invoice: string;
  readonly amountMsat: Msat | undefined;
  readonly timeoutSeconds: number;
  /** Whether the invoice was fetched for this call. */
  readonly isNew: boolean;
}

/** One call's search through the ways of a payment request. */
export class WaySearch {
  readonly ways: Ways;
  readonly #node: ApiNode;
  readonly #request: string;
  readonly #terms: Terms;
  readonly #link: LinkWays | undefined;
  /** Every way must cost this much: the caller's amount, or else the price of the first way. */
  readonly #amountMsat: Msat | undefined;
  /** The number of the URI's ways that this call has begun. */
  #reached = 0;

  /** `request` has been cleaned by `requestIn`. */
  constructor(node: ApiNode, request: string, terms: Terms) {
    const { clock } = node.options;
    const deadlineMs = clock.now() + (terms.timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS) * 1_000;
    this.ways = new Ways(
      () => (deadlineMs - clock.now()) / 1_000,
      () => terms.hangup?.hasHappened === true,
    );
    this.#node = node;
    this.#request = request;
    this.#terms = terms;
    this.#link = waysIn(request);
    const [first] = this.#link?.codes ?? [];
    const price = first === undefined ? undefined : priceOf(first);
    const items = kindOf(first ?? '') === 'offer' ? BigInt(terms.quantity ?? 1) : 1n;
    this.#amountMsat = terms.amountMsat ?? (typeof price === 'bigint' ? price * items : undefined);
  }

  /** Returns those of a URI's first `count` ways that are invoices. One for another amount is no way of this request. */
  ownInvoices(count = Infinity): string[] {
    return (this.#link?.codes ?? [])
      .slice(0, count)
      .filter(isInvoice)
      .filter((invoice, index) => {
        if (index > 0 && (priceOf(invoice) ?? this.#amountMsat) !== this.#amountMsat) return false;
        try {
          return paymentHashOf(invoice).length > 0;
        } catch (error) {
          if (error instanceof RunnelError) return false;
          throw error;
        }
      });
  }

  /** Calls `use` with the invoice of each way, until it returns. `use` must not throw while its payment may succeed. */
  async run<Result>(use: (candidate: Candidate) => Promise<Result>): Promise<Result> {
    const { ways } = this;
    for (let found = await this.#first(); ; found = await ways.next()) {
      try {
        const candidate = await this.#candidateOf(found);
        // Only ways that were tried are linked. Otherwise a payee could list somebody else's invoice, to mark it as paid.
        if (!ways.isFirst) this.#node.payments.alternatives.add(this.ownInvoices(this.#reached), candidate.invoice);
        return await use(candidate);
      } catch (error) {
        // The caller's amount contradicts the URI's invoice. Another way would pay what may be a typing error.
        const isContradicted = error instanceof RunnelError && error.code === 'amount_not_asked';
        if (isContradicted && ways.isFirst && this.#link !== undefined) throw error;
        ways.failed(error);
      }
    }
  }

  #first(): Promise<Resolved> {
    const { ways } = this;
    if (kindOf(this.#request) === 'address') return this.#resolve(this.#request, undefined, ways);
    const { codes = [this.#request], address } = this.#link ?? {};
    for (const [index, code] of codes.entries()) {
      const name = wayName(code);
      if (index > 0 && this.#amountMsat === undefined) ways.skip(name, 'it is tried only if you specify the amount');
      else ways.add({ name, find: (seconds) => this.#find(code, index, seconds) });
    }
    if (address !== undefined) ways.skip('the bitcoin address', ON_CHAIN);
    return ways.next();
  }

  get #currentTerms(): Terms {
    return this.ways.isFirst ? this.#terms : { ...this.#terms, amountMsat: this.#amountMsat };
  }

  async #find(code: string, index: number, seconds: number | undefined): Promise<Resolved> {
    this.#reached = index + 1;
    if (kindOf(code) === 'lnurl') return this.#resolve(code, seconds);
    return kindOf(code) === 'offer' ? { offer: code } : { invoice: code, isPublished: true };
  }

  async #resolve(code: string, lookUpSeconds: number | undefined, ways?: Ways): Promise<Resolved> {
    const { addresses = noAddresses } = this.#node.options;
    if ((this.#terms.quantity ?? 1) !== 1)
      throw new ApiError('invalid', 'invalid_request', 'a quantity does not apply to a Lightning address');
    return addresses.resolve(code, { lookUpSeconds, ...this.#currentTerms }, ways);
  }

  async #candidateOf(found: Resolved): Promise<Candidate> {
    const terms = this.#currentTerms;
    const { amountMsat } = terms;
    const isAddress = kindOf(this.#request) === 'address';
    const isGiven = !isAddress && 'isPublished' in found;
    // An invoice that the caller has given is paid even without the caller, as wallet apps expect.
    if (terms.hangup?.hasHappened === true && !(isGiven && this.ways.isFirst))
      throw new OffersError('request_abandoned', 'the caller has disconnected');
    // The domain can put any price into its record, and nobody would see that before it is paid.
    if (isAddress && amountMsat === undefined) throw amountNeeded('offer' in found ? found.offer : found.invoice);
    if ('offer' in found) {
      const asked = { ...terms, bip353Name: found.bip353Name };
      const invoice = await invoiceOfOffer(this.#node, readOffer(found.offer), asked, this.ways);
      return { invoice, amountMsat, isNew: true, timeoutSeconds: this.ways.seconds };
    }
    const { invoice, successAction, isPublished = false } = found;
    if (isPublished && (terms.quantity !== undefined || terms.payerNote !== undefined)) {
      const message = 'a quantity or a note applies only to an offer, and this is an invoice';
      throw new ApiError('invalid', 'invalid_request', message);
    }
    if (successAction !== undefined) this.#node.payments.successActions.add(paymentHashOf(invoice), successAction);
    return { invoice, amountMsat, isNew: !isGiven, timeoutSeconds: this.ways.seconds };
  }
}

function amountNeeded(code: string): ApiError {
  const priceMsat = priceOf(code);
  const more = kindOf(code) === 'offer' ? ' or more' : '';
  const price = typeof priceMsat === 'bigint' ? `, and this one asks for ${formatMsat(priceMsat)}${more}` : '';
  return new ApiError('invalid', 'amount_missing', `an address needs an amount${price}`);
}

async function invoiceOfOffer({ offers, rates }: ApiNode, offer: Offer, terms: Terms, ways: Ways): Promise<string> {
  const isConverted = offer.offerCurrency !== undefined && terms.amountMsat === undefined;
  const isUnchecked = terms.isShown === true && rates.settings.sources.length === 0;
  const check = isConverted && !isUnchecked ? await conversionCheck(rates, offer, terms) : undefined;
  const invoice = await offers.fetchInvoice(offer, { ...terms, timeoutSeconds: ways.seconds });
  check?.(invoice.invoiceAmountMsat);
  return writeBolt12Invoice(invoice);
}

/**
 * Returns the function that refuses an amount above what an offer's price is worth at this node's own rate. The issuer
 * converts as it likes, and nobody would see that amount before it is paid.
 */
async function conversionCheck(rates: ApiNode['rates'], offer: Offer, { quantity = 1 }: FetchTerms) {
  const price = fiatPriceOf(offer, BigInt(quantity));
  if (price === undefined || rates.settings.sources.length === 0) {
    const hint =
      "`runnel fetchinvoice <offer>` shows the issuer's current price; pay that invoice, or set --amount <sat>";
    throw new ApiError('invalid', 'amount_missing', 'the offer is priced in a currency other than bitcoin', { hint });
  }
  const worthMsat = invoicedMsat(price, (await rates.get(price.currency)).rate);
  const percent = rates.settings.maxSpreadPercent;
  return (askedMsat: Msat): void => {
    if (askedMsat <= toMsat(toSatCeil((worthMsat * BigInt(100 + percent)) / 100n))) return;
    const asked = `the issuer asks ${formatMsat(askedMsat)} for ${formatPrice(price)}`;
    throw new RateError(
      'rate_exceeded',
      `${asked}, over ${percent} % more than the ${formatMsat(worthMsat)} at your rate`,
    );
  };
}
