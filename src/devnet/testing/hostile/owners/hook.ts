/** Gives the victim hooks that hang, crash, answer twice, answer at the last moment, and give wrong preimages. */
import { RunnelError } from '../../../../../protocols/errors.ts';
import { toMsat } from '../../../../../protocols/units.ts';
import type { Node } from '../../../../features/all/node.ts';
import type { ForwardAnswer, ForwardQuestion } from '../../../../lightning/hooks/forward-hook.ts';
import type { Hook } from '../../../../lightning/hooks/hook-point.ts';
import type { Seeded } from '../../seeded.ts';
import { ProcessEnded } from '../../simulated/process.ts';
import type { Payment } from '../payments.ts';
import { SMALL } from '../verdict/live-checks.ts';
import type { World } from '../world.ts';

const ANSWERS = ['resume', 'resume', 'resume', 'settle', 'settle', 'fail', 'wrong preimage', 'crash'] as const;
type Answer = (typeof ANSWERS)[number];

/** The hook gives all of these answers to one forward, at this height. Without any, it hangs. */
interface Plan {
  readonly question: ForwardQuestion;
  readonly payment: Payment;
  readonly height: number;
  answers: readonly Answer[];
}

export class DishonestHook {
  readonly #world: World;
  readonly #random: Seeded;
  readonly #plans = new Map<string, Plan>();
  /** The node has reported that it failed or settled these forwards. */
  readonly #ended = new Set<Payment>();
  #node: Node | undefined;
  #hook: Hook<ForwardQuestion> | undefined;
  #returnsAtMs = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.mesh.random.fork('hook');
  }

  /** The heights at which the hook or the node still has to decide about a forward. */
  get dueHeights(): number[] {
    const { height } = this.#world.blocks;
    const waiting = [...this.#plans.values()].filter(({ question }) => this.#isWaiting(question));
    return waiting.flatMap((plan) => [plan.height, plan.question.failHeight].filter((due) => due > height));
  }

  /** Must be called whenever time has passed. */
  act(): void {
    const { victim, mesh, blocks, checks } = this.#world;
    if (!victim.self.isUp) return;
    const { node } = victim;
    if (node !== this.#node) this.#started(node);
    if (this.#hook === undefined && mesh.clock.now() >= this.#returnsAtMs) this.#attach(node);
    this.#hook?.onQuestion();
    for (const plan of this.#plans.values()) {
      if (plan.height <= blocks.height) this.#answer(node, plan);
      if (node.feed.height >= plan.question.failHeight && this.#isWaiting(plan.question))
        checks.faults.add(`${victim.name} lets a hook hold payment ${plan.payment.number} too close to its expiry`);
    }
    for (const { outgoing, number } of this.#ended)
      if (outgoing !== undefined)
        checks.faults.add(`${victim.name} forwarded payment ${number}, which its hook had ended`);
  }

  #isWaiting({ id }: ForwardQuestion): boolean {
    const { self, node } = this.#world.victim;
    return self.isUp && node.payments.isIntercepted(id);
  }

  #started(node: Node): void {
    [this.#node, this.#hook] = [node, undefined];
    const hook = node.channelHook.point.attach();
    hook.onQuestion = () => {
      for (const { id } of hook.read(Infinity))
        for (const accept of [true, this.#random.chance(50)]) node.channelHook.decide(id, { accept });
    };
  }

  #attach(node: Node): void {
    const hook = (this.#hook = node.payments.forwardHooks.attach());
    hook.onQuestion = () => hook.read(Infinity).forEach((question) => this.#plan(node, question));
  }

  /** The checks that a node still works need their payments to arrive. */
  #plan(node: Node, question: ForwardQuestion): void {
    const random = this.#random;
    const { id, htlc, next, failHeight } = question;
    const payment = this.#world.payments.of(htlc);
    if (payment?.answer === undefined || next.amountMsat === toMsat(SMALL.sat))
      return this.#send(node, id, { action: 'resume' });
    const { height } = this.#world.blocks;
    const plan = {
      question,
      payment,
      height: random.pick([height, height, height, height + random.between(1, 6), failHeight - 1, failHeight]),
      answers: Array.from({ length: random.pick([0, 1, 1, 1, 2, 3]) }, () => random.pick(ANSWERS)),
    };
    this.#plans.set(id, plan);
    if (plan.height <= height) this.#answer(node, plan);
  }

  #answer(node: Node, plan: Plan): void {
    const { question, payment, answers } = plan;
    plan.answers = [];
    for (const answer of answers) {
      this.#world.mesh.trace(() => `the hook answers ${answer} to payment ${payment.number}`);
      if (answer === 'crash') {
        this.#hook?.detach();
        this.#hook = undefined;
        this.#returnsAtMs = this.#world.mesh.clock.now() + this.#random.pick([0, 10_000, 100_000]);
      } else if (answer === 'resume') this.#send(node, question.id, { action: 'resume' });
      else if (answer === 'fail')
        this.#send(node, question.id, { action: 'fail', failure: 'temporary_channel_failure' }, payment);
      else {
        const preimage = (answer === 'settle' && payment.preimage) || this.#random.bytes(32);
        // The node may store the preimage, and crash before it confirms that.
        if (answer === 'settle') this.#world.payments.maySettleByHook(payment);
        this.#send(node, question.id, { action: 'settle', preimage }, payment);
      }
    }
  }

  #send(node: Node, id: string, answer: ForwardAnswer, ends?: Payment): void {
    const { mesh, victim, note } = this.#world;
    node.payments.decideForward(id, answer).then(
      (isApplied) => {
        if (isApplied && ends !== undefined) this.#ended.add(ends);
        if (isApplied && answer.action === 'settle') note('hookSettled');
      },
      (error: unknown) => {
        const isExpected = error instanceof RunnelError || error instanceof ProcessEnded || victim.node !== node;
        if (!isExpected && victim.self.isUp) mesh.world.problem(`a hook's answer threw ${String(error)}`);
        // Like a real program, the hook reconnects after an error, and is then asked again.
        if (this.#node === node && answer.action !== 'settle') this.#hook?.rewind();
      },
    );
  }
}
