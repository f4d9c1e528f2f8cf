import { Http402Error } from '../../../../protocols/http402/errors.ts';
import { parsePaymentCredential, type Receipt } from '../../../../protocols/http402/payment-scheme.ts';
import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { paidHeaders } from '../http/headers.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import { atRate, type Tariff } from '../prices.ts';
import type { AnswerStore, Awaitable, LedgerStore, PaidBefore } from '../store.ts';
import type { StreamHolders } from '../streams/stream-holders.ts';
import { Bill } from '../visit/bill.ts';
import { LocalServed, type ServedOptions } from '../visit/local-served.ts';
import { FixedPriceVisit, FreeVisit, OpenPriceVisit } from '../visit/priced.ts';
import type { Served } from '../visit/served.ts';
import { ByByteVisit, BySecondVisit } from '../visit/streamed.ts';
import type { Visit } from '../visit/visit.ts';
import { preflight, problemAnswer, type Answer } from './answer.ts';
import type { ChallengeRate } from './challenge-rate.ts';
import type { Challenger } from './challenges.ts';
import type { CreditHolders } from './credit-holders.ts';
import type { Holder, HolderSearch } from './holder.ts';
import type { KeyedRun } from './keyed-run.ts';
import type { Quotes } from './quotes.ts';
import { receiptOf } from './receipts.ts';
import { Refusal } from './refusal.ts';
import { RepeatedRequests } from './repeated-requests.ts';

/** A request is served, or the paywall answers it by itself. */
export type Admission = Served | Answer;

const LOST_SECONDS = 10n;

export interface CashierOptions {
  readonly credits: CreditHolders;
  readonly streams: StreamHolders;
  readonly ledger: LedgerStore;
  readonly answers: AnswerStore;
  readonly challenger: Challenger;
  readonly quotes: Quotes;
  readonly rate: ChallengeRate;
  readonly clock: Clock;
  /** A paused answer ends if no payment comes in this time. */
  readonly pauseMs: number;
  /** Hears why a debit could not be written. */
  readonly onProblem: (error: unknown) => void;
}

/** Stands in for the headers of a client that pays by cookie, and answers it where its credit is too small. */
export interface CookieClient {
  readonly search: HolderSearch;
  /** The key must differ for each price in another currency. */
  readonly key: string | undefined;
  readonly keeps: ServedOptions['keeps'];
  readonly refuse: () => Promise<Admission>;
}

/** A request whose credential is valid. */
interface Order {
  readonly request: PaidRequest;
  readonly tariff: Tariff;
  readonly holder: Holder;
  readonly resumedMsat: Msat | undefined;
  readonly cookie: CookieClient | undefined;
}

/** Whose request is served. */
interface ServedFor {
  readonly holder: Holder;
  readonly run?: KeyedRun | undefined;
  readonly isKept?: boolean;
  readonly keeps?: ServedOptions['keeps'];
  /** What the receipt says of a price that is not fixed. */
  readonly price?: Pick<Receipt, 'unitType' | 'rateMsat'> | undefined;
}

/** Decides for each request whether a credit pays for it. */
export class Cashier {
  readonly #options: CashierOptions;
  readonly #repeated: RepeatedRequests;

  constructor(options: CashierOptions) {
    this.#options = options;
    this.#repeated = new RepeatedRequests(options.answers);
  }

  /**
   * `resumedMsat` is given for a request that another process had admitted before it ended: the request has paid at
   * least so much there.
   */
  async admit(request: PaidRequest, asked: Tariff, resumedMsat?: Msat, cookie?: CookieClient): Promise<Admission> {
    const authorization = request.header('authorization');
    const hasCredential = asked.price && (cookie === undefined ? authorization : await cookie.search()) !== undefined;
    const price = hasCredential ? asked.price : undefined;
    const tariff = atRate(asked, price && (await this.#options.quotes.best(price.currency)));
    let customer: string | undefined;
    try {
      const search = cookie?.search ?? this.#searchFor(authorization);
      const found = search();
      const holder = found instanceof Promise ? await found : found;
      if (holder === undefined) throw new Refusal('payment-required', 'This request costs money.');
      const { account, pays } = holder;
      if (pays === 'now') this.#options.rate.paid(request.address, account.id);
      if (pays !== 'whenSpent' || account.spentMsat > 0n) customer = account.id;
      const key = cookie?.key ?? request.header('idempotency-key');
      const admission =
        holder.answer(request, tariff) ?? this.#serve({ request, tariff, holder, resumedMsat, cookie }, key);
      return admission instanceof Promise ? await admission : admission;
    } catch (error) {
      const refusal = refusalOf(error);
      return cookie?.refuse() ?? this.#options.challenger.refuse(request, tariff, refusal, customer);
    }
  }

  #searchFor(authorization: string | undefined): HolderSearch {
    if (authorization === undefined) return () => undefined;
    const { credits, streams } = this.#options;
    const known = credits.known(authorization);
    if (known !== undefined) return () => known;
    return streams.search(authorization) ?? (() => credits.find(authorization));
  }

  #serve(order: Order, key: string | undefined): Admission | Promise<Admission> {
    const { tariff } = order;
    // A free request gets here only if its credential says that it buys nothing. Nobody would close its bill.
    if (tariff.rateMsat === 0n) throw new Refusal('malformed-credential', 'This request is free: send no credential.');
    return key === undefined ? this.#sell(order) : this.#serveOnce(order, key);
  }

  async #serveOnce(order: Order, key: string): Promise<Admission> {
    const { request, tariff, holder, resumedMsat } = order;
    const { account } = holder;
    const repetition = await this.#repeated.enter(account, key, request, tariff, resumedMsat !== undefined);
    if (repetition.type === 'answered') return this.#withReceipt(repetition.answer, holder, repetition.before);
    const { run } = repetition;
    const paidMsat = run.before?.spentMsat ?? 0n;
    // A reload stays free however the exchange rate has moved.
    const isPaid = order.cookie && tariff.price ? paidMsat > 0n : paidMsat >= tariff.rateMsat;
    // The price may depend on more than the address. A repeated request pays what exceeds the first payment.
    if (tariff.unit !== 'request' || !isPaid) return this.#sell(order, run);
    return this.#served(new FreeVisit(account.leftMsat, paidMsat), { holder, run });
  }

  #sell(order: Order, run?: KeyedRun): Awaitable<Served> {
    const reservedMsat = goesOn(order) ? 0n : maxOf(0n, order.tariff.entryMsat - coveredOf(order, run));
    const isReserved = this.#options.ledger.reserve(order.holder.account, reservedMsat);
    if (typeof isReserved === 'boolean') return this.#bill(order, run, reservedMsat, isReserved);
    return isReserved.then(
      (verdict) => this.#bill(order, run, reservedMsat, verdict),
      (error: unknown) => {
        run?.end();
        throw error;
      },
    );
  }

  #bill(order: Order, run: KeyedRun | undefined, reservedMsat: Msat, isReserved: boolean): Served {
    const { request, tariff, holder, resumedMsat = 0n } = order;
    const { ledger, rate } = this.#options;
    const { account } = holder;
    if (!isReserved) {
      run?.end();
      throw holder.insufficient();
    }
    const coveredMsat = coveredOf(order, run);
    const onDebit = run && ((chargedMsat: Msat) => run.debit(chargedMsat));
    const onSpent = holder.pays === 'whenSpent' ? () => rate.paid(request.address, account.id) : undefined;
    const bill = new Bill({ ledger, account, request, reservedMsat, coveredMsat, onDebit, onSpent });
    if (goesOn(order)) bill.charge(tariff.unit === 'second' ? coveredMsat : resumedMsat);
    // Other answers are only begun when they are kept, and not paid for.
    const isKept = run !== undefined && (tariff.unit === 'request' || tariff.unit === 'maximum');
    const price = tariff.unit === 'request' ? undefined : { unitType: tariff.unit, rateMsat: String(tariff.rateMsat) };
    return this.#served(this.#visitFor(tariff, bill), { holder, run, isKept, keeps: order.cookie?.keeps, price });
  }

  #visitFor({ unit, rateMsat }: Tariff, bill: Bill): Visit {
    if (unit === 'request') return new FixedPriceVisit(bill, rateMsat);
    if (unit === 'maximum') return new OpenPriceVisit(bill, rateMsat);
    return new (unit === 'second' ? BySecondVisit : ByByteVisit)(bill, rateMsat, this.#options);
  }

  #served(visit: Visit, { holder, run, isKept = false, keeps, price }: ServedFor): Served {
    const { clock, onProblem } = this.#options;
    return new LocalServed({
      visit,
      run,
      isKept,
      keeps,
      receipt: () => receiptOf(holder, clock, visit.meter.chargedMsat, price),
      pauseNotice: (missingMsat) => holder.pauseNotice(missingMsat),
      onProblem,
    });
  }

  #withReceipt(answer: Answer, holder: Holder, before: PaidBefore | undefined): Answer {
    if (before === undefined) return answer;
    const receipt = receiptOf(holder, this.#options.clock, before.spentMsat);
    return { ...answer, headers: { ...answer.headers, ...paidHeaders(receipt, (name) => answer.headers[name]) } };
  }
}

/** Tells whether the request is a stream that another process began. It pauses here if too little is left. */
const goesOn = ({ tariff: { unit }, resumedMsat }: Order): boolean =>
  resumedMsat !== undefined && (unit === 'second' || unit === 'byte');

/**
 * Returns what a repeated request has paid for already. A client that has lost the beginning of a stream repeats its
 * request soon, and what was live by then is gone: so only some seconds of such a stream are given again.
 */
function coveredOf({ tariff: { unit, rateMsat }, resumedMsat }: Order, run: KeyedRun | undefined): Msat {
  const spentMsat = run?.before?.spentMsat ?? 0n;
  if (resumedMsat !== undefined) return maxOf(spentMsat, resumedMsat);
  return unit === 'second' ? minOf(spentMsat, rateMsat * LOST_SECONDS) : spentMsat;
}

/** Says why a request is refused. Throws what has another cause. */
function refusalOf(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  if (error instanceof Http402Error) return new Refusal('malformed-credential', error.message);
  throw error;
}

/** Decides about a request that no money is involved in. Returns undefined for all others. */
export function admitWithoutLedger(request: PaidRequest, tariff: Tariff): Admission | undefined {
  if (request.method === 'OPTIONS') return preflight;
  if (tariff.rateMsat === 0n) {
    if (asksForPrice(request.header('prefer'))) return noPrice;
    if (!asksForNothing(request.header('authorization'))) return free;
  }
  return request.isSecure ? undefined : insecure;
}

/** Tells whether a payer sends a copy of its request only to pay. No handler may see that, even if the price is 0 by now. */
export const isCopyForPayment = (prefer: string | undefined, authorization: string | undefined): boolean =>
  asksForPrice(prefer) || asksForNothing(authorization);

/** Reads the preference `price-only` (RFC 7240), with which a payer asks for an invoice. */
export const asksForPrice = (prefer: string | undefined): boolean =>
  /(?:^|,)\s*price-only\s*(?:$|[,;])/i.test(prefer ?? '');

/** Tells whether a credential is only about its money. */
function asksForNothing(authorization: string | undefined): boolean {
  try {
    const { action, ahead } = parsePaymentCredential(authorization ?? '')?.payload ?? {};
    return ahead === true || action === 'topUp' || action === 'balance' || action === 'close';
  } catch {
    return false;
  }
}

const nothing = (): undefined => undefined;

/** It keeps nothing of a request, so all free requests share it. */
const free = new LocalServed({
  visit: new FreeVisit(0n, 0n),
  isKept: false,
  receipt: nothing,
  pauseNotice: nothing,
  onProblem: nothing,
});

const noPrice = problemAnswer(409, {
  title: 'Nothing to pay',
  detail: 'This request costs nothing now. Send it without the preference price-only.',
});

const insecure = problemAnswer(403, {
  title: 'HTTPS is needed',
  detail:
    'Payments and credentials could be read on the way. Use https:// in the address. ' +
    'If a proxy ends TLS for this server, its paywall needs the option behindProxy.',
});
