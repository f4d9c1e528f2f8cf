import { minOf, sumOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { ALLOWANCE_MS } from '../../lightning/payments/http-records/allowance-terms.ts';
import { PayError } from './errors.ts';
import type { Allowed, AllowanceInput, DayLimits, PayerNode } from './node.ts';
import { refusedBy } from './settle.ts';

const DAY_MS = 86_400_000;

/** Money that has left, or may leave until `untilMs`. */
interface Charge {
  readonly host: string;
  readonly amountMsat: Msat;
  readonly untilMs: number;
}

/**
 * Keeps one payer to the limits of a day. The node keeps count, for all programs with the same token. Without a node, or
 * with one that knows no allowances, the program counts by itself.
 */
export class DayBudget {
  readonly limits: DayLimits;
  readonly #timeoutMs: number;
  /** Undefined if the program counts by itself. */
  #node: PayerNode | undefined;
  /** The allowances that no node knows of, by their id. */
  readonly #allowances = new Map<string, Charge>();
  /** The payments by Lightning, by their hash. */
  readonly #payments = new Map<string, Charge>();

  constructor(limits: DayLimits, node: PayerNode | undefined, timeoutMs: number) {
    this.limits = limits;
    this.#node = node?.allowance === undefined ? undefined : node;
    this.#timeoutMs = timeoutMs;
  }

  /** True unless the program is known to count by itself. */
  get isAtNode(): boolean {
    return this.#node !== undefined;
  }

  /** Returns the limits that the node is to keep for a payment by Lightning. */
  limitsFor(host: string): DayLimits {
    return this.#less(host, [...recent(this.#allowances).values()]);
  }

  /** Notes a payment by Lightning, with its fee. */
  notePayment(paymentHash: string, host: string, amountMsat: Msat): void {
    recent(this.#payments).set(paymentHash, { host, amountMsat, untilMs: Date.now() });
  }

  /** Sets an allowance, as the API's method `allowance` does. Rejects with `PayError`. */
  async allow(input: Omit<AllowanceInput, keyof DayLimits>): Promise<Allowed> {
    try {
      const allowed = await this.#node?.allowance?.({ ...input, ...this.limits }, AbortSignal.timeout(this.#timeoutMs));
      if (allowed !== undefined) return allowed;
    } catch (error) {
      if ((error as { readonly kind?: unknown }).kind !== 'notFound') throw refusedBy(error);
      this.#node = undefined;
    }
    return this.#allowHere(input);
  }

  #allowHere({ id, url, amountMsat: wantedMsat, leastMsat }: Omit<AllowanceInput, keyof DayLimits>): Allowed {
    const { host } = new URL(url);
    const { amountMsat: hadMsat = 0n, untilMs = Date.now() + ALLOWANCE_MS } = this.#allowances.get(id) ?? {};
    const left = this.#less(host, [...recent(this.#allowances).values(), ...recent(this.#payments).values()]);
    const leftMsat = minOf(left.perDayMsat, left.perHostDayMsat);
    const amountMsat = minOf(wantedMsat, hadMsat + leftMsat);
    if (amountMsat < leastMsat) {
      const [needed, rest] = [formatMsat(leastMsat - hadMsat), formatMsat(leftMsat)];
      const message = `${host} wants ${needed} more, but the daily budget has only ${rest} left for it`;
      throw new PayError('budget_exceeded', message, { hint: 'raise `budget.perDaySat` or `budget.perHostDaySat`' });
    }
    this.#allowances.set(id, { host, amountMsat, untilMs });
    return { amountMsat };
  }

  #less(host: string, charges: readonly Charge[]): DayLimits {
    const less = (limitMsat: Msat, some: readonly Charge[]): Msat =>
      limitMsat - minOf(limitMsat, sumOf(some.map(({ amountMsat }) => amountMsat)));
    const ofHost = charges.filter((charge) => charge.host === host);
    return {
      perDayMsat: less(this.limits.perDayMsat, charges),
      perHostDayMsat: less(this.limits.perHostDayMsat, ofHost),
    };
  }
}

/** Deletes the charges that count no more, and returns the others. The oldest come first. */
function recent(charges: Map<string, Charge>): Map<string, Charge> {
  for (const [id, { untilMs }] of charges) {
    if (untilMs > Date.now() - DAY_MS) break;
    charges.delete(id);
  }
  return charges;
}
