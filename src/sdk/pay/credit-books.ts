import type { Receipt } from '../../../protocols/http402/payment-scheme.ts';
import { maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { showPayment } from './credentials.ts';
import type { Credit } from './credit.ts';
import type { Credits } from './credits.ts';
import { PayError } from './errors.ts';
import type { Offer } from './offer.ts';
import type { Payment } from './payment.ts';
import type { RepeatableRequest } from './request.ts';
import type { Share } from './share.ts';
import type { Limits, Terms } from './terms.ts';
import type { Till } from './till.ts';
import type { UsageReports } from './usage-reports.ts';

export interface CreditBooksOptions {
  readonly host: string;
  readonly terms: Terms;
  readonly reports: UsageReports;
  readonly credits: Credits;
  readonly till: Till;
}

/** Counts what one server takes of this payer's credit, and stops the payments if it takes more than it said. */
export class CreditBooks {
  readonly #options: CreditBooksOptions;
  /**
   * What was left of credit that the server said is used up, less what it has served since. Another program may have
   * used a credit. But a server that says so again, before it has served as much, is not believed.
   */
  #deniedMsat: Msat = 0n;
  #correcting: Promise<unknown> = Promise.resolve();

  constructor(options: CreditBooksOptions) {
    this.#options = options;
  }

  /** Resolves when it is known what is left. */
  async idle(): Promise<void> {
    await this.#correcting;
  }

  /** Takes note that the server did not take a credit. Throws `PayError` if it should have. */
  refused({ credit, paid }: Share, route: string, { price }: Offer, response: Response): void {
    const { host, till, reports } = this.#options;
    if (paid !== undefined) {
      const message = `${host} took a payment for this request, and asks for another one`;
      const hint = 'ask the owner of the server why; `refund()` requests the remaining credit';
      throw till.close(new PayError('paid_but_refused', message, { hint, payment: paid, response }));
    }
    const isShort = credit.kind === 'counted' && credit.affords(route, price?.entryMsat ?? 0n);
    const { leftMsat } = credit;
    reports.add(credit.refused(route, isShort));
    if (!isShort || price === undefined) return;
    const isFirst = this.#deniedMsat === 0n;
    this.#deniedMsat += leftMsat;
    if (isFirst) return;
    const message = `${host} repeatedly claims that the credit is used up, although some remains`;
    const hint = 'ask the owner of the server what it charged for';
    throw till.close(new PayError('overcharged', message, { hint, response }));
  }

  /** Takes note that a request was served, and says what it cost. Throws `PayError` `overcharged` if that is too much. */
  served(share: Share, route: string, receipt: Receipt | undefined, response: Response): Payment {
    const { host, terms, reports, credits, till } = this.#options;
    const { credit, shown, paid, offer, reservedMsat } = share;
    const said = receipt?.spentMsat;
    const spentMsat = said === undefined ? (response.status < 400 ? reservedMsat : 0n) : BigInt(said);
    reports.add(credit.served(route, shown, spentMsat));
    if (response.status < 400) this.#deniedMsat = maxOf(this.#deniedMsat - spentMsat, 0n);
    else this.#chargedForError(spentMsat, shown.amountMsat);
    const stated = offer?.price?.per === 'request' ? offer.price.entryMsat : undefined;
    const limitMsat = stated ?? terms.perRequestMsat;
    if (spentMsat <= limitMsat) {
      const leftMsat = receipt?.leftMsat === undefined ? undefined : BigInt(receipt.leftMsat);
      return { msat: spentMsat, leftMsat, paidMsat: paid?.amountMsat ?? 0n, paymentHash: shown.paymentHash };
    }
    const [took, limit] = [formatMsat(spentMsat), formatMsat(limitMsat)];
    if (stated !== undefined) {
      const message = `${host} said that the request costs ${limit}, but took ${took} of the credit`;
      const hint = '`error.response` has the response. The payer makes no more payments to this host';
      throw till.close(new PayError('overcharged', message, { hint, payment: paid, response }));
    }
    // The price was unknown when the request was sent. The next one to this route is not sent with a credential.
    credits.notePrice(route, { rateMsat: spentMsat, per: 'request', entryMsat: spentMsat });
    const message = `the request cost ${took} of the credit, but the limit per request is ${limit}`;
    const hint = '`error.response` has the response. Raise `budget.perRequestMsat`, or leave out such requests';
    throw new PayError('overcharged', message, { hint, payment: paid, response });
  }

  /** Credit that is taken for errors is denied too. A server that takes more than one payment so is paid no more. */
  #chargedForError(spentMsat: Msat, paymentMsat: Msat): void {
    const { host, till } = this.#options;
    this.#deniedMsat += spentMsat;
    if (spentMsat === 0n || this.#deniedMsat <= paymentMsat) return;
    const message = `${host} repeatedly charges credit for requests that it answers with an error`;
    till.close(new PayError('overcharged', message, { hint: 'ask the owner of the server what it charged for' }));
  }

  /**
   * Takes note that a request was redirected, and says what that cost. Nobody has seen the receipt, so it is the known
   * price. `seen` is the receipt of the last address, whose `leftMsat` shows an unknown price.
   */
  redirected(share: Share, route: string, seen: Receipt | undefined): Payment {
    const { terms, reports, credits } = this.#options;
    const { credit, shown, paid, reservedMsat } = share;
    const price = credits.priceOf(route);
    let spentMsat = price?.per === 'request' ? reservedMsat : 0n;
    // Other requests under way may have been charged already, or not yet.
    if (seen?.leftMsat !== undefined && credit.reservedMsat === reservedMsat) {
      const goneMsat = credit.leftMsat - BigInt(seen.leftMsat) - BigInt(seen.spentMsat ?? 0);
      spentMsat = minOf(maxOf(goneMsat, 0n), price?.entryMsat ?? terms.perRequestMsat);
    }
    reports.add(credit.served(route, shown, spentMsat));
    share.release();
    const leftMsat = credit.kind === 'counted' ? credit.leftMsat : undefined;
    return { msat: spentMsat, leftMsat, paidMsat: paid?.amountMsat ?? 0n, paymentHash: shown.paymentHash };
  }

  /** Takes note that an answer begins whose cost is told to `spend` while it flows. */
  begins(share: Share, route: string): void {
    this.#options.reports.add(share.credit.served(route, share.shown, 0n));
    share.release();
  }

  spend(credit: Credit, amountMsat: Msat): void {
    this.#deniedMsat = maxOf(this.#deniedMsat - amountMsat, 0n);
    this.#options.reports.add(credit.take(amountMsat));
  }

  /**
   * Asks the server what is left after an answer whose cost could only be estimated here. Resolves with what it took
   * beside the estimate, which may be negative. The estimate stays if the answer would have cost more than it may.
   */
  correct({ credit, shown }: Share, request: RepeatableRequest, estimatedMsat: Msat, limits: Limits): Promise<Msat> {
    const { terms, reports } = this.#options;
    const corrected = showPayment({ ...shown, request, isUnderWay: true }, terms).then(({ leftMsat }) => {
      // Requests under way may have been charged already, or not yet.
      if (leftMsat === undefined || credit.reservedMsat > 0n) return 0n;
      const beforeMsat = credit.leftMsat;
      if (estimatedMsat + beforeMsat - BigInt(leftMsat) > limits.perRequestMsat) return 0n;
      reports.add(credit.setLeft(BigInt(leftMsat)));
      return beforeMsat - credit.leftMsat;
    });
    // Without an answer, the estimate stays.
    const result = corrected.catch(() => 0n);
    this.#correcting = Promise.all([this.#correcting, result]);
    return result;
  }
}
