import { systemClock } from '../../common/runtime/clock.ts';
import { Cashier } from './admission/cashier.ts';
import { ChallengeRate } from './admission/challenge-rate.ts';
import { Challenger } from './admission/challenges.ts';
import { CreditHolders } from './admission/credit-holders.ts';
import { Quotes } from './admission/quotes.ts';
import { Refunds } from './admission/refunds.ts';
import { SalesReporter } from './admission/sales-reporter.ts';
import { Seller } from './admission/seller.ts';
import { BrowserCashier } from './browser/browser-cashier.ts';
import { PaywallError } from './errors.ts';
import type { CheckedOptions } from './options.ts';
import type { Store } from './store.ts';
import { Streams } from './streams/streams.ts';
import { VoucherChecker } from './streams/voucher-checker.ts';

/** The parts of a paywall that only a process has which uses the store by itself. */
export interface OpenLedger {
  readonly cashier: BrowserCashier;
  /** Resolves when nothing waits for the store any more. */
  idle(): Promise<void>;
  /** Resolves once the store has heard all that it was told so far. */
  flush(): Promise<void>;
  /** Does at once what timers do otherwise. */
  runChores(): Promise<void>;
  /** Writes down what is under way, reports the last sales, and gives up the store. */
  close(): Promise<void>;
}

/** Makes those parts. A store may wait with a commit for the requests whose signatures `checker` has. */
export function openLedger(options: CheckedOptions, storeOf: (checker: VoucherChecker) => Store): OpenLedger {
  const { client, place, name, challengesPerMinute, ...terms } = options;
  const clock = systemClock;
  const seller = new Seller({ client, place, onProblem: options.onProblem });
  void seller.check();
  const onProblem = (error: unknown): void =>
    options.onProblem(
      error instanceof PaywallError ? error : new PaywallError('paywall_disk', String(error), { cause: error }),
    );
  const checker = new VoucherChecker(onProblem);
  const store = storeOf(checker);
  const { rootKey, source, ledger, answers, sales } = store;
  const reporter = new SalesReporter({ sales, seller, shop: name, source, clock, onProblem });
  const refunds = new Refunds({ seller, records: store.refunds, clock, onProblem });
  const streams = new Streams({
    accounts: store.streams,
    ledger,
    seller,
    rootKey,
    name,
    clock,
    checker,
    takesNew: terms.streams,
    onProblem,
  });
  const rate = new ChallengeRate(clock, challengesPerMinute);
  const quotes = new Quotes(store.quotes, seller, clock);
  const credits = new CreditHolders({ rootKey, ledger, refunds, clock });
  const challenger = new Challenger({ ...terms, rootKey, name, seller, quotes, rate, streamTerms: streams.offer });
  const cashier = new Cashier({
    pauseMs: terms.pauseMs,
    credits,
    streams: streams.holders,
    ledger,
    answers,
    challenger,
    quotes,
    rate,
    clock,
    onProblem,
  });
  const parts = { cashier, credits, challenger, ledger, seller, rate };
  return {
    cashier: new BrowserCashier({ rootKey, name, clock, isBehindProxy: terms.proxies > 0, ...parts }),
    idle: () => ledger.idle(),
    flush: () => ledger.synced(),
    async runChores() {
      await Promise.all([streams.reportDue(), reporter.send(), refunds.resume(), store.prune?.()]);
    },
    async close() {
      refunds.stop();
      quotes.stop();
      await checker.stop();
      await ledger.idle();
      await reporter.stop();
      await streams.stop();
      await store.close();
    },
  };
}
