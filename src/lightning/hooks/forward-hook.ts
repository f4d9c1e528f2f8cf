/** Holds forwards until a hook resumes, fails or settles them. */
import { equals } from 'uint8arrays';
import type { CircuitEvent, CircuitFailure } from '../../../machines/forwarding/circuit.ts';
import type { CircuitState } from '../../../machines/forwarding/forwarding.machine.ts';
import { failHeightOf, isSettledByHook } from '../../../machines/forwarding/interception.ts';
import { channelFailure } from '../../../machines/forwarding/rules.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { PaymentError } from '../payments/errors.ts';
import type { ForwardRequest, LiveCircuit } from '../payments/forwarding/live-circuit.ts';
import { chainOld } from '../payments/receiving/settling.ts';
import type { StoredCircuit } from '../payments/storage/circuit-store.ts';
import type { CurrentTurn } from '../payments/switch/current-turn.ts';
import type { ChannelDirectory } from '../payments/switch/directory.ts';
import { HookPoint, type HookOptions } from './hook-point.ts';

/**
 * When the hook has gone, its forwards wait this long for the next one, and are then resumed. A program that has paid
 * for a preimage can thus restart and still settle.
 */
export const RETURN_MS = 60_000;
const CHAIN_POLL_MS = 1_000;

export interface ForwardQuestion extends Pick<ForwardRequest, 'channelIndex' | 'htlc' | 'next'> {
  /** Stays the same across restarts. */
  readonly id: string;
  /** The node fails the forward at this height, unless the hook has answered. */
  readonly failHeight: number;
}

export const hookFailures = [
  'temporary_channel_failure',
  'invalid_onion_hmac',
  'invalid_onion_key',
  'invalid_onion_version',
] as const;

export type ForwardAnswer =
  | { readonly action: 'resume' }
  /** Instead of a failure's name, the hook may give an error packet that it has encrypted as the next node. */
  | { readonly action: 'fail'; readonly failure: (typeof hookFailures)[number] | Uint8Array }
  | { readonly action: 'settle'; readonly preimage: Uint8Array };

export interface ForwardHookOptions extends HookOptions {
  readonly currentTurn: CurrentTurn;
  readonly directory: Pick<ChannelDirectory, 'isChainOld' | 'lossOf'>;
  readonly clock: Clock;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
}

export interface CircuitSteps {
  send(circuit: LiveCircuit, event: CircuitEvent): void;
  /** Runs all the checks of a new forward, and offers its outgoing HTLC if they pass. */
  resume(circuit: LiveCircuit): void;
  channelUpdate(circuit: LiveCircuit): Uint8Array;
  /** Finds a forward, even one that has ended. */
  find(key: string): Pick<StoredCircuit, 'state' | 'data'> | undefined;
}

/** The methods that change a forward work only within a turn. */
export class ForwardHook {
  readonly point: HookPoint<ForwardQuestion>;
  readonly #options: ForwardHookOptions;
  readonly #steps: CircuitSteps;
  readonly #circuits = new Map<string, LiveCircuit>();
  readonly #timers: Tasks;
  #aloneSinceMs: number | undefined;

  constructor(options: ForwardHookOptions, steps: CircuitSteps) {
    this.#options = options;
    this.#steps = steps;
    this.#timers = new Tasks(options.clock, options.later);
    this.point = new HookPoint('forwards', options, () => {
      this.#aloneSinceMs = undefined;
      this.askAgain();
    });
  }

  /** Whether a hook is there to be asked about a new forward. */
  get isAttached(): boolean {
    return this.point.hooks.size > 0;
  }

  has(id: string): boolean {
    return this.#circuits.has(id);
  }

  /**
   * Returns whether the answer was applied, now or, for a preimage, before. Throws `PaymentError` if the forward cannot
   * be settled now.
   */
  decide(id: string, answer: ForwardAnswer): boolean {
    const circuit = this.#circuits.get(id);
    if (circuit === undefined) return answer.action === 'settle' && this.#wasSettled(id, answer.preimage);
    if (answer.action === 'resume') this.#steps.resume(circuit);
    else if (answer.action === 'fail') this.#fail(circuit, answer.failure);
    else return this.#settle(circuit, answer.preimage);
    return true;
  }

  blockHeight(height: number): void {
    for (const circuit of this.#circuits.values())
      if (height >= failHeightOf(circuit.actor.data.incoming)) this.#fail(circuit, 'temporary_channel_failure');
  }

  /** Must be called whenever a circuit is loaded or has processed an event. `before` is undefined for a loaded one. */
  moved(circuit: LiveCircuit, before: CircuitState | undefined): void {
    const { currentTurn } = this.#options;
    if (circuit.actor.state === 'intercepted') {
      this.#circuits.set(circuit.key, circuit);
      if (before !== undefined) currentTurn.afterCommit(() => this.#ask(circuit));
    } else if (before === 'intercepted') {
      this.#circuits.delete(circuit.key);
      currentTurn.afterCommit(() => this.point.hooks.forEach((hook) => hook.withdraw(circuit.key)));
    }
  }

  /** Must be called once the circuits of a discarded turn are reloaded, which sets the timers again. */
  askAgain(): void {
    for (const circuit of this.#circuits.values()) this.#ask(circuit);
  }

  clear(): void {
    this.#circuits.clear();
    this.#timers.clear();
  }

  #ask({ key: id, request, actor }: LiveCircuit): void {
    if (actor.state !== 'intercepted') return;
    const { directory } = this.#options;
    // A hook may pay for the preimage of whatever it is shown, and without the latest blocks the HTLC may have expired.
    if (directory.isChainOld()) return this.#awaitChain();
    if (!this.isAttached) return this.#awaitHook();
    if (request === undefined || directory.lossOf(actor.data.incoming) !== undefined) return;
    const { channelIndex, htlc, next } = request;
    for (const hook of this.point.hooks) hook.ask({ id, channelIndex, htlc, next, failHeight: failHeightOf(htlc) });
  }

  #awaitChain(): void {
    if (this.#timers.timeOf('chain') !== undefined) return;
    this.#timers.after(CHAIN_POLL_MS, () => this.#options.currentTurn.afterCommit(() => this.askAgain()), 'chain');
  }

  #awaitHook(): void {
    this.#aloneSinceMs ??= this.#options.clock.now();
    this.#timers.at('return', this.#aloneSinceMs + RETURN_MS, () => {
      if (this.#aloneSinceMs === undefined || this.#options.clock.now() < this.#aloneSinceMs + RETURN_MS) return;
      if (!this.point.isRequired) for (const circuit of this.#circuits.values()) this.#steps.resume(circuit);
      else if (this.#circuits.size > 0) this.point.reportMissing();
    });
  }

  /** The rules are those of a hold invoice: the preimage is revealed only if the node can still claim the HTLC. */
  #settle(circuit: LiveCircuit, paymentPreimage: Uint8Array): boolean {
    const { directory } = this.#options;
    const { paymentHash, incoming } = circuit.actor.data;
    if (!equals(sha256(paymentPreimage), paymentHash))
      throw new PaymentError('preimage_wrong', 'the preimage does not match the payment hash of this forward');
    if (directory.isChainOld()) throw chainOld();
    const isLost = directory.lossOf(incoming) !== undefined;
    if (isLost) this.#fail(circuit, 'temporary_channel_failure');
    else this.#steps.send(circuit, { type: 'hookSettled', paymentPreimage });
    return !isLost;
  }

  #wasSettled(id: string, preimage: Uint8Array): boolean {
    const found = this.#steps.find(id);
    if (found === undefined || found.state === 'lost') return false;
    return isSettledByHook(found.data) && equals(sha256(preimage), found.data.paymentHash);
  }

  #fail(circuit: LiveCircuit, given: Extract<ForwardAnswer, { action: 'fail' }>['failure']): void {
    const failure: CircuitFailure =
      given instanceof Uint8Array
        ? { by: 'downstream', reason: given }
        : given === 'temporary_channel_failure'
          ? { by: 'us', failure: channelFailure(this.#steps.channelUpdate(circuit)) }
          : { by: 'us', failure: { type: given, sha256OfOnion: circuit.onionHash } };
    this.#steps.send(circuit, { type: 'hookFailed', failure });
  }
}
