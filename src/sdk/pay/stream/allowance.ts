import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { ALLOWANCE_MS, type Standing } from '../../../lightning/payments/http-records/allowance-terms.ts';
import type { DayBudget } from '../day-budget.ts';
import type { ChannelMeter } from './channel-meter.ts';

/** A step takes at most this part of the budget, which is what a program blocks for a day if it crashes. */
const STEPS_A_DAY = 16n;

/** One allowance, as the node knows it. */
interface Grant {
  readonly id: string;
  /** Nothing is signed from it after this time. */
  readonly untilMs: number;
  amountMsat: Msat;
  usedMsat: Msat;
}

export interface AllowanceOptions {
  readonly budget: DayBudget;
  readonly url: string;
  readonly channel: string;
  readonly meter: ChannelMeter;
}

/**
 * The part of the day's budget that a program may sign in one stream channel. It is taken before anything is signed, in
 * steps that double, so that few payments wait for the node.
 */
export class Allowance {
  readonly #options: AllowanceOptions;
  #grant: Grant | undefined;
  /** All that the program has signed. */
  #usedMsat: Msat = 0n;
  /** The standing that the node knows. Undefined until the node has said where earlier programs stopped. */
  #told: Standing | undefined;
  #calls: Promise<unknown> = Promise.resolve();

  constructor(options: AllowanceOptions) {
    this.#options = options;
  }

  /** Counts an amount as signed. Returns false if `raise` must be called first. */
  use(amountMsat: Msat): boolean {
    if (amountMsat === 0n) return true;
    const grant = this.#grantFor(amountMsat);
    if (grant === undefined) return false;
    grant.usedMsat += amountMsat;
    this.#usedMsat += amountMsat;
    return true;
  }

  /** Takes more of the budget, unless that has happened meanwhile. Rejects with `PayError` if too little is left. */
  raise(needed: () => Msat): Promise<void> {
    return this.#inTurn(async () => {
      if (needed() === 0n || this.#grantFor(needed()) !== undefined) return;
      if (this.#grant !== undefined && Date.now() >= this.#grant.untilMs) await this.#giveBack();
      this.#grant ??= { id: crypto.randomUUID(), untilMs: Date.now() + ALLOWANCE_MS, amountMsat: 0n, usedMsat: 0n };
      const grant = this.#grant;
      const { perDayMsat, perHostDayMsat } = this.#options.budget.limits;
      const stepMsat = maxOf(needed(), minOf(this.#usedMsat, minOf(perDayMsat, perHostDayMsat) / STEPS_A_DAY));
      // The first call also says what earlier programs have signed and not spent, which may be enough.
      const leastMsat = this.#told === undefined ? 0n : grant.usedMsat + needed();
      await this.#set(grant, maxOf(grant.usedMsat + stepMsat, grant.amountMsat), leastMsat);
    });
  }

  /** Gives back what was not signed, and tells the node where a later program goes on. */
  giveBack(): Promise<void> {
    return this.#inTurn(() => this.#giveBack());
  }

  #grantFor(amountMsat: Msat): Grant | undefined {
    const grant = this.#grant;
    const isEnough = grant !== undefined && grant.usedMsat + amountMsat <= grant.amountMsat;
    return isEnough && Date.now() < grant.untilMs ? grant : undefined;
  }

  async #giveBack(): Promise<void> {
    const grant = this.#grant;
    if (grant === undefined) return;
    this.#grant = undefined;
    await this.#set(grant, grant.usedMsat, 0n);
  }

  async #set(grant: Grant, amountMsat: Msat, leastMsat: Msat): Promise<void> {
    const { budget, url, channel, meter } = this.#options;
    const { standing } = meter;
    // The node forgets a standing after a day, unless it is told again.
    const isNew = this.#told !== undefined && !isSame(this.#told, standing);
    const allowed = await budget.allow({
      id: grant.id,
      url,
      channel,
      amountMsat,
      leastMsat,
      ...(isNew && { standing }),
    });
    grant.amountMsat = allowed.amountMsat;
    const earlier = this.#told === undefined ? allowed.standing : undefined;
    if (earlier !== undefined) meter.resume(earlier);
    this.#told = earlier ?? standing;
  }

  #inTurn(call: () => Promise<void>): Promise<void> {
    const called = this.#calls.then(call);
    this.#calls = called.catch(() => undefined);
    return called;
  }
}

const isSame = (one: Standing, other: Standing): boolean =>
  one.totalMsat === other.totalMsat && one.spentMsat === other.spentMsat && one.unservedMsat === other.unservedMsat;
