import { systemClock } from '../../../common/runtime/clock.ts';
import { problemAnswer } from '../admission/answer.ts';
import { admitWithoutLedger, type Admission } from '../admission/cashier.ts';
import { PaywallError } from '../errors.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import { openLedger, type OpenLedger } from '../open-ledger.ts';
import type { CheckedOptions } from '../options.ts';
import type { Tariff } from '../prices.ts';
import { outOfOrder } from '../visit/served.ts';
import { openPostgresStore } from './postgres-store.ts';

/** After a failed start, requests fail for this long before the next attempt. */
const RETRY_MS = 1_000;
/** An outage fails every request, and the developer hears the same reason only this often. */
const TELL_AGAIN_MS = 60_000;

/** Admits the requests of one instance of an app. All instances are equal: PostgreSQL decides between them. */
export class PostgresCashier {
  readonly #url: string;
  readonly #options: CheckedOptions;
  #ledger: OpenLedger | undefined;
  #opening: Promise<OpenLedger>;
  #retryAtMs = Infinity;
  #closing: Promise<void> | undefined;
  #told = { message: '', atMs: 0 };

  constructor(url: string, options: CheckedOptions) {
    this.#url = url;
    this.#options = { ...options, onProblem: (error) => this.#isNews(error) && options.onProblem(error) };
    this.#opening = this.#open();
  }

  admit(request: PaidRequest, tariff: Tariff): Admission | Promise<Admission> {
    const admission = admitWithoutLedger(request, tariff);
    if (admission !== undefined) return admission;
    if (this.#closing !== undefined) return outOfOrder;
    const admitting =
      this.#ledger?.cashier.admit(request, tariff) ??
      this.#opened().then(({ cashier }) => cashier.admit(request, tariff));
    return admitting.catch((error: unknown) => {
      if (!(error instanceof PaywallError) || error.code !== 'paywall_store') throw error;
      this.#options.onProblem(error);
      return storeAway;
    });
  }

  async ready(): Promise<void> {
    await this.#opened();
  }

  /** Resolves once the store has heard of the holds that were given up so far. */
  async flush(): Promise<void> {
    await this.#ledger?.flush();
  }

  async runChores(): Promise<void> {
    await (await this.#opened()).runChores();
  }

  close(): Promise<void> {
    this.#closing ??= this.#opening.then(
      (ledger) => ledger.close(),
      () => {},
    );
    return this.#closing;
  }

  #opened(): Promise<OpenLedger> {
    if (this.#closing !== undefined) return Promise.reject(new PaywallError('paywall_closed', 'the paywall is closed'));
    if (systemClock.now() >= this.#retryAtMs) this.#opening = this.#open();
    return this.#opening;
  }

  #open(): Promise<OpenLedger> {
    const { name, onProblem } = this.#options;
    this.#retryAtMs = Infinity;
    const opening = openPostgresStore({ url: this.#url, name, clock: systemClock, onProblem }).then(
      (store) => (this.#ledger = openLedger(this.#options, () => store)),
    );
    opening.catch((error: PaywallError) => {
      this.#retryAtMs = systemClock.now() + RETRY_MS;
      onProblem(error);
    });
    return opening;
  }

  #isNews({ code, message }: PaywallError): boolean {
    if (code !== 'paywall_store') return true;
    const atMs = systemClock.now();
    if (message === this.#told.message && atMs < this.#told.atMs + TELL_AGAIN_MS) return false;
    this.#told = { message, atMs };
    return true;
  }
}

/** Runnel's payer repeats a request by itself if the wait is this short. */
const storeAway = problemAnswer(
  503,
  { title: 'Out of order', detail: 'This server cannot reach its record of payments. Your credit is still good.' },
  { 'retry-after': '5' },
);
