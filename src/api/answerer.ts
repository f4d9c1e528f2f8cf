import { RunnelError } from '../../protocols/errors.ts';
import { Hangup } from '../common/hangup.ts';
import { mayHaveWays } from '../common/input/payment-code.ts';
import { refundAmountsOf } from '../common/paid-amount.ts';
import { during } from '../common/runtime/activity.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { safeDecode } from './compiled.ts';
import type { CoreContract, Input, Output } from './contract.ts';
import { ApiError, invalidRequest, problemsOf, type InputProblem } from './errors.ts';
import type { NodeEvents } from './events.ts';
import { errorWithoutFunds, outputWithoutFunds } from './hidden-funds.ts';
import { isLongMethod, Turns } from './long-calls.ts';
import { longListsOf, sliced } from './long-lists.ts';
import type { Answers, Methods } from './method.ts';
import { outputJson, outputJsonSteps } from './output-json.ts';
import { PAY_GRACE_MS, PaymentWaiters, type Underway } from './payment-waiters.ts';
import { withShortfall } from './refund-shortfall.ts';
import { isAllowed, requireRight } from './rights.ts';
import type { Token } from './tokens/token.ts';

const PAY_TIMEOUT_SECONDS = 60;

type Api = Answers<Pick<CoreContract, 'payment' | 'invoices' | 'probes' | 'channels' | 'channel'>>;

export interface MethodCall<Name extends string = string> {
  readonly name: Name;
  /** The input is JSON that nobody has checked yet. */
  readonly json: unknown;
  /** An HTTP request may have put its input in the wrong place. The error names this together with wrong fields. */
  readonly problems?: readonly InputProblem[];
  /** The full-access token is undefined here. */
  readonly caller: Token | undefined;
  readonly hangup: Hangup;
}

/** Answers the contract's methods. HTTP requests and streams of calls both end here, so they keep the same rules. */
export class Answerer<Table extends Methods> {
  readonly #contract: Table;
  readonly #api: Api & Answers<Table>;
  readonly #waiters: PaymentWaiters;
  readonly #longPolls = new Set<Hangup>();
  readonly #turns = new Turns();
  #isClosed = false;

  constructor(contract: Table, api: Api & Answers<Table>, events: NodeEvents, clock: Clock) {
    this.#contract = contract;
    this.#api = api;
    this.#waiters = new PaymentWaiters(events, clock);
  }

  /** Resolves with the output as JSON. Rejects with `ApiError` for a missing right or a wrong input, or as the node does. */
  async answer(call: MethodCall<keyof Table & string>): Promise<unknown> {
    const built = isLongMethod(call.name) ? new Hangup() : undefined;
    try {
      if (built !== undefined) {
        await this.#turns.take(call.caller?.id, built);
        if (call.hangup.hasHappened) throw new RunnelError('request_abandoned', 'the caller has disconnected');
      }
      const { output: schema } = this.#contract[call.name] as Methods[string];
      const output = await this.run(call);
      return longListsOf(output).length === 0
        ? outputJson(schema, output)
        : await sliced(outputJsonSteps(schema, output));
    } finally {
      built?.announce();
    }
  }

  /** Like `answer`, but resolves with the output as the node gives it, whose amounts are bigint. */
  run(call: MethodCall<keyof Table & string>): Promise<unknown> {
    const running = during(`API call ${call.name}`, () => this.#run(call));
    if (isAllowed(call.caller, ['read'])) return running;
    return running.then(outputWithoutFunds, (error: unknown) => Promise.reject(errorWithoutFunds(error)));
  }

  async #run({ name, json, problems = [], caller, hangup }: MethodCall<keyof Table & string>): Promise<unknown> {
    const spec = this.#contract[name] as Methods[string];
    requireRight(caller, spec.needs, name);
    const { data: input, error } = safeDecode(spec.input, json);
    if (error !== undefined || problems.length > 0) {
      throw invalidRequest([...problems, ...(error === undefined ? [] : problemsOf(error))]);
    }
    const call = this.#api[name] as (input: unknown, caller: Token | undefined, hangup: Hangup) => Promise<unknown>;
    if ((input as { waitSeconds?: number }).waitSeconds !== undefined)
      return this.#longPoll(hangup, (own) => call(input, caller, own));
    const look = spec.waitsFor && lookAt[spec.waitsFor];
    const { timeoutSeconds = PAY_TIMEOUT_SECONDS } = input as { timeoutSeconds?: number };
    const begin = (own: Hangup): Promise<unknown> => call(input, caller, own);
    // Such a call waits for each of its payments by itself.
    const isLong = name === 'pay' && mayHaveWays((input as Input<'pay'>).invoice);
    const output = await (look === undefined
      ? begin(hangup)
      : this.#waiters.settled({
          begin: () => (isLong ? this.#longPoll(hangup, begin) : begin(hangup)) as Promise<Underway>,
          look: (begun) => look(this.#api, begun),
          ...(spec.waitsFor === 'part' && { isOver: hasPartFailed }),
          timeoutMs: timeoutSeconds * 1_000 + PAY_GRACE_MS,
          hangup,
        }));
    if (spec.waitsFor !== 'refund') return output;
    return withShortfall(this.#api, input as Input<'refund'>, output as Output<'refund'>);
  }

  /** Answers the calls that wait with the present state. */
  close(): void {
    this.#isClosed = true;
    this.#waiters.close();
    for (const poll of this.#longPolls) poll.announce();
  }

  /** Runs a call with a hangup that `close` announces too, so that its wait does not delay the node's stop. */
  async #longPoll(hangup: Hangup, call: (own: Hangup) => Promise<unknown>): Promise<unknown> {
    if (this.#isClosed) throw stopping();
    const own = new Hangup();
    const passOn = (): void => own.announce();
    if (hangup.hasHappened) passOn();
    hangup.listeners.add(passOn);
    this.#longPolls.add(own);
    try {
      return await call(own);
    } catch (error) {
      throw this.#isClosed && error instanceof RunnelError && error.code === 'request_abandoned' ? stopping() : error;
    } finally {
      hangup.listeners.delete(passOn);
      this.#longPolls.delete(own);
    }
  }
}

const stopping = (): ApiError => new ApiError('unavailable', 'node_stopping', 'the node is stopping');

/** Looks up the present state of what a method waits for. */
const lookAt = {
  payment: (api: Api, { paymentHash }: Underway): Promise<Underway> => api.payment({ paymentHash }),
  part: lookAtPart,
  refund: lookAtRefund,
  probe: lookAtProbe,
};

/** A failed payment may have been replaced by another caller's, which lacks this call's part. */
async function lookAtPart(api: Api, begun: Underway): Promise<Underway> {
  const { paymentHash, attempt } = begun as Output<'sendroute'>;
  const part = { ...(await api.payment({ paymentHash })), attempt };
  return attempt < part.attempts.length ? part : begun;
}

/** The caller must learn of a failed part at once, to replace it while the payee still waits for the rest. */
function hasPartFailed(payment: Underway): boolean {
  const { attempts, attempt } = payment as Output<'sendroute'>;
  return attempts[attempt]?.status === 'failed';
}

async function lookAtRefund(api: Api, { paymentHash: returnHash }: Underway): Promise<Output<'refund'>> {
  const payment = await api.payment({ paymentHash: returnHash });
  const { invoices } = await api.invoices({ paymentHash: payment.refundOf });
  return { ...payment, ...refundAmountsOf(invoices[0] ?? {}) };
}

async function lookAtProbe(api: Api, { paymentHash }: Underway): Promise<Underway> {
  const {
    probes: [probe],
  } = await api.probes({ paymentHash });
  if (probe === undefined)
    throw new ApiError('notFound', 'probe_unknown', `no probe has the payment hash ${paymentHash}`);
  return probe;
}
