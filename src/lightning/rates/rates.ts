import { harmless, shortened } from '../../../protocols/harmless-text.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatRate } from '../../common/currencies.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { Database } from '../../common/storage/database.ts';
import { messageOf } from '../network/errors.ts';
import { agreedRate, checkBounds, checkJump, readAnswer } from './checks.ts';
import { RateStore } from './rate-store.ts';
import {
  DEFAULT_RATE_SETTINGS,
  FIXED,
  RateError,
  SOURCE_TIMEOUT_MS,
  type ExchangeRate,
  type RateSettings,
  type RateSource,
} from './rate.ts';

/** However many sales there are, the sources are asked for a currency once in this time. */
const REFRESH_MS = 60_000;
/** After a refusal they are asked again sooner. */
const RETRY_MS = 15_000;
const MAX_REASON_LENGTH = 200;

export interface RatesOptions {
  readonly database: Database;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly rates?: RateSettings | undefined;
}

/** One question to all sources. Every caller until `untilMs` shares its outcome. */
interface Round {
  readonly outcome: Promise<ExchangeRate>;
  readonly beganMs: number;
  untilMs: number;
}

/** Gives the exchange rates for sales. It asks the owner's sources only when a rate is needed. */
export class Rates {
  readonly settings: RateSettings;
  readonly #options: RatesOptions;
  readonly #alarms: Alarms;
  readonly #stopping: AbortSignal;
  readonly #store: RateStore;
  readonly #rounds = new Map<string, Round>();
  /** These rates bridge an outage of the sources. An implausible response invalidates the last rate too. */
  readonly #undoubted = new Map<string, ExchangeRate>();
  readonly #questions = new Set<AbortController>();

  constructor(options: RatesOptions, alarms: Alarms, stopping: AbortSignal) {
    this.settings = options.rates ?? DEFAULT_RATE_SETTINGS;
    this.#options = options;
    this.#alarms = alarms;
    this.#stopping = stopping;
    this.#store = new RateStore(options.database);
    stopping.addEventListener('abort', () => this.#questions.forEach((question) => question.abort()));
  }

  /** Returns the rate for a sale now. Rejects with `RateError`. */
  async get(currency: string): Promise<ExchangeRate> {
    const nowMs = this.#options.clock.now();
    const round = this.#rounds.get(currency);
    // A clock that was set back must not keep a rate.
    const isCurrent = round !== undefined && nowMs >= round.beganMs && nowMs < round.untilMs;
    const rate = await (isCurrent ? round.outcome : this.#begin(currency, false));
    if (nowMs <= this.#staleAtMs(rate)) return rate;
    throw new RateError('rate_unavailable', `the last rate for ${currency} is older than rates.max_age_seconds`);
  }

  /** Asks the sources now, and takes their rate however far it is from the earlier ones. Rejects with `RateError`. */
  async accept(currency: string): Promise<ExchangeRate> {
    await this.#rounds.get(currency)?.outcome.catch(() => {});
    return this.#begin(currency, true);
  }

  /** Returns source and time of a rate that `get` has given and that is not stale yet. Throws `RateError`. */
  recall(currency: string, rate: string): ExchangeRate {
    const found = this.#store.find(currency, rate, this.#options.clock.now() - this.settings.maxAgeSeconds * 1_000);
    if (found !== undefined) return found;
    throw new RateError('rate_unavailable', `${formatRate({ rate, currency })} is not a recent rate of this node`);
  }

  #begin(currency: string, allowsJump: boolean): Promise<ExchangeRate> {
    const { clock } = this.#options;
    if (this.settings.sources.length === 0)
      throw new RateError(
        'rate_no_source',
        `this node has no source of exchange rates, so it cannot convert ${currency}`,
      );
    const round: Round = { outcome: this.#find(currency, allowsJump), beganMs: clock.now(), untilMs: Infinity };
    const keep = (wantedMs: number): void => {
      round.untilMs = Math.max(clock.now() + RETRY_MS, Math.min(clock.now() + REFRESH_MS, wantedMs));
    };
    round.outcome.then(
      (rate) => keep(this.#staleAtMs(rate)),
      () => keep(0),
    );
    this.#rounds.set(currency, round);
    return round.outcome;
  }

  async #find(currency: string, allowsJump: boolean): Promise<ExchangeRate> {
    const answers = await Promise.all(this.settings.sources.map((source) => this.#ask(source, currency)));
    if (this.#stopping.aborted) throw new RateError('rate_unavailable', 'the node is stopping');
    // A rate for trying says nothing about the market.
    const earlier = this.#store.list(currency).filter(({ source }) => source !== FIXED);
    try {
      const rates = answers.filter((answer) => typeof answer !== 'string');
      const problems = answers.filter((answer) => typeof answer === 'string').join('; ');
      if (problems !== '') this.#options.logger.warn({ currency }, `a source gave no exchange rate: ${problems}`);
      if (rates.length < this.settings.minSources) return this.#bridge(currency, rates.length, problems);
      this.#undoubted.delete(currency);
      const rate = agreedRate(rates, this.settings);
      checkBounds(rate, this.settings);
      if (!allowsJump) checkJump(rate, earlier, this.settings);
      this.#store.add(rate, { replacesAll: allowsJump });
      this.#undoubted.set(currency, rate);
      this.#alarms.clear('rate_refused', currency);
      return rate;
    } catch (error) {
      // The alarm for a currency that the sources have never had would never end.
      if (error instanceof RateError && earlier.length > 0)
        this.#alarms.raise('rate_refused', currency, { message: `sales in ${currency} are refused: ${error.message}` });
      throw error;
    }
  }

  #bridge(currency: string, answered: number, problems: string): ExchangeRate {
    const last = this.#undoubted.get(currency);
    if (last !== undefined && this.#options.clock.now() < this.#staleAtMs(last)) return last;
    const few =
      answered === 0 ? 'no source gives' : `fewer than ${this.settings.minSources} sources (rates.min_sources) give`;
    throw new RateError('rate_unavailable', `${few} a rate for ${currency}${problems && ` (${problems})`}`);
  }

  /** Returns a source's rate, or says why it has none. */
  async #ask(source: RateSource, currency: string): Promise<ExchangeRate | string> {
    const { clock } = this.#options;
    const { name, timeoutMs = SOURCE_TIMEOUT_MS } = source;
    const question = new AbortController();
    this.#questions.add(question);
    try {
      const answer = await answerWithin(clock, timeoutMs, source.ask(currency, question.signal));
      if (answer === undefined) return `${name}: it has not answered within ${timeoutMs / 1_000} s`;
      return { currency, source: name, ...readAnswer(answer, currency, clock.now(), this.settings) };
    } catch (error) {
      return `${name}: ${harmless(shortened(messageOf(error), MAX_REASON_LENGTH))}`;
    } finally {
      this.#questions.delete(question);
      question.abort();
    }
  }

  #staleAtMs({ timeMs }: ExchangeRate): number {
    return timeMs + this.settings.maxAgeSeconds * 1_000;
  }
}
