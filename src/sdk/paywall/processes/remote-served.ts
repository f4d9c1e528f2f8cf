import { maxOf, type Msat } from '../../../../protocols/units.ts';
import type { Answer } from '../admission/answer.ts';
import type { Admission } from '../admission/cashier.ts';
import type { PauseNotice } from '../admission/holder.ts';
import { MAX_KEPT_BYTES } from '../credit/kept-answers.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import { expectChargeable, notOpen } from '../visit/priced.ts';
import { outOfOrder, Served, type Begun } from '../visit/served.ts';
import type { Meter } from '../visit/visit.ts';
import type { LeaderLink } from './leader-link.ts';
import { copyOf, type Call, type Reply, type RequestCopy, type Results } from './messages.ts';

/** Resolves with the link to the leader, or with undefined if there is none in time. */
export type FindLeader = () => Promise<LeaderLink | undefined>;

let lastVisit = 0;

/**
 * A request that a follower serves while the leader keeps its account. If the leader ends, the next one admits the
 * request again, so that its answer goes on.
 */
export class RemoteServed extends Served implements Meter {
  isMetered = false;
  isKept = false;
  chargedMsat: Msat = 0n;
  leftMsat: Msat = 0n;
  readonly #visit = ++lastVisit;
  readonly #request: PaidRequest;
  /** The request as it came: its handler may change it. */
  readonly #copy: RequestCopy;
  readonly #tariff: Tariff;
  readonly #findLeader: FindLeader;
  /** The leader that has admitted the request, or the answer that the request gets instead. */
  #admitted: Promise<LeaderLink | Answer>;
  #state: 'handling' | 'flowing' | 'ended' = 'handling';
  /** What the request is known to have paid. */
  #paidMsat: Msat = 0n;
  #finished: Promise<boolean> | undefined;
  #stopListening = (): void => {};

  static async admit(request: PaidRequest, tariff: Tariff, findLeader: FindLeader): Promise<Admission> {
    const served = new RemoteServed(request, tariff, findLeader);
    const admitted = await served.#admitted;
    return 'status' in admitted ? admitted : served;
  }

  private constructor(request: PaidRequest, tariff: Tariff, findLeader: FindLeader) {
    super();
    this.#request = request;
    this.#copy = copyOf(request);
    this.#tariff = tariff;
    this.#findLeader = findLeader;
    this.#admitted = this.#admit(undefined);
  }

  get meter(): Meter {
    return this;
  }

  charge(amountMsat: Msat): void {
    if (this.#tariff.unit !== 'maximum') throw notOpen();
    expectChargeable(amountMsat, this.chargedMsat, this.#tariff.rateMsat);
    if (this.#state !== 'ended') this.chargedMsat += amountMsat;
  }

  async begin(wholeAnswer: () => Answer | undefined, status?: number): Promise<Begun> {
    // Most handlers end their answer in the turn in which they begin it.
    if (this.isKept) await new Promise(setImmediate);
    const whole = this.isKept ? wholeAnswer() : undefined;
    // One byte more than is kept tells the leader that the answer is whole, and too large.
    const answer = whole && { ...whole, body: whole.body.slice(0, MAX_KEPT_BYTES + 1) };
    const { chargedMsat } = this;
    const reply = await this.#ask({ type: 'begin', chargedMsat, route: this.#request.route, status, answer });
    const begun = 'result' in reply ? reply.result : { answer: reply };
    if ('answer' in begun || !this.isMetered) this.#end();
    else this.#state = 'flowing';
    this.#paidMsat = chargedMsat;
    return begun;
  }

  async pass(bytes: number, onPause: (notice: PauseNotice) => void): Promise<number> {
    if (this.#state === 'ended') return 0;
    const reply = await this.#ask({ type: 'pass', chargedMsat: this.chargedMsat, bytes }, onPause);
    if (this.#tariff.unit !== 'maximum') this.#paidMsat = this.chargedMsat;
    return 'result' in reply ? reply.result : 0;
  }

  finish(): Promise<boolean> {
    this.#finished ??= this.#state === 'ended' ? Promise.resolve(true) : this.#finish();
    return this.#finished;
  }

  cancel(): void {
    if (this.#state === 'ended') return;
    this.#end();
    void this.#ask({ type: 'cancel' });
  }

  async #finish(): Promise<boolean> {
    const reply = await this.#ask({ type: 'finish', chargedMsat: this.chargedMsat });
    this.#end();
    return 'result' in reply && reply.result;
  }

  #end(): void {
    this.#state = 'ended';
    this.#stopListening();
  }

  /** Asks the leader that has the request, and the next one if that ends first. */
  async #ask<Asked extends Call>(
    call: Asked,
    onPause?: (notice: PauseNotice) => void,
  ): Promise<Reply<Results[Asked['type']]> | Answer> {
    try {
      for (let admitted; admitted !== this.#admitted;) {
        admitted = this.#admitted;
        const link = await admitted;
        if ('status' in link) return link;
        const reply = await link.call(this.#visit, call, onPause);
        if (reply !== undefined) return this.#hear(reply);
      }
    } catch {
      // The leader has told its own `onProblem` why it cannot write.
    }
    return outOfOrder;
  }

  async #admit(resumedMsat: Msat | undefined): Promise<LeaderLink | Answer> {
    const call = { type: 'admit', request: this.#copy, tariff: this.#tariff, resumedMsat } as const;
    for (let link = await this.#findLeader(); link !== undefined; link = await this.#findLeader()) {
      const reply = await link.call(this.#visit, call);
      if (reply === undefined) continue;
      const { result } = this.#hear(reply);
      if ('answer' in result) return result.answer;
      if (resumedMsat === undefined) Object.assign(this, result);
      if (this.#state === 'flowing') {
        const { chargedMsat } = this;
        const { route } = this.#request;
        await link.call(this.#visit, { type: 'begin', chargedMsat, route, status: undefined, answer: undefined });
      }
      if (link.hasEnded) continue;
      if (this.#state !== 'ended') this.#resumeAfter(link);
      return link;
    }
    return outOfOrder;
  }

  #resumeAfter({ onEnd }: LeaderLink): void {
    const resume = (): void => void (this.#admitted = this.#admit(this.#paidMsat).catch(() => outOfOrder));
    onEnd.add(resume);
    this.#stopListening = () => void onEnd.delete(resume);
  }

  #hear<Result>(reply: Reply<Result>): Reply<Result> {
    // Under a maximum, the handler may have charged more since the call.
    this.chargedMsat = maxOf(this.chargedMsat, reply.chargedMsat);
    this.leftMsat = reply.leftMsat;
    return reply;
  }
}
