/** Lets a cookie pay for the requests of a person's browser. All other requests go straight to the cashier. */
import { createHash } from 'node:crypto';
import type { Msat } from '../../../../protocols/units.ts';
import type { Answer } from '../admission/answer.ts';
import { asksForPrice, type Admission, type Cashier } from '../admission/cashier.ts';
import type { CreditHolders } from '../admission/credit-holders.ts';
import type { HolderSearch } from '../admission/holder.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import { Served } from '../visit/served.ts';
import { browserRequestOf, type BrowserRequest } from './browser-request.ts';
import { Cookies } from './cookies.ts';
import { PaymentPages, statusQuestionOf, type PaymentPagesOptions } from './payment-pages.ts';

export interface BrowserCashierOptions extends PaymentPagesOptions {
  readonly cashier: Cashier;
  readonly credits: CreditHolders;
  readonly rootKey: Uint8Array;
  readonly isBehindProxy: boolean;
}

export class BrowserCashier {
  readonly #options: BrowserCashierOptions;
  readonly #pages: PaymentPages;

  constructor(options: BrowserCashierOptions) {
    this.#options = options;
    this.#pages = new PaymentPages(options);
  }

  /** See `Cashier.admit`. */
  admit(request: PaidRequest, tariff: Tariff, resumedMsat?: Msat): Promise<Admission> {
    const kind = browserRequestOf(request);
    if (kind === undefined) return this.#options.cashier.admit(request, tariff, resumedMsat);
    return this.#admit(kind, request, tariff, resumedMsat);
  }

  async #admit(kind: BrowserRequest, request: PaidRequest, tariff: Tariff, resumedMsat?: Msat): Promise<Admission> {
    const { cashier, credits, rootKey, isBehindProxy } = this.#options;
    const cookies = new Cookies(rootKey, request, isBehindProxy);
    const question = statusQuestionOf(request);
    if (question !== undefined) return this.#pages.status(request, cookies, question);
    if (asksForPrice(request.header('prefer'))) return cashier.admit(request, tariff, resumedMsat);

    const { creditId } = cookies;
    const search: HolderSearch = () => (creditId === undefined ? undefined : credits.ofCookie(creditId));
    const serve = async (refuse: () => Promise<Admission>): Promise<Admission> => {
      const freeMsat = kind === 'foreignLink' ? ((await search())?.account.freeMsat ?? 0n) : 0n;
      // Otherwise any site could use up a visitor's credit by opening one paid address after another.
      if (freeMsat > 0n) return this.#pages.confirmation(tariff, freeMsat);
      const key = kind === 'script' ? undefined : reloadKey(request, tariff);
      const admission = await cashier.admit(request, tariff, resumedMsat, { search, key, keeps, refuse });
      if (admission instanceof Served || !isUselessRepeat(admission)) return admission;
      return cashier.admit(request, tariff, resumedMsat, { search, key: undefined, keeps, refuse });
    };
    if (kind === 'script' || kind === 'part') return serve(() => cashier.admit(request, tariff));
    return serve(async () => {
      // The person may have paid while no page was open.
      const open = await this.#pages.collect(request, cookies);
      return open instanceof Map ? serve(() => this.#pages.payment(request, tariff, cookies, open)) : open;
    });
  }
}

/** A reload counts as a repeated request. So it costs nothing, within the limits for those. */
function reloadKey({ mayHaveBody, method, target }: PaidRequest, { unit, price }: Tariff): string | undefined {
  if (mayHaveBody || unit === 'second' || unit === 'byte') return undefined;
  return createHash('sha256')
    .update(JSON.stringify([method, target, price]))
    .digest('base64url');
}

const mustBeNew = ({ status, headers }: Answer): boolean =>
  status < 400 && /\bno-store\b/i.test(String(headers['cache-control']));

/**
 * A range, a redirect or "not modified" would not suit the next load, for which the handler runs again instead. An
 * answer that must be new is kept only to show that the next load has to pay.
 */
const keeps = (answer: Answer): boolean => answer.status === 200 || mustBeNew(answer);

/** Tells whether the repetitions are used up, or the kept answer is one that must always be new. */
const isUselessRepeat = (answer: Answer): boolean => [409, 422].includes(answer.status) || mustBeNew(answer);
