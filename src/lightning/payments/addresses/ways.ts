/** The rule for a payment request that offers several ways to pay: a `bitcoin:` URI, or a Lightning address. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { everyWayFailed } from '../../../common/every-way.ts';
import type { Resolved } from './addresses.ts';
import { AddressError } from './errors.ts';

export interface Way {
  /** Messages call the way by this name. */
  readonly name: string;
  /** Returns the way's invoice or offer. If other ways are waiting, `seconds` is this way's share of the time. */
  find(seconds: number | undefined): Promise<Resolved>;
}

/**
 * After an error with one of these codes, nothing has been sent, and the cause lies in the way itself. Any other error
 * ends the search: a payment that is in flight or paid, a budget, a missing amount, a fault of the node.
 */
const UNUSABLE =
  /^(?:address_(?!unproven)|bolt12_|invoice_|rate_|request_(?!abandoned)|(?:amount_not_asked|code_own|invalid_request|no_route|parts_required|paths_unusable|payee_is_self|payment_failed|payment_hash_used)$)/;

export const ON_CHAIN = 'only `runnel withdraw` pays on chain';

/** Hands out the ways of one request in order, each only after the previous one has failed for good. */
export class Ways {
  readonly #secondsLeft: () => number;
  readonly #isAbandoned: () => boolean;
  readonly #waiting: Way[] = [];
  readonly #failures: (readonly [name: string, error: RunnelError])[] = [];
  readonly #skipped: (readonly [name: string, cause: string])[] = [];
  #currentName = '';
  #isExhausted = false;

  constructor(secondsLeft: () => number = () => Infinity, isAbandoned: () => boolean = () => false) {
    this.#isAbandoned = isAbandoned;
    this.#secondsLeft = secondsLeft;
  }

  add(...ways: readonly Way[]): void {
    this.#waiting.push(...ways);
  }

  /** Notes a way that must not be tried, so that the final error names it. */
  skip(name: string, cause: string): void {
    this.#skipped.push([name, cause]);
  }

  get isFirst(): boolean {
    return this.#failures.length === 0;
  }

  /** Whether other ways follow the current one. */
  get hasMore(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether every way has failed. */
  get isExhausted(): boolean {
    return this.#isExhausted;
  }

  /** The current way's share of the remaining time. Otherwise a way that never responds would use all of it. */
  get seconds(): number {
    return Math.max(1, Math.round(this.#secondsLeft() / (this.#waiting.length + 1)));
  }

  /** Notes why the current way cannot be paid. Throws the error again if it must end the search. */
  failed(error: unknown): void {
    if (!(error instanceof RunnelError && UNUSABLE.test(error.code))) throw error;
    this.#failures.push([this.#currentName, error]);
  }

  /** Returns the next way's invoice or offer. If there is none, throws the first way's error, with all causes. */
  async next(): Promise<Resolved> {
    for (let way = this.#waiting.shift(); way !== undefined; way = this.#waiting.shift()) {
      if (!this.isFirst && (this.#secondsLeft() <= 0 || this.#isAbandoned())) {
        this.skip(way.name, 'no time was left to try it');
        continue;
      }
      this.#currentName = way.name;
      try {
        return await way.find(this.hasMore ? this.seconds : undefined);
      } catch (error) {
        this.failed(error);
      }
    }
    this.#isExhausted = true;
    const causes = [...this.#failures.map(([name, { message }]) => [name, message] as const), ...this.#skipped];
    const error = this.#failures[0]?.[1] ?? new AddressError('address_unusable', everyWayFailed(causes));
    // The error keeps its class, code and details, on which its HTTP status and its hint depend.
    if (causes.length > 1) error.message = everyWayFailed(causes);
    throw error;
  }
}
