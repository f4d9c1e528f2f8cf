import type { Receipt } from '../../../protocols/http402/payment-scheme.ts';
import { MAX_MSAT, maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { PayError } from './errors.ts';
import type { Flow } from './flow.ts';
import type { Price } from './offer.ts';
import { withBody, withPayment, type PaidResponse, type Payment } from './payment.ts';
import { checkOffer } from './quote.ts';
import type { RepeatableRequest } from './request.ts';
import type { Limits } from './terms.ts';

/** The credit is checked this often, and whenever a part of the body comes. */
const CHECK_MS = 250;
/** If nothing came for this time and the credit is used up, the server waits for a payment. */
const PAUSED_MS = 1_000;
/** After a top-up that brought nothing, such as one that the server did not answer. */
const RETRY_MS = 500;

export interface StreamOptions {
  readonly request: RepeatableRequest;
  readonly price: Price;
  readonly flow: Flow;
  readonly receipt: Receipt | undefined;
  /** When the request was sent. */
  readonly sentAtMs: number;
  readonly limits: Limits;
}

/**
 * Returns what an answer has cost whose first byte has just come. The receipt has the seconds that are over, and the
 * server does not charge a pause. No server can have worked longer than the request has taken.
 */
export function costUntilNow({
  price,
  receipt,
  sentAtMs,
}: Pick<StreamOptions, 'price' | 'receipt' | 'sentAtMs'>): Msat {
  if (price.per !== 'second') return 0n;
  const takenMs = BigInt(Math.max(Date.now() - sentAtMs, 0) + 1);
  return minOf((price.rateMsat * takenMs + 999n) / 1_000n, BigInt(receipt?.spentMsat ?? 0) + price.rateMsat);
}

/**
 * An answer that costs by the second or byte. While its body flows, more is paid before the credit is used up. All
 * of it may cost as much as a request may: then the body ends with an error.
 */
export class PaidStream implements Payment {
  readonly #options: StreamOptions;
  readonly #response: Response;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #pace: Pace;
  readonly #timer: ReturnType<typeof setInterval>;
  /** What was taken of the credit for this answer. */
  #spentMsat: Msat = 0n;
  /** What it has cost beside that, in thousandths of a millisatoshi. */
  #due = 0n;
  /** What is not taken of the credit yet: the time until its first byte, or bytes that came during a top-up. */
  #owedMsat: Msat;
  #countedMs = Date.now();
  #lastPartMs = Date.now();
  /** The top-up that is under way. */
  #topUpMsat: Msat | undefined;
  /** Why nothing more can be paid. What is left of the credit is still used. */
  #refusal: PayError | undefined;
  #ended: Promise<void> | undefined;
  /** Why the body ended early. */
  #stoppedBy: PayError | undefined;

  constructor(response: Response, body: ReadableStream<Uint8Array>, options: StreamOptions) {
    this.#options = options;
    this.#response = response;
    this.#reader = body.getReader();
    this.#pace = new Pace(response, options.price);
    this.#owedMsat = costUntilNow(options);
    this.#timer = setInterval(() => this.#check(), CHECK_MS);
  }

  get msat(): Msat {
    return this.#spentMsat;
  }

  get leftMsat(): Msat {
    return this.#options.flow.restMsat;
  }

  get msatPerSecond(): Msat | undefined {
    const { per, rateMsat } = this.#options.price;
    return per === 'second' ? rateMsat : undefined;
  }

  get paidMsat(): Msat {
    return this.#options.flow.paidMsat;
  }

  get paymentHash(): string {
    return this.#options.flow.paymentHash;
  }

  get channel(): string | undefined {
    return this.#options.flow.channel;
  }

  /** Returns the response, whose body is metered as it is read. Rejects with `PayError` if it costs too much. */
  async answer(): Promise<PaidResponse> {
    const { request, price, limits } = this.#options;
    try {
      // The receipt may be the first to say the price.
      checkOffer(request, { price }, limits);
    } catch (error) {
      await this.#leave(error);
      throw error instanceof PayError ? error.after(this) : error;
    }
    const body = new ReadableStream<Uint8Array>(
      { pull: (controller) => this.#pull(controller), cancel: (reason) => this.#leave(reason) },
      { highWaterMark: 0 },
    );
    return withPayment(withBody(this.#response, body), this);
  }

  async #pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    const { done, value } = await this.#reader.read().catch((error: unknown) => {
      void (this.#options.request.signal?.aborted === true ? this.#leave(error) : this.#end());
      throw error;
    });
    if (value !== undefined) {
      this.#lastPartMs = Date.now();
      if (this.#options.price.per === 'byte') this.#count(BigInt(value.byteLength) * 1_000n);
      controller.enqueue(value);
      this.#check();
    }
    if (!done) return;
    await this.#end();
    if (this.#stoppedBy !== undefined) throw this.#stoppedBy;
    controller.close();
  }

  /** Ends the answer, and resolves when it is known what all of it has cost. */
  #end(reason?: unknown, unseenMsat: Msat = 0n): Promise<void> {
    this.#ended ??= this.#finish(reason, unseenMsat);
    return this.#ended;
  }

  /** Ends the answer before the server does. That hears of it within a second, and its bytes may wait in buffers. */
  #leave(reason: unknown): Promise<void> {
    const { price, flow } = this.#options;
    return this.#end(reason, price.per === 'second' ? price.rateMsat : flow.leftMsat);
  }

  async #finish(reason: unknown, unseenMsat: Msat): Promise<void> {
    clearInterval(this.#timer);
    this.#countTime();
    // A broken connection has told the reader already.
    await this.#reader.cancel(reason).catch(() => undefined);
    this.#spentMsat += await this.#options.flow.end(this.#spentMsat, unseenMsat + this.#owedMsat);
  }

  #stop(error: PayError): void {
    this.#stoppedBy = error;
    void this.#leave(error);
  }

  #countTime(): void {
    if (this.#options.price.per !== 'second') return;
    const nowMs = Date.now();
    this.#count(BigInt(nowMs - this.#countedMs));
    this.#countedMs = nowMs;
  }

  /** Takes from the credit what so many thousandths of a second or byte cost. */
  #count(thousandths: bigint): void {
    const { price, flow } = this.#options;
    this.#due += thousandths * price.rateMsat;
    // The server pauses when the credit is used up, and takes nothing then.
    const availableMsat = minOf(flow.leftMsat, (this.#pace.totalMsat ?? MAX_MSAT) - this.#spentMsat);
    const costMsat = this.#owedMsat + this.#due / 1_000n;
    const takenMsat = minOf(costMsat, availableMsat);
    // The bytes that a top-up has bought may arrive before its receipt.
    const earlyMsat = price.per === 'byte' ? (this.#topUpMsat ?? 0n) : 0n;
    this.#owedMsat = minOf(costMsat - takenMsat, maxOf(this.#owedMsat - takenMsat, earlyMsat));
    this.#due %= 1_000n;
    this.#spentMsat += takenMsat;
    flow.spend(takenMsat);
  }

  #check(): void {
    this.#countTime();
    const { price, flow, limits } = this.#options;
    const { per, rateMsat, entryMsat } = price;
    const { leftMsat } = flow;
    const nextMsat = per === 'second' ? (rateMsat * BigInt(CHECK_MS)) / 1_000n : 0n;
    if (this.#spentMsat + nextMsat > limits.perRequestMsat) return this.#stop(this.#tooDear());
    const neededMsat = limits.perRequestMsat - this.#spentMsat - leftMsat;
    const refusal = this.#refusal ?? (neededMsat < entryMsat ? this.#tooDear() : undefined);
    if (refusal !== undefined) {
      // The last of the credit may be enough for the end of the answer.
      if (leftMsat < entryMsat && Date.now() - this.#lastPartMs > PAUSED_MS) this.#stop(refusal);
      return;
    }
    const secondMsat = this.#pace.secondMsat(this.#spentMsat);
    const missingMsat = this.#pace.missingMsat(this.#spentMsat + leftMsat);
    const { leastMsat, amountMsat } = flow.step({ unitMsat: entryMsat, secondMsat, missingMsat });
    if (this.#topUpMsat !== undefined || leftMsat > leastMsat || missingMsat === 0n) return;
    void this.#topUp(minOf(amountMsat, neededMsat));
  }

  #tooDear(): PayError {
    const { request, limits } = this.#options;
    const [cost, limit] = [formatMsat(this.#spentMsat), formatMsat(limits.perRequestMsat)];
    const { paidMsat: amountMsat, paymentHash } = this;
    const source = amountMsat === 0n ? ' of earlier credit' : '';
    const message = `the response of ${request.url.host} has cost ${cost}${source} so far, and the limit per request is ${limit}`;
    return new PayError('too_dear', message, {
      hint: 'raise `budget.perRequestSat` for longer responses',
      payment: amountMsat === 0n ? undefined : { amountMsat, paymentHash },
    });
  }

  async #topUp(amountMsat: Msat): Promise<void> {
    this.#topUpMsat = amountMsat;
    let paidMsat: Msat = 0n;
    try {
      paidMsat = await this.#options.flow.pay(amountMsat);
    } catch (error) {
      // After any other error, such as a lost connection, it is tried again.
      if (error instanceof PayError && error.code !== 'payment_unknown') this.#refusal = error;
    }
    if (paidMsat === 0n) await sleep(foregroundClock, RETRY_MS);
    if (this.#ended === undefined) this.#count(0n);
    this.#topUpMsat = undefined;
  }
}

const SECOND_MS = 1_000;

/** Measures what an answer costs in a second, and what the rest of it will cost. */
class Pace {
  /** What all of the answer costs. Undefined if the server does not say how long it is. */
  readonly totalMsat: Msat | undefined;
  #beganMs = Date.now();
  #fromMsat: Msat = 0n;
  #secondBeforeMsat: Msat = 0n;

  constructor({ headers }: Response, { per, rateMsat }: Price) {
    // Of a compressed answer, these are the bytes that are charged. The reader gets more.
    const length = headers.get('content-length') ?? '';
    this.totalMsat = per === 'byte' && /^\d{1,15}$/.test(length) ? BigInt(length) * rateMsat : undefined;
  }

  /** Returns what more must be paid until the end. Undefined if nobody knows. */
  missingMsat(paidMsat: Msat): Msat | undefined {
    return this.totalMsat === undefined ? undefined : maxOf(this.totalMsat - paidMsat, 0n);
  }

  /** Returns what this second has cost so far, or the one before it if that was more. */
  secondMsat(spentMsat: Msat): Msat {
    const nowMs = Date.now();
    if (nowMs - this.#beganMs >= SECOND_MS) {
      this.#secondBeforeMsat = spentMsat - this.#fromMsat;
      [this.#beganMs, this.#fromMsat] = [nowMs, spentMsat];
    }
    return maxOf(spentMsat - this.#fromMsat, this.#secondBeforeMsat);
  }
}
