import type { Receipt } from '../../../protocols/http402/payment-scheme.ts';
import { maxOf, toMsat, toSatCeil, type Msat } from '../../../protocols/units.ts';
import type { Account } from './account.ts';
import { authorizationOf, receiptOf, showPayment } from './credentials.ts';
import type { Costs, Flow } from './flow.ts';
import { keepsCredit, offerOf, priceOfReceipt, type Offer } from './offer.ts';
import { PaidStream } from './paid-stream.ts';
import { afterRedirect, withPayment, type PaidResponse } from './payment.ts';
import {
  affordable,
  askPrice,
  checkOffer,
  checkPreflight,
  chooseOffer,
  largestInvoice,
  preferCredit,
} from './quote.ts';
import { hidesRedirect, isOfOrigin } from './redirects.ts';
import { IS_PAGE, plain, routeOf, type RepeatableRequest } from './request.ts';
import { sendPaid } from './sending.ts';
import { Share } from './share.ts';
import type { Terms } from './terms.ts';

/** An older paywall charges the first second of an answer when that is over. */
const SECOND_MS = 1_000;

/** Pays for a request in another way, or resolves with undefined. It gets the server's 402. */
export type PayOtherwise = (response: Response) => Promise<PaidResponse | undefined>;

/** Sends requests, and pays for those that cost something by credit. Each request causes one payment at most. */
export class CreditFetch {
  readonly #terms: Terms;
  readonly #accountOf: (origin: string) => Account;

  constructor(terms: Terms, accountOf: (origin: string) => Account) {
    this.#terms = terms;
    this.#accountOf = accountOf;
  }

  /** `first` is the 402 that the request has got already. `payOtherwise` may keep it from a payment. */
  async fetch(
    request: RepeatableRequest,
    first: Response | undefined,
    payOtherwise: PayOtherwise,
  ): Promise<PaidResponse> {
    const terms = this.#terms;
    let unpaid = first;
    const account = this.#accountOf(request.url.origin);
    let share =
      first !== undefined || request.headers.has('authorization')
        ? undefined
        : await account.tryCredit(routeOf(request), request.signal, terms);
    const endAsking = share === undefined ? account.asking.begin() : () => undefined;
    try {
      for (;;) {
        const sentAtMs = Date.now();
        const response = unpaid ?? (await this.#send(request, share));
        if (unpaid === undefined && hidesRedirect(request, response)) {
          if (share === undefined) return withPayment(response, undefined);
          return await this.#redirected(request, response, share, sentAtMs);
        }
        unpaid = undefined;
        if (response.status === 429 && share === undefined) {
          endAsking();
          share = await account.joinOthers(routeOf(request), request.signal, terms);
          if (share !== undefined) {
            void response.body?.cancel();
            continue;
          }
        }
        const offer = response.status === 402 ? offerOf(response) : undefined;
        if (offer === undefined) {
          if (share === undefined) return withPayment(response, undefined);
          return await this.#served(request, response, share, sentAtMs);
        }
        share?.release();
        if (share !== undefined) account.books.refused(share, routeOf(request), offer, response);
        const other = share?.paid === undefined ? await payOtherwise(response) : undefined;
        if (other !== undefined) return other;
        void response.body?.cancel();
        checkOffer(request, offer, terms);
        const hasPreferred = terms.creditMsat !== undefined && (share !== undefined || !IS_PAGE);
        const hasShown = share !== undefined;
        const choose = async (): Promise<Offer> => {
          if (!hasShown)
            await checkPreflight(request, response, this.#headersFor(request, keepsCredit(offer.keys)), terms);
          // Without a credential, a request gets no further than the first address.
          if (!hasPreferred && request.through === undefined) return chooseOffer(request, offer, terms);
          return affordable(request, offer, largestInvoice(terms, offer));
        };
        share = await account.afford(offer, { request, choose });
        endAsking();
      }
    } finally {
      endAsking();
      share?.release();
    }
  }

  /** Returns the headers that go with a credential. Servers that keep no credit may not allow them to a page. */
  #headersFor({ key }: RepeatableRequest, isCounted: boolean): Record<string, string> {
    return isCounted ? { 'idempotency-key': key, ...this.#preference } : {};
  }

  get #preference(): Record<string, string> | undefined {
    const { creditMsat } = this.#terms;
    return creditMsat === undefined ? undefined : { prefer: preferCredit(creditMsat) };
  }

  /** Sends a request, with a credential if it has a share of a credit. */
  async #send(request: RepeatableRequest, share: Share | undefined): Promise<Response> {
    const terms = this.#terms;
    // Servers that ask for no money may not allow the header to a page.
    if (share === undefined) return terms.fetch(...plain(request, IS_PAGE ? undefined : this.#preference));
    const { credit, shown, paid } = share;
    const isCounted = credit.kind === 'counted';
    const headers = async (): Promise<Record<string, string>> => {
      if (shown.keys.topUp !== undefined && shown.requests === 0) await showPayment(shown, terms);
      return { authorization: authorizationOf(shown), ...this.#headersFor(request, isCounted) };
    };
    return sendPaid(request, { hasKey: isCounted, headers, paid }, terms);
  }

  /** Counts a request whose redirect `fetch` has followed. The credential has gone along within the same origin only. */
  async #redirected(
    request: RepeatableRequest,
    response: Response,
    share: Share,
    sentAtMs: number,
  ): Promise<PaidResponse> {
    const { books } = this.#accountOf(request.url.origin);
    const receipt = isOfOrigin(response, request.url) ? receiptOf(response) : undefined;
    const before = books.redirected(share, routeOf(request), receipt);
    const isFree = before.msat === 0n && before.paidMsat === 0n;
    if (receipt === undefined) return withPayment(response, isFree ? undefined : before);
    const last = { ...request, url: new URL(response.url), through: request.url };
    return afterRedirect(await this.#served(last, response, new Share(share.credit, 0n), sentAtMs), before);
  }

  async #served(request: RepeatableRequest, response: Response, share: Share, sentAtMs: number): Promise<PaidResponse> {
    const terms = this.#terms;
    const route = routeOf(request);
    const account = this.#accountOf(request.url.origin);
    const receipt = receiptOf(response);
    // The price is not known if the credit of another route was shown. What the server has said of this request holds.
    const told = share.offer?.price ?? priceOfReceipt(receipt);
    if (told !== undefined) account.notePrice(route, told);
    else if (receipt !== undefined && account.priceOf(route) === undefined && mayFlow(response, receipt, sentAtMs)) {
      const offer = await askPrice(request, terms);
      if (offer !== undefined) account.notePrice(route, offer.price);
    }
    // Servers that count what is left give a receipt for all that they take.
    if (receipt === undefined && share.credit.kind === 'counted' && share.reservedMsat === 0n) {
      return withPayment(response, undefined);
    }
    const price = account.priceOf(route);
    if (response.status >= 400 || response.body === null || price === undefined || price.per === 'request') {
      return withPayment(response, account.books.served(share, route, receipt, response));
    }
    account.books.begins(share, route);
    const flow = new CreditFlow({ request, share, account, terms });
    return new PaidStream(response, response.body, { request, price, flow, receipt, sentAtMs, limits: terms }).answer();
  }
}

/** Tells whether an answer may cost more while it flows, though its receipt does not say so, as an older paywall's. */
const mayFlow = ({ ok, headers }: Response, { spentMsat }: Receipt, sentAtMs: number): boolean =>
  ok && (spentMsat === '0' || (Date.now() - sentAtMs >= SECOND_MS && !headers.has('content-length')));

export interface CreditFlowOptions {
  readonly request: RepeatableRequest;
  readonly share: Share;
  readonly account: Account;
  readonly terms: Terms;
}

/** Pays for an answer from a credit, and tops the credit up by Lightning payments. */
class CreditFlow implements Flow {
  readonly #options: CreditFlowOptions;
  #toppedUpMsat: Msat = 0n;

  constructor(options: CreditFlowOptions) {
    this.#options = options;
  }

  get paidMsat(): Msat {
    return (this.#options.share.paid?.amountMsat ?? 0n) + this.#toppedUpMsat;
  }

  get leftMsat(): Msat {
    return this.#options.share.credit.leftMsat;
  }

  get restMsat(): Msat {
    return this.leftMsat;
  }

  get paymentHash(): string {
    return this.#options.share.shown.paymentHash;
  }

  spend(amountMsat: Msat): void {
    this.#options.account.books.spend(this.#options.share.credit, amountMsat);
  }

  step({ unitMsat }: Costs): { readonly leastMsat: Msat; readonly amountMsat: Msat } {
    const { share, terms } = this.#options;
    const lastMsat = share.credit.purchases.at(-1)?.amountMsat ?? unitMsat;
    return {
      leastMsat: maxOf(2n * unitMsat, lastMsat / 4n),
      amountMsat: maxOf(terms.creditMsat ?? lastMsat, unitMsat),
    };
  }

  async pay(amountMsat: Msat): Promise<Msat> {
    const { account, request, share, terms } = this.#options;
    const paidMsat = await account.topUp(share, request, async () => {
      const offer = await askPrice(request, terms, amountMsat);
      return offer && affordable(request, offer, toMsat(toSatCeil(amountMsat)));
    });
    this.#toppedUpMsat += paidMsat;
    return paidMsat;
  }

  end(spentMsat: Msat): Promise<Msat> {
    const { account, request, share, terms } = this.#options;
    return account.books.correct(share, request, spentMsat, terms);
  }
}
