import { maxOf, toMsat, toSatCeil, type Msat } from '../../../protocols/units.ts';
import type { Account } from './account.ts';
import type { Costs, Flow } from './flow.ts';
import { affordable, askPrice } from './quote.ts';
import type { RepeatableRequest } from './request.ts';
import type { Share } from './share.ts';
import type { Terms } from './terms.ts';

export interface CreditFlowOptions {
  readonly request: RepeatableRequest;
  readonly share: Share;
  readonly account: Account;
  readonly terms: Terms;
}

/** Pays for an answer from a credit, and tops the credit up by Lightning payments. */
export class CreditFlow implements Flow {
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
