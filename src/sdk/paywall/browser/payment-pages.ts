/** Asks a person for a payment, and adds it to the browser's credit once the node says that it has arrived. */
import { toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/api-error.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import { archivedSaleOf } from '../../../common/archived-sale.ts';
import { formatPrice } from '../../../common/currencies.ts';
import { paidMsatOf, type ReceivedAmounts } from '../../../common/paid-amount.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { invoiceFacts, pageAnswer, STATUS_LIMITS, viewAnswer, type InvoiceState } from '../../checkout/payment-page.ts';
import type { PaymentView } from '../../checkout/payment-view.ts';
import type { Answer } from '../admission/answer.ts';
import { ChallengeRate } from '../admission/challenge-rate.ts';
import type { Challenger } from '../admission/challenges.ts';
import { Descriptions } from '../admission/descriptions.ts';
import type { Seller } from '../admission/seller.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import { atRate, type Tariff } from '../prices.ts';
import type { LedgerStore } from '../store.ts';
import type { Cookies } from './cookies.ts';

/** Each open invoice has a cookie, which every request to the site carries. A further one cancels the oldest. */
const MAX_OPEN_INVOICES = 6;
/** Tabs that open at the same moment may set more cookies than that. A request looks at this many. */
const MAX_LOOKUPS = 2 * MAX_OPEN_INVOICES;

export interface PaymentPagesOptions {
  readonly name: string;
  readonly seller: Seller;
  readonly ledger: LedgerStore;
  readonly challenger: Challenger;
  readonly rate: ChallengeRate;
  readonly clock: Clock;
}

type Invoice = InvoiceState &
  ReceivedAmounts & {
    readonly paymentHash: string;
    readonly price?: { readonly rate: string } | undefined;
  };
/** The browser's open invoices by the names of their cookies, the oldest first. */
type OpenInvoices = Map<string, Invoice>;

/** Returns the signed payment hash for whose status a payment page asks. */
export const statusQuestionOf = (request: PaidRequest): string | undefined =>
  /\bpayment-status=(\w*)/.exec(request.header('prefer') ?? '')?.[1];

export class PaymentPages {
  readonly #options: PaymentPagesOptions;
  readonly #lookups: ChallengeRate;
  readonly #descriptions = new Descriptions();

  constructor(options: PaymentPagesOptions) {
    this.#options = options;
    this.#lookups = new ChallengeRate(options.clock, STATUS_LIMITS);
  }

  /** Answers the page's question whether its invoice is paid. */
  async status(request: PaidRequest, cookies: Cookies, signedHash: string): Promise<Answer> {
    const [paymentHash, { creditId }] = [cookies.verified(signedHash), cookies];
    if (paymentHash === undefined) return { ...viewAnswer({ status: 'expired' }), status: 404 };
    if (creditId === undefined) return viewAnswer({ status: 'noCookies' });
    const invoice = await this.#look(request, paymentHash, creditId);
    if (typeof invoice === 'number') return { ...viewAnswer({ status: 'unavailable' }), status: invoice };
    return viewAnswer(invoiceFacts(await this.#payable(invoice), this.#options.clock.now()));
  }

  /** Adds the browser's paid invoices to its credit, and returns the open ones, or a page that asks to come again. */
  async collect(request: PaidRequest, cookies: Cookies): Promise<OpenInvoices | Answer> {
    const open: OpenInvoices = new Map();
    const { creditId } = cookies;
    if (creditId === undefined) return open;
    const all = [...cookies.invoices()];
    // The cookie of this address is always among them, since a new invoice would overwrite it.
    const own = cookies.nameFor(request);
    for (const [name, paymentHash] of all.filter(([name], index) => index < MAX_LOOKUPS || name === own)) {
      const invoice = await this.#look(request, paymentHash, creditId);
      if (typeof invoice === 'number') return this.#unavailable(request, invoice);
      if (invoice.status === 'open' || invoice.status === 'accepted') open.set(name, invoice);
      else cookies.remove(name);
    }
    return open;
  }

  /** Returns the page with an invoice. A reload gets the same invoice, which the person may be paying just then. */
  async payment(request: PaidRequest, tariff: Tariff, cookies: Cookies, open: OpenInvoices): Promise<Answer> {
    const name = cookies.nameFor(request);
    const known = open.get(name);
    const invoice = await (known ? this.#payable(known) : this.#newInvoice(request, tariff, cookies.creditId));
    if (typeof invoice === 'number') return this.#unavailable(request, invoice);
    const others = [...open].filter(([other]) => other !== name);
    for (const [other, { paymentHash }] of others.slice(0, 1 - MAX_OPEN_INVOICES)) {
      // The node refuses if the invoice has just been paid. Then its cookie must stay.
      const canceling = this.#options.seller.call((client, signal) => client.cancelinvoice({ paymentHash }, signal));
      if (await canceling.catch(() => false)) cookies.remove(other);
    }
    cookies.keepCredit();
    cookies.keepInvoice(name, invoice.paymentHash);
    const view: PaymentView = {
      shop: this.#shop,
      description: tariff.description,
      ...termsOf(atRate(tariff, invoice.price?.rate), invoice.amountMsat ?? 0n),
      ...invoiceFacts(invoice, this.#options.clock.now()),
    };
    // With `price-only`, no handler gets the page's questions, even if the route has become free.
    const prefer = `price-only, payment-status=${cookies.signed(invoice.paymentHash)}`;
    return pageAnswer(402, { view, paidRoute: { method: request.method, prefer } }, { 'set-cookie': cookies.changes });
  }

  /** Returns the page that asks before credit is spent. */
  confirmation(tariff: Tariff, freeMsat: Msat): Answer {
    const note = `This costs ${costText(tariff)}. Your credit here is ${formatMsat(freeMsat)}.`;
    const view: PaymentView = { status: 'confirm', shop: this.#shop, description: tariff.description, note };
    return pageAnswer(402, { view, paidRoute: { method: 'GET' } });
  }

  /** The default names mean nothing to a buyer. */
  get #shop(): string | undefined {
    return ['paywall', 'proxy'].includes(this.#options.name) ? undefined : this.#options.name;
  }

  #unavailable({ method }: PaidRequest, status: number): Answer {
    const view: PaymentView = { status: 'unavailable', shop: this.#shop };
    return pageAnswer(status, { view, paidRoute: { method } }, { 'retry-after': '60' });
  }

  /** Has the node write an open invoice anew if it cannot be paid as it is. Only `#look` finds that it is paid. */
  async #payable(invoice: Invoice): Promise<Invoice> {
    const renewed = invoice.status === 'open' ? await this.#options.seller.renew(invoice.paymentHash) : undefined;
    return renewed?.status === 'open' ? renewed : invoice;
  }

  /** Returns an HTTP status if there is no invoice now. */
  async #newInvoice(request: PaidRequest, tariff: Tariff, creditId: string | undefined): Promise<Invoice | number> {
    const { challenger, seller, ledger, name } = this.#options;
    const account = creditId === undefined ? undefined : await ledger.find(creditId);
    const due = await challenger.due(request, tariff, account, account?.id);
    if ('status' in due) return due.status;
    const { convertedAt } = due;
    const amountMsat = shortfallOf(due.tariff, due.amountMsat, account?.freeMsat) ?? due.amountMsat;
    const made = await seller.invoice(amountMsat, this.#descriptions.cut(tariff.description ?? name), convertedAt);
    return made === undefined ? 503 : { status: 'open', amountMsat, price: convertedAt, ...made };
  }

  /** Asks the node how an invoice stands, and adds a payment to the credit. Returns an HTTP status if it cannot. */
  async #look({ address }: PaidRequest, paymentHash: string, creditId: string): Promise<Invoice | number> {
    const { ledger, seller, rate } = this.#options;
    if ((await ledger.ownerOf(paymentHash)) !== undefined) return { status: 'paid', paymentHash };
    if (!this.#lookups.admits(address, undefined)) return 429;
    const invoice = await seller.ask<Invoice | undefined>('could not look up an invoice', async (client, signal) => {
      try {
        return (await client.invoices({ paymentHash }, signal)).invoices[0];
      } catch (error) {
        const sale = archivedSaleOf(error);
        if (sale !== undefined) return { status: 'paid', paymentHash, receivedMsat: sale.paidMsat };
        // The node deletes an unpaid invoice some time after its expiry.
        if (error instanceof ApiError && error.code === 'invoice_unknown') return { status: 'expired', paymentHash };
        throw error;
      }
    });
    if (invoice?.status === 'paid') {
      const amountMsat = paidMsatOf(invoice) ?? 0n;
      await ledger.topUp({ creditId, paymentHash, amountMsat }, () => rate.paid(address, creditId));
    }
    return invoice ?? 503;
  }
}

/** A person who paid for one page and comes back at a lower rate owes the difference, and not the price again. */
function shortfallOf({ price, rateMsat }: Tariff, dueMsat: Msat, freeMsat = 0n): Msat | undefined {
  if (price === undefined || toSatCeil(dueMsat) > toSatCeil(rateMsat)) return undefined;
  // A smaller credit is change from rounding, on which several tabs would count at once.
  return freeMsat < rateMsat && 2n * freeMsat > rateMsat ? toMsat(toSatCeil(rateMsat - freeMsat)) : undefined;
}

/** The page shows a price in another currency as its amount only if the invoice is for just that price. */
function termsOf(tariff: Tariff, amountMsat: Msat): Pick<PaymentView, 'price' | 'note'> {
  const { unit, price, rateMsat } = tariff;
  const isExact = price === undefined ? rateMsat === amountMsat : toSatCeil(rateMsat) === toSatCeil(amountMsat);
  if (unit === 'request' && isExact) return { price };
  const cost = price === undefined ? costText(tariff) : `${formatSat(toSatCeil(rateMsat))} (${costText(tariff)})`;
  return { note: `You buy credit, which stays in this browser. This page costs ${cost}.` };
}

function costText({ unit, price, rateMsat }: Tariff): string {
  const amount = price ? formatPrice(price) : formatMsat(rateMsat);
  return { request: amount, maximum: `up to ${amount}`, second: `${amount} a second`, byte: `${amount} a byte` }[unit];
}
