/** Keeps payments under way while daemons fail. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Msat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Output } from '../../../sdk/client/client.ts';
import type { Seeded } from '../../testing/seeded.ts';
import type { NodeProcess } from '../node-process.ts';
import { makePayment, receivedBy, type PaymentOutcome } from '../payments.ts';
import { waitUntil } from '../wait.ts';

/** Some of these amounts have an output in the commitment, and some are dust. */
const [LEAST_MSAT, MOST_MSAT] = [1_000, 1_000_000];
const PAUSE_MS = 50;
const PAYMENT_TIMEOUT_SECONDS = 1;
const PATIENCE_MS = 90_000;

export interface Paid extends PaymentOutcome {
  readonly paymentHash: string;
}

type Pair = readonly [NodeProcess, NodeProcess];

/**
 * Has pairs of nodes pay each other. Like an app, it pays the same invoice again after each error, until payer and payee
 * both say that it is paid. So these answers alone tell what each balance must be.
 */
export class SteadyPayments {
  readonly paid: Paid[] = [];
  /** Counts the tries that were repeated, by their reason. */
  readonly repeated = new Map<string, number>();
  readonly #pairs: readonly Pair[];
  readonly #random: Seeded;
  /** The time at which the last paid invoice was asked for, by payer and payee. */
  readonly #askedAtMs = new Map<string, number>();
  /** The reason of each invoice's last try, while it is not paid. */
  readonly #waiting = new Map<object, string>();
  #state: 'paying' | 'finishing' | 'closed' = 'finishing';
  #loops = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(pairs: readonly Pair[], random: Seeded) {
    this.#pairs = pairs;
    this.#random = random;
  }

  start(): void {
    this.#state = 'paying';
    for (const [a, b] of bothWays(this.#pairs)) {
      this.#loops++;
      void this.#keepPaying(a, b)
        .catch((error: unknown) => (this.#failure ??= { error }))
        .finally(() => this.#loops--);
    }
  }

  /** Waits until each of these pairs has paid, in both directions, an invoice that was asked for after this call. */
  goOn(pairs = this.#pairs): Promise<void> {
    const sinceMs = performance.now();
    return this.#until('payments go on', () =>
      bothWays(pairs).every(([from, to]) => (this.#askedAtMs.get(wayOf(from, to)) ?? 0) > sinceMs),
    );
  }

  /** Asks for no more invoices, and waits until all are paid. */
  finish(): Promise<void> {
    this.#state = 'finishing';
    return this.#until('all invoices are paid', () => this.#loops === 0);
  }

  /** Gives up the invoices that are not paid. */
  close(): void {
    this.#state = 'closed';
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    return waitUntil(what, PATIENCE_MS, () => {
      if (this.#failure !== undefined) throw this.#failure.error;
      return holds() ? undefined : [...this.#waiting.values()].join('; ') || 'a node does not answer';
    });
  }

  /** The direction changes with each payment, so that no channel runs dry. */
  async #keepPaying(from: NodeProcess, to: NodeProcess): Promise<void> {
    for (; this.#state === 'paying'; [from, to] = [to, from]) {
      await this.#pay(from, to, BigInt(this.#random.between(LEAST_MSAT, MOST_MSAT)));
      await sleep(PAUSE_MS);
    }
  }

  async #pay(from: NodeProcess, to: NodeProcess, amountMsat: Msat): Promise<void> {
    const key = {};
    const way = wayOf(from, to);
    const repeat = (reason: string, message: string): Promise<void> => {
      this.repeated.set(reason, (this.repeated.get(reason) ?? 0) + 1);
      this.#waiting.set(key, `${way}: ${message}`);
      return sleep(PAUSE_MS);
    };
    let made: Output<'invoice'> | undefined;
    let outcome: PaymentOutcome | undefined;
    let askedAtMs = 0;
    while (this.#state !== 'closed') {
      try {
        if (made === undefined) askedAtMs = performance.now();
        made ??= await to.client.invoice({ amountMsat, description: `from ${from.name}` });
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        await repeat(error.code, error.message);
        continue;
      }
      const { invoice = '', paymentHash } = made;
      if (outcome?.status !== 'succeeded')
        outcome = await makePayment(from, to, { kind: 'invoice', amountMsat, invoice }, PAYMENT_TIMEOUT_SECONDS);
      const receivedMsat = outcome.receivedMsat ?? (await receivedBy(to, paymentHash));
      if (outcome.status === 'succeeded' && receivedMsat !== undefined) {
        this.paid.push({ paymentHash, ...outcome, receivedMsat });
        this.#askedAtMs.set(way, Math.max(askedAtMs, this.#askedAtMs.get(way) ?? 0));
        this.#waiting.delete(key);
        return;
      }
      const reason = outcome.reason ?? (outcome.status === 'succeeded' ? 'payee_silent' : outcome.status);
      await repeat(reason, `${paymentHash}: ${outcome.failure ?? reason}`);
    }
  }
}

const wayOf = (from: NodeProcess, to: NodeProcess): string => `${from.name} → ${to.name}`;
const bothWays = (pairs: readonly Pair[]): Pair[] =>
  pairs.flatMap(([a, b]): Pair[] => [
    [a, b],
    [b, a],
  ]);
