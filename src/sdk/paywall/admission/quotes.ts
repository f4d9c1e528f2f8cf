import { scaled } from '../../../common/currencies.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { QuoteStore } from '../store.ts';
import { INVOICE_SECONDS, type Seller } from './seller.ts';

/** A buyer may pay in the last second of an invoice, and then needs some time to come back. */
const STANDS_MS = INVOICE_SECONDS * 1_000 + 300_000;
/** The end of a quote is rounded up to this, so that most challenges write nothing. */
const STEP_MS = 60_000;

/**
 * Keeps the exchange rates at which this paywall has stated prices. Nothing is stored about a challenge, so each rate
 * stands for all buyers until its invoices are over, also after a restart. Payers stop paying a server that takes more
 * than it has stated.
 */
export class Quotes {
  readonly #records: QuoteStore;
  readonly #seller: Pick<Seller, 'ask'>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #asking = new Map<string, Promise<string | undefined>>();
  #isStopped = false;

  constructor(records: QuoteStore, seller: Pick<Seller, 'ask'>, clock: Pick<Clock, 'now'>) {
    this.#records = records;
    this.#seller = seller;
    this.#clock = clock;
  }

  /** Returns the node's present rate, which stands from now on. Returns undefined if the node gives none. */
  current(currency: string): Promise<string | undefined> {
    const asking = this.#asking.get(currency) ?? this.#ask(currency).finally(() => this.#asking.delete(currency));
    this.#asking.set(currency, asking);
    return asking;
  }

  /** Returns the standing rate that is best for a buyer, or the present one if none stands. */
  async best(currency: string): Promise<string | undefined> {
    const rates = await this.#records.standing(currency, this.#clock.now());
    return rates.toSorted((a, b) => Number(scaled(b) - scaled(a)))[0] ?? this.current(currency);
  }

  /** Ends the use of the store. */
  stop(): void {
    this.#isStopped = true;
  }

  async #ask(currency: string): Promise<string | undefined> {
    const answer = await this.#seller.ask('gives no exchange rate', (client, signal) =>
      client.rate({ currency }, signal),
    );
    if (answer === undefined || this.#isStopped) return undefined;
    const nowMs = this.#clock.now();
    const untilMs = Math.ceil((nowMs + STANDS_MS) / STEP_MS) * STEP_MS;
    await this.#records.add(currency, answer.rate, untilMs, nowMs);
    return answer.rate;
  }
}
