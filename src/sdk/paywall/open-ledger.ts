import { randomBytes } from 'node:crypto';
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
import { openPaywallFolder } from './credit/folder.ts';
import { KeptAnswers } from './credit/kept-answers.ts';
import { Ledger } from './credit/ledger.ts';
import { RefundRecords } from './credit/refund-records.ts';
import { Sales } from './credit/sales.ts';
import { PaywallError } from './errors.ts';
import type { CheckedOptions } from './options.ts';
import { Streams } from './streams/streams.ts';
import { VoucherChecker } from './streams/voucher-checker.ts';

/** The parts of a paywall that only the process has which keeps its folder. */
export interface OpenLedger {
  readonly cashier: BrowserCashier;
  /** Resolves when nothing waits for the disk any more. */
  idle(): Promise<void>;
  /** Writes down what is under way, reports the last sales, and gives up the folder. */
  close(): Promise<void>;
}

/** Opens the folder and makes those parts. Returns undefined if another paywall keeps it. Throws `StorageError`. */
export function openLedger(options: CheckedOptions): OpenLedger | undefined {
  const { client, place, name, onProblem, challengesPerMinute, ...terms } = options;
  const clock = systemClock;
  const folder = openPaywallFolder(terms.folder, randomBytes);
  if (folder === undefined) return undefined;
  const { database, rootKey, source } = folder;
  const sales = new Sales(database, clock);
  const seller = new Seller({ client, place, onProblem });
  void seller.check();
  const onDiskProblem = (error: unknown): void =>
    onProblem(
      error instanceof PaywallError ? error : new PaywallError('paywall_disk', String(error), { cause: error }),
    );
  const checker = new VoucherChecker(onDiskProblem);
  const ledger = new Ledger({ database, sync: () => folder.sync(), sales, coming: () => checker.nextVerdict });
  const reporter = new SalesReporter({ sales, seller, shop: name, source, clock, onProblem: onDiskProblem });
  const refunds = new Refunds({
    seller,
    ledger,
    records: new RefundRecords(database),
    clock,
    onProblem: onDiskProblem,
  });
  const streams = new Streams({
    database,
    ledger,
    seller,
    rootKey,
    name,
    clock,
    checker,
    takesNew: terms.streams,
    onProblem: onDiskProblem,
  });
  const rate = new ChallengeRate(clock, challengesPerMinute);
  const quotes = new Quotes(database, seller, clock);
  const credits = new CreditHolders({ rootKey, ledger, refunds, clock });
  const challenger = new Challenger({ ...terms, rootKey, name, seller, quotes, rate, streamTerms: streams.offer });
  const cashier = new Cashier({
    pauseMs: terms.pauseMs,
    credits,
    streams: streams.holders,
    ledger,
    answers: new KeptAnswers(database, clock),
    challenger,
    quotes,
    rate,
    clock,
    onProblem: onDiskProblem,
  });
  const parts = { cashier, credits, challenger, ledger, seller, rate };
  return {
    cashier: new BrowserCashier({ rootKey, name, clock, isBehindProxy: terms.proxies > 0, ...parts }),
    idle: () => ledger.idle(),
    async close() {
      refunds.stop();
      quotes.stop();
      await checker.stop();
      await ledger.idle();
      await reporter.stop();
      await streams.stop();
      folder.close();
    },
  };
}
