/** Decides what becomes of each call and event of one node, whichever connection carries it. */
import { EventEmitter } from 'node:events';
// A test may fake the global timers, which would then never end a delay.
import { clearTimeout, setTimeout } from 'node:timers';
import type { z } from 'zod';
import type { payment } from '../../../api/contract/payments.ts';
import { contract, type MethodName } from '../../../features/all/contract.ts';
import type { TestMesh, TestNode } from '../test-mesh.ts';
import type { Fault, FaultDice } from './faults.ts';

// Shows a payment that has ended as it was a moment before its end.

export type PaymentJson = z.input<typeof payment>;

/**
 * Returns the answer that the node gives if the call's time is up before the last attempt ends. Returns undefined if
 * the payment was never in flight during the call.
 */
function beforeItsEnd(ended: PaymentJson): PaymentJson | undefined {
  const last = ended.attempts.at(-1);
  if (last === undefined || ended.status === 'inFlight' || ended.alreadyPaid === true) return undefined;
  const attempts = ended.attempts.map((attempt) =>
    attempt === last || attempt.status === 'succeeded'
      ? { status: 'inFlight' as const, route: attempt.route, learnt: [] }
      : attempt,
  );
  const feeMsat = attempts.reduce(
    (sum, { status, route }) => (status === 'inFlight' ? sum + BigInt(route.feeMsat) : sum),
    0n,
  );
  const known = Object.entries(ended).filter(([field]) => !KNOWN_AT_THE_END.has(field));
  return { ...(Object.fromEntries(known) as PaymentJson), status: 'inFlight', feeMsat: String(feeMsat), attempts };
}

const KNOWN_AT_THE_END = new Set(['preimage', 'failure', 'finishedAt', 'finishedAtIso']);

/** A late event and a stuck payment take this much real time. */
const DELAY_MS = 200;
/** A node that has restarted gets this many steps of the mesh's time to meet its peers again. */
const RECONNECT = { steps: 100, stepMs: 100 };

/** These events tell a state, and the node may tell the same state again. Others count something, and come once. */
const REPEATABLE: ReadonlySet<string> = new Set(['invoice', 'channel']);

/** The node's answer to a call. `output` is absent if the node refused. */
export interface Answer {
  readonly output?: unknown;
}

export interface EventJson {
  readonly type: string;
  readonly status?: string;
}

export class NodeFaults extends EventEmitter<{ hangUp: [] }> {
  readonly #mesh: TestMesh;
  readonly #node: TestNode;
  readonly #tell: (line: string) => void;
  #dice: FaultDice | undefined;
  #restarted: Promise<void> = Promise.resolve();
  /** The node's events wait while this is set. */
  #delay: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  /** So many calls are under way whose payment is to be stuck. */
  #sticking = 0;
  /** The app sees this payment in flight, until the delay is over. */
  #stuck: PaymentJson | undefined;

  constructor(mesh: TestMesh, node: TestNode, tell: (line: string) => void) {
    super();
    this.#mesh = mesh;
    this.#node = node;
    this.#tell = (line) => tell(`${node.name} ${line}`);
  }

  begin(dice: FaultDice): void {
    this.#dice = dice;
  }

  /** Ends the faults and all connections. Resolves once no restart is under way. */
  async end(): Promise<void> {
    this.#dice = undefined;
    this.#delay?.end();
    this.emit('hangUp');
    await this.#restarted;
  }

  /** Resolves once the node has finished a restart that a fault began. */
  get restarted(): Promise<void> {
    return this.#restarted;
  }

  /** Resolves once events may be passed on. */
  get eventsMayPass(): Promise<void> | undefined {
    return this.#delay?.over;
  }

  /** Carries a call to the node by `forward`. Resolves with undefined if the connection is to break instead. */
  async call<Carried extends Answer>(name: MethodName, forward: () => Promise<Carried>): Promise<Carried | undefined> {
    await this.#restarted;
    const dice = this.#dice;
    const fault = dice?.draw(name, faultsOfCall(name));
    if (fault === 'lostRequest') return void this.#tell(`never gets the call \`${name}\``);
    if (fault === 'stuckPayment') return this.#stick(name, forward);
    const answer = this.#asSeen(name, await forward());
    // A call may outlast its test, and must not harm the next one.
    if (fault === undefined || dice !== this.#dice) return answer;
    if (fault === 'lostAnswer') return void this.#tell(`carries out \`${name}\`, and the answer is lost`);
    this.#tell(`carries out \`${name}\`, and restarts before it answers`);
    await (this.#restarted = this.#restarted.then(() => this.#restart()));
    return undefined;
  }

  /** Returns how often a stream tells this event. With 0, the stream breaks instead. */
  event({ type, status }: EventJson): 0 | 1 | 2 {
    if (type === 'payment' && status !== 'inFlight' && this.#sticking > 0) this.#delayEvents();
    const name = status === undefined ? type : `${type} ${status}`;
    const possible: Fault[] = ['lateEvent', 'brokenStream'];
    if (REPEATABLE.has(type)) possible.push('repeatedEvent');
    const fault = this.#dice?.draw(`event ${name}`, possible);
    if (fault === 'brokenStream') {
      this.#tell(`loses a stream of events, and with it \`${name}\``);
      return 0;
    }
    if (fault === 'repeatedEvent') {
      this.#tell(`sends the event \`${name}\` twice`);
      return 2;
    }
    if (fault === 'lateEvent') {
      this.#tell(`sends the event \`${name}\` late`);
      this.#delayEvents();
    }
    return 1;
  }

  async #stick<Carried extends Answer>(name: MethodName, forward: () => Promise<Carried>): Promise<Carried> {
    this.#sticking++;
    const answer = await forward().finally(() => this.#sticking--);
    const stuck = answer.output === undefined ? undefined : beforeItsEnd(answer.output as PaymentJson);
    if (stuck === undefined) return this.#asSeen(name, answer);
    this.#tell(`answers \`${name}\` while payment ${stuck.paymentHash.slice(0, 8)} is still in flight`);
    this.#delayEvents();
    this.#stuck = stuck;
    return { ...answer, output: stuck };
  }

  /** A stuck payment stays in flight for `payment`. Other answers may show its end, so they end the delay too. */
  #asSeen<Carried extends Answer>(name: MethodName, answer: Carried): Carried {
    const stuck = this.#stuck;
    if (stuck === undefined) return answer;
    const seen = name === 'payment' ? (answer.output as PaymentJson | undefined) : undefined;
    if (seen?.paymentHash === stuck.paymentHash) return { ...answer, output: beforeItsEnd(seen) ?? seen };
    this.#delay?.end();
    return answer;
  }

  #delayEvents(): void {
    if (this.#delay !== undefined) return;
    let resolve = (): void => {};
    const over = new Promise<void>((each) => (resolve = each));
    const end = (): void => {
      clearTimeout(timer);
      this.#delay = this.#stuck = undefined;
      resolve();
    };
    const timer = setTimeout(end, DELAY_MS);
    this.#delay = { over, end };
  }

  /** Waits for the node's channels too. Otherwise the test's next payment would fail, through no fault of the app. */
  async #restart(): Promise<void> {
    const online = async (): Promise<number> =>
      (await this.#node.channels()).channels.filter(({ connection }) => connection === 'online').length;
    try {
      const before = await online();
      await this.#mesh.restart(this.#node.name);
      for (let step = 0; step < RECONNECT.steps && (await online()) < before; step++)
        await this.#mesh.wait(RECONNECT.stepMs);
    } catch (error) {
      // The test itself may have ended the node meanwhile.
      this.#tell(`does not come back from its restart: ${(error as Error).message}`);
    }
  }
}

/** Only a call that changes something restarts the node. Apps read in the background, at moments that no seed decides. */
function faultsOfCall(name: MethodName): Fault[] {
  const faults: Fault[] = ['lostRequest', 'lostAnswer'];
  const { http, waitsFor } = contract[name];
  if (http.method !== 'GET') faults.push('restart');
  if (waitsFor !== undefined && waitsFor !== 'probe') faults.push('stuckPayment');
  return faults;
}
