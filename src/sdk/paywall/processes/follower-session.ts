import type { Socket } from 'node:net';
import type { BrowserCashier } from '../browser/browser-cashier.ts';
import { PaywallError } from '../errors.ts';
import type { CheckedOptions } from '../options.ts';
import type { Tariff } from '../prices.ts';
import { Served } from '../visit/served.ts';
import { shopOf, type Call, type Reply, type Results, type ToFollower, type ToLeader } from './messages.ts';
import { MessageSocket } from './socket.ts';

/** A request that a follower serves. */
interface FollowerVisit {
  readonly served: Served;
  readonly tariff: Tariff;
  readonly request: { route: string };
  hasBegun: boolean;
}

/** The leader's side of the connection with one follower: it keeps the accounts of that process's requests. */
export class FollowerSession {
  readonly #cashier: BrowserCashier;
  readonly #onProblem: CheckedOptions['onProblem'];
  readonly #socket: MessageSocket<ToLeader, ToFollower>;
  readonly #visits = new Map<number, FollowerVisit>();
  #state: 'serving' | 'handingOver' | 'ended' = 'serving';

  constructor(socket: Socket, cashier: BrowserCashier, options: CheckedOptions) {
    this.#cashier = cashier;
    this.#onProblem = options.onProblem;
    this.#socket = new MessageSocket(socket, (message) => void this.#hear(message));
    this.#socket.send({ type: 'hello', shop: shopOf(options) });
    socket.on('close', () => this.#end(this.#state === 'serving' ? 'followerGone' : 'leaderGone'));
  }

  /**
   * Leaves the follower's requests to the next leader. The follower first hears of all debits that are under way, so
   * that it repeats none of them there.
   */
  async handOver(idle: () => Promise<void>): Promise<void> {
    if (this.#state !== 'serving') return;
    this.#state = 'handingOver';
    await idle();
    await new Promise(setImmediate);
    this.#socket.end();
    this.#end('leaderGone');
  }

  #end(why: 'followerGone' | 'leaderGone'): void {
    this.#state = 'ended';
    for (const { served, hasBegun } of this.#visits.values()) {
      if (hasBegun && why === 'followerGone') void served.finish();
      else served.cancel();
    }
    this.#visits.clear();
  }

  async #hear({ number, visit, call }: ToLeader): Promise<void> {
    if (this.#state !== 'serving') return;
    // A part of an answer may be on its way while its client leaves.
    if (call.type !== 'admit' && !this.#visits.has(visit))
      return this.#socket.send({ type: 'failed', number, reason: 'the request has ended' });
    try {
      const reply = await (call.type === 'admit' ? this.#admit(visit, call) : this.#serve(number, visit, call));
      this.#socket.send({ type: 'reply', number, reply });
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#socket.send({ type: 'failed', number, reason });
      if (this.#state === 'serving') this.#onProblem(new PaywallError('paywall_disk', reason, { cause: error }));
    }
  }

  async #admit(visit: number, call: Extract<Call, { type: 'admit' }>): Promise<Reply<Results['admit']>> {
    const { tariff, resumedMsat } = call;
    const { headers, ...copy } = call.request;
    const request = { route: '', header: (name: string) => headers[name], ...copy };
    const served = await this.#cashier.admit(request, tariff, resumedMsat);
    if (!(served instanceof Served)) return { result: { answer: served }, chargedMsat: 0n, leftMsat: 0n };
    if (this.#state === 'ended') served.cancel();
    else this.#visits.set(visit, { served, tariff, request, hasBegun: false });
    return replyOf(served, { isMetered: served.isMetered, isKept: served.isKept });
  }

  async #serve(number: number, id: number, call: Exclude<Call, { type: 'admit' }>): Promise<Reply<unknown>> {
    const visit = this.#visits.get(id) as FollowerVisit;
    const { served, tariff, request } = visit;
    if (call.type === 'cancel' || call.type === 'finish') this.#visits.delete(id);
    if (call.type === 'cancel') return replyOf(served, served.cancel());
    if (tariff.unit === 'maximum') served.meter.charge(call.chargedMsat - served.meter.chargedMsat);
    if (call.type === 'finish') return replyOf(served, await served.finish());
    if (call.type === 'pass') {
      const count = await served.pass(call.bytes, (notice) => this.#socket.send({ type: 'paused', number, notice }));
      return replyOf(served, count);
    }
    request.route = call.route;
    visit.hasBegun = true;
    const begun = await served.begin(() => call.answer, call.status);
    if ('answer' in begun || !served.isMetered) this.#visits.delete(id);
    return replyOf(served, begun);
  }
}

const replyOf = <Result>({ meter: { chargedMsat, leftMsat } }: Served, result: Result): Reply<Result> => ({
  result,
  chargedMsat,
  leftMsat,
});
