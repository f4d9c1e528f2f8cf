/** Requests whose answer costs more the longer it flows. It pauses while the credit is used up. */
import { minOf, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Bill } from './bill.ts';
import { notOpen } from './priced.ts';
import type { Meter, Visit } from './visit.ts';

const SECOND_MS = 1_000;

export interface StreamTerms {
  readonly clock: Clock;
  /** A paused answer ends if no payment comes in this time. */
  readonly pauseMs: number;
}

/** What both kinds have in common: a meter that the handler cannot charge, and the wait for a payment. */
abstract class StreamedVisit implements Visit, Meter {
  readonly isMetered = true;
  protected readonly bill: Bill;
  protected readonly rateMsat: Msat;
  protected readonly terms: StreamTerms;
  #stopWaiting = (): void => {};

  constructor(bill: Bill, rateMsat: Msat, terms: StreamTerms) {
    this.bill = bill;
    this.rateMsat = rateMsat;
    this.terms = terms;
  }

  get meter(): Meter {
    return this;
  }

  get chargedMsat(): Msat {
    return this.bill.chargedMsat;
  }

  get leftMsat(): Msat {
    return this.bill.account.leftMsat;
  }

  charge(): void {
    throw notOpen();
  }

  abstract begin(): Promise<void>;
  abstract pass(bytes: number, onPause: (missingMsat: Msat) => void): number | Promise<number>;

  async finish(): Promise<void> {
    this.#stopWaiting();
    if (!this.bill.isOpen) return;
    this.bill.close();
    if (this.bill.isDue) await this.bill.debit();
  }

  cancel(): void {
    this.#stopWaiting();
    this.bill.forgive();
    this.bill.close();
  }

  /** Returns the time until which a pause that begins now may last. */
  protected endOfPause(): number {
    return this.terms.clock.now() + this.terms.pauseMs;
  }

  /** Resolves with true when the credit may have more, and with false when the time is over or the answer is. */
  protected more(untilMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasMore: boolean): void => {
        stopListening();
        stopTimer();
        resolve(hasMore);
      };
      const { clock } = this.terms;
      const stopListening = this.bill.onMore(() => end(true));
      const stopTimer = clock.setTimer(untilMs - clock.now(), () => end(false));
      this.#stopWaiting = () => end(false);
    });
  }
}

/** Each part of the body is paid for before it leaves. */
export class ByByteVisit extends StreamedVisit {
  begin(): Promise<void> {
    return this.bill.debit();
  }

  async pass(bytes: number, onPause: (missingMsat: Msat) => void): Promise<number> {
    const { bill, rateMsat } = this;
    let untilMs: number | undefined;
    while (bill.isOpen) {
      const affordable = (bill.chargeableMsat + bill.account.freeMsat) / rateMsat;
      const count = minOf(BigInt(bytes), affordable);
      if (count > 0n) {
        const isReserved = bill.reserveFor(count * rateMsat);
        // Another instance may have taken the amount first, and the client may leave meanwhile.
        if (isReserved !== true && !((await isReserved) && bill.isOpen)) continue;
        bill.charge(count * rateMsat);
        await bill.debit();
        return Number(count);
      }
      if (untilMs === undefined) onPause(rateMsat);
      untilMs ??= this.endOfPause();
      if (!(await this.more(untilMs))) break;
    }
    return 0;
  }
}

/**
 * The time from the handler's start to the end of the answer costs something, without the pauses. Each second is
 * reserved ahead and debited when it is over, so a crash of the app costs its owner one second at most.
 */
export class BySecondVisit extends StreamedVisit {
  #secondBeganMs = 0;
  #stopTimer = (): void => {};
  #hasBegun = false;
  #resolveBegun = (): void => {};
  readonly #begun = new Promise<void>((resolve) => (this.#resolveBegun = resolve));
  /** Resolves when the answer goes on, with false if it does not. Undefined unless it is paused. */
  #pause: Promise<boolean> | undefined;
  /** Undefined unless the store is asked for the next second. The answer waits meanwhile, and that time is free. */
  #reserving: Promise<void> | undefined;

  constructor(bill: Bill, rateMsat: Msat, terms: StreamTerms) {
    super(bill, rateMsat, terms);
    this.#nextSecond();
  }

  begin(): Promise<void> {
    this.#hasBegun = true;
    this.#resolveBegun();
    return this.bill.debit();
  }

  pass(bytes: number, onPause: (missingMsat: Msat) => void): number | Promise<number> {
    if (this.#reserving !== undefined) return this.#reserving.then(() => this.pass(bytes, onPause));
    if (this.#pause === undefined) return this.bill.isOpen ? bytes : 0;
    onPause(this.rateMsat);
    return this.#pause.then((goesOn) => (goesOn ? bytes : 0));
  }

  override finish(): Promise<void> {
    this.#stopTimer();
    if (this.#pause === undefined && this.#reserving === undefined && this.bill.isOpen) {
      const elapsedMs = Math.min(SECOND_MS, Math.max(0, this.terms.clock.now() - this.#secondBeganMs));
      this.bill.charge((this.rateMsat * BigInt(Math.ceil(elapsedMs)) + 999n) / 1_000n);
    }
    return super.finish();
  }

  override cancel(): void {
    this.#stopTimer();
    super.cancel();
  }

  #endSecond(): void {
    this.bill.charge(this.rateMsat);
    // Until the answer begins, the handler may still fail, and then nothing is charged.
    if (this.#hasBegun) this.bill.debit().catch(() => this.#end());
    this.#nextSecond();
  }

  #nextSecond(): void {
    const goOn = (isReserved: boolean): void => {
      this.#reserving = undefined;
      if (isReserved && this.bill.isOpen) this.#beginSecond();
      else this.#pause = this.#waitForMore().catch(() => false);
    };
    const isReserved = this.bill.reserveFor(this.rateMsat);
    if (typeof isReserved === 'boolean') goOn(isReserved);
    else this.#reserving = isReserved.then(goOn, () => this.#end());
  }

  #beginSecond(): void {
    this.#pause = undefined;
    this.#secondBeganMs = this.terms.clock.now();
    this.#stopTimer = this.terms.clock.setTimer(SECOND_MS, () => this.#endSecond());
  }

  async #waitForMore(): Promise<boolean> {
    // The payer cannot know that it must pay more before the answer begins, so the time for that counts from then.
    if (!this.#hasBegun) await this.#begun;
    const untilMs = this.endOfPause();
    for (;;) {
      const isReserved = this.bill.reserveFor(this.rateMsat);
      if (isReserved instanceof Promise ? (await isReserved) && this.bill.isOpen : isReserved) break;
      if (!this.bill.isOpen || !(await this.more(untilMs))) return false;
    }
    this.#beginSecond();
    return true;
  }

  /** The store refuses, so nothing more is sold. */
  #end(): void {
    this.#reserving = undefined;
    this.#stopTimer();
    this.bill.close();
    this.#pause = Promise.resolve(false);
  }
}
