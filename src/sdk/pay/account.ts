import { minOf, type Msat } from '../../../protocols/units.ts';
import type { ReceivedAmounts } from '../../common/paid-amount.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { Asking } from './asking.ts';
import { showPayment } from './credentials.ts';
import { CreditBooks } from './credit-books.ts';
import type { Purchase } from './credit.ts';
import { Credits } from './credits.ts';
import type { NodePurchase, PayerNode } from './node.ts';
import type { Offer, Price } from './offer.ts';
import { refundCredit } from './refund.ts';
import { routeOf, type RepeatableRequest } from './request.ts';
import { refusedBy, type Order } from './settle.ts';
import { Share } from './share.ts';
import { readChallenge } from './stored-challenge.ts';
import type { Limits, Terms } from './terms.ts';
import { Till } from './till.ts';
import { until } from './until.ts';
import type { UsageReports } from './usage-reports.ts';

/** What must be known of a request that needs credit. */
export interface Need {
  readonly request: RepeatableRequest;
  /** Returns what is to be paid, for which the server may have to be asked again. Throws what forbids the payment. */
  readonly choose: (offer: Offer) => Promise<Offer>;
}

/** All that is paid to one origin. Credentials go nowhere else. */
export class Account {
  readonly books: CreditBooks;
  readonly asking = new Asking();
  readonly #origin: URL;
  readonly #terms: Terms;
  readonly #reports: UsageReports;
  readonly #credits: Credits;
  readonly #till: Till;
  #restored: Promise<void> | undefined;

  constructor(origin: string, terms: Terms, reports: UsageReports) {
    this.#origin = new URL(origin);
    this.#terms = terms;
    this.#reports = reports;
    this.#credits = new Credits();
    this.#till = new Till({
      host: this.#origin.host,
      terms,
      onLatePayment: (order, preimage) => {
        // Another program may be about to use what it paid for.
        if (order.invoice === undefined) this.#restored = undefined;
        else this.#credits.add(order, preimage);
      },
    });
    this.books = new CreditBooks({
      host: this.#origin.host,
      terms,
      reports,
      credits: this.#credits,
      till: this.#till,
    });
  }

  /** Resolves when no payment is being made, and what is left is known. */
  async idle(): Promise<void> {
    await this.#till.idle();
    await this.books.idle();
  }

  priceOf(route: string): Price | undefined {
    return this.#credits.priceOf(route);
  }

  notePrice(route: string, price: Price | undefined): void {
    this.#credits.notePrice(route, price);
  }

  /**
   * Returns a share of a credit for a request before the server says its price, or undefined if it is better sent without.
   * A credit that nobody uses is shown even if it is too small: the server then lets the next payment top it up.
   */
  async tryCredit(route: string, signal: AbortSignal | undefined, limits: Limits): Promise<Share | undefined> {
    // If the route is known to cost something, what is being bought now is better than another price.
    if (this.#credits.hasPrice(route) && this.#credits.affording(route, this.#credits.entryMsat(route)) === undefined) {
      await until(this.#till.idle(), signal);
    }
    const priceMsat = this.#credits.entryMsat(route);
    if (this.#till.isClosed) return undefined;
    const credit =
      this.#credits.affording(route, priceMsat) ??
      this.#credits.all.findLast(({ kind, reservedMsat }) => kind === 'counted' && reservedMsat === 0n);
    return credit !== undefined && this.#credits.isLimited(route, credit, limits)
      ? new Share(credit, priceMsat)
      : undefined;
  }

  /**
   * Finds credit for a request that the server told no price, since it was asked too often. Resolves with undefined if
   * nothing was bought from it, or not enough.
   */
  async joinOthers(route: string, signal: AbortSignal | undefined, limits: Limits): Promise<Share | undefined> {
    for (;;) {
      await until(this.#till.idle(), signal);
      const credit = this.#till.isClosed ? undefined : this.#credits.affording(route, this.#credits.entryMsat(route));
      if (credit !== undefined && this.#credits.isLimited(route, credit, limits))
        return new Share(credit, this.#credits.entryMsat(route));
      const others = this.asking.next();
      if (others === undefined) return undefined;
      await until(others, signal);
    }
  }

  /**
   * Finds credit for a request that got a 402, or pays for it. Requests that come meanwhile wait for the payment, and
   * use what it bought. Rejects with `PayError`, or with the signal's reason.
   */
  async afford(offer: Offer, need: Need): Promise<Share> {
    const route = routeOf(need.request);
    const { signal } = need.request;
    const priceMsat = offer.price?.entryMsat ?? 0n;
    this.notePrice(route, offer.price);
    for (;;) {
      await until((this.#restored ??= this.#restore()), signal);
      this.#till.expectOpen();
      const credit = this.#credits.affording(route, priceMsat);
      if (credit !== undefined) return new Share(credit, priceMsat, offer);
      const others = this.#till.waitForOthers(signal);
      if (others === undefined) return this.#buy(offer, need);
      await others;
    }
  }

  /**
   * Pays more into a credit while an answer uses it, and resolves with the amount. `ask` returns what the server wants
   * to be paid.
   */
  async topUp(
    { shown, credit }: Share,
    request: RepeatableRequest,
    ask: () => Promise<Offer | undefined>,
  ): Promise<Msat> {
    this.#till.expectOpen();
    const others = this.#till.waitForOthers(undefined);
    // What another payment bought may be enough.
    if (others !== undefined) return others.then(() => 0n);
    return this.#till.pay(async () => {
      const offer = await ask();
      if (offer?.keys.session === undefined) return 0n;
      const topUp = { challenge: offer.keys.session, sessionId: shown.paymentHash };
      const keys = { session: shown.keys.session, topUp };
      const order = { ...offer, creditId: credit.id, keys, url: request.url.href, request };
      const preimage = await this.#till.settle(order);
      this.#credits.add(order, preimage);
      await showPayment({ ...order, preimage, isUnderWay: true }, this.#terms);
      return order.amountMsat;
    }, undefined);
  }

  /** Has the server pay back all credit that it keeps, and resolves with the invoices that it paid. */
  async refund(): Promise<ReceivedAmounts[]> {
    await (this.#restored ??= this.#restore());
    const paid: ReceivedAmounts[] = [];
    for (const credit of this.#credits.all) {
      if (credit.kind !== 'counted') continue;
      paid.push(...(await this.#credits.without(credit, () => refundCredit(credit, this.#origin.host, this.#terms))));
      this.#reports.add(credit.purchases);
    }
    return paid;
  }

  #buy(offer: Offer, { choose, request }: Need): Promise<Share> {
    const { signal } = request;
    return this.#till.pay(
      async () => {
        const chosen = await choose(offer);
        const orders = [chosen, ...(chosen.otherwise ?? [])].map((each) => ({
          ...each,
          url: request.url.href,
          request,
        }));
        const { order, preimage } = await this.#till.settleOne(orders);
        const share = new Share(this.#credits.add(order, preimage), order.price?.entryMsat ?? 0n, order, order);
        // The caller has gone, and what the payment bought is for others.
        if (signal?.aborted === true) share.release();
        return share;
      },
      signal,
      // How much a token is good for shows only when its first request is answered.
      ({ credit, released }) => (credit.kind === 'counted' ? undefined : released),
    );
  }

  /** Finds what earlier programs with the same token left at this origin. */
  async #restore(): Promise<void> {
    try {
      const { purchases, inFlight } = await earlierPurchases(this.#origin, this.#terms.node);
      const known = new Set(
        this.#credits.all.flatMap((credit) => credit.purchases.map(({ paymentHash }) => paymentHash)),
      );
      for (const { creditId, purchase } of purchases) {
        if (!known.has(purchase.paymentHash)) this.#credits.keep(creditId, purchase);
      }
      if (inFlight !== undefined) this.#till.awaitEndOf(inFlight);
    } catch (error) {
      this.#restored = undefined;
      throw refusedBy(error);
    }
  }
}

/** The node is asked for at most this many purchases of a host. */
const MAX_PURCHASES = 100;

/**
 * A new payment that no request has used yet may be that of another program, which is about to use it. After this wait
 * it has, or it has ended.
 */
const USED_WITHIN_MS = 2_000;
const NEW_MS = 60_000;

/** What the programs with this token have paid to one origin. */
export interface EarlierPurchases {
  /** The oldest comes first. */
  readonly purchases: readonly { readonly creditId: string; readonly purchase: Purchase }[];
  /** A payment whose end is not known. */
  readonly inFlight: Order | undefined;
}

/** Asks the node for the credit that programs with the same token left at an origin. */
async function earlierPurchases({ host, origin }: URL, node: PayerNode): Promise<EarlierPurchases> {
  const list = async (): Promise<readonly NodePurchase[]> => {
    const { purchases } = await node.purchases({ host, unspent: true, limit: MAX_PURCHASES });
    return purchases.filter(({ url }) => new URL(url).origin === origin);
  };
  let found = await list();
  if (found.some(isUnused)) {
    await sleep(foregroundClock, USED_WITHIN_MS);
    found = await list();
  }
  const purchases: EarlierPurchases['purchases'][number][] = [];
  let inFlight: Order | undefined;
  // The newest comes first in the answer.
  for (const {
    url,
    challenge = '',
    preimage,
    status,
    paymentHash,
    amountMsat,
    requests,
    leftMsat,
  } of found.toReversed()) {
    const known = readChallenge(challenge);
    if (known === undefined) continue;
    const { creditId, keys, method } = known;
    if (status === 'inFlight') {
      inFlight = { invoice: undefined, paymentHash, amountMsat, creditId, keys, url };
    } else if (preimage !== undefined) {
      const spentMsat = amountMsat - minOf(leftMsat, amountMsat);
      purchases.push({
        creditId,
        purchase: { keys, url, method, paymentHash, preimage, amountMsat, requests, spentMsat },
      });
    }
  }
  return { purchases, inFlight };
}

const isUnused = ({ requests, status, createdAt }: NodePurchase): boolean =>
  requests === 0 && status === 'succeeded' && Date.now() - createdAt * 1_000 < NEW_MS;
