import type { Clock } from '../../../common/runtime/clock.ts';
import type { Seller } from '../admission/seller.ts';
import type { LedgerStore, StreamStore } from '../store.ts';
import { NodeTerms } from './node-terms.ts';
import { StreamHolders } from './stream-holders.ts';
import { StreamOpener } from './stream-opener.ts';
import { StreamReporter } from './stream-reporter.ts';
import type { VoucherChecker } from './voucher-checker.ts';

export interface StreamsOptions {
  readonly accounts: StreamStore;
  readonly ledger: LedgerStore;
  readonly seller: Seller;
  readonly checker: VoucherChecker;
  readonly rootKey: Uint8Array;
  /** The name of the shop. */
  readonly name: string;
  /** False if clients may open no new channels. Those that the shop has go on. */
  readonly takesNew: boolean;
  readonly clock: Clock;
  /** Hears why the store refuses. */
  readonly onProblem: (error: unknown) => void;
}

/** All that a shop needs to be paid by stream channels. */
export class Streams {
  readonly holders: StreamHolders;
  /** What clients are offered. Undefined if they may open no channels. */
  readonly offer: NodeTerms | undefined;
  readonly #terms: NodeTerms;
  readonly #reporter: StreamReporter;

  constructor(options: StreamsOptions) {
    const { seller, name, takesNew, clock } = options;
    const terms = new NodeTerms(seller, clock);
    const reporter = new StreamReporter({ ...options, shop: name });
    const opener = takesNew ? new StreamOpener({ ...options, reporter, terms }) : undefined;
    this.holders = new StreamHolders({ ...options, reporter, terms, opener });
    this.offer = takesNew ? terms : undefined;
    this.#terms = terms;
    this.#reporter = reporter;
  }

  /** Tells the node what no instance has told it yet. */
  reportDue(): Promise<void> {
    return this.#reporter.reportDue();
  }

  /** Tells the node the last totals, if it can be reached. */
  async stop(): Promise<void> {
    this.#terms.stop();
    await this.#reporter.stop();
  }
}
