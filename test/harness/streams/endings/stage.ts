import type { NodeApi } from '../../../../src/features/all/contract.ts';
import type { StreamPair } from '../stream-pair.ts';

export const SIDES = ['payer', 'payee'] as const;
export type Side = (typeof SIDES)[number];

/** The process of one side ends at this effect boundary, counted over all its lives. */
export interface Crash {
  readonly side: Side;
  readonly at: number;
}

/** A node has made and broadcast its transactions within so much virtual time. */
const REST_MS = 1_000;

/** Keeps two nodes running as their owners would: one that crashes is started again, and asked again. */
export class Stage {
  readonly pair: StreamPair;
  /** Counts the crashes that a node was started after. */
  restarts = 0;
  readonly #crash: Crash | undefined;
  readonly #away = new Set<Side>();
  /** These numbers turn the boundaries of a side's present process into those of the whole ending. */
  readonly #offsets = { payer: 0, payee: 0 };

  constructor(pair: StreamPair, crash: Crash | undefined) {
    this.pair = pair;
    this.#crash = crash;
    for (const side of SIDES) this.#countFrom(side, 0);
  }

  boundariesOf(side: Side): number {
    return this.#offsets[side] + this.pair[side].progress.boundaries;
  }

  /** Calls a method of a node's API until a process lives to answer. */
  async ask<Name extends keyof NodeApi>(
    side: Side,
    name: Name,
    input: Parameters<NodeApi[Name]>[0],
  ): Promise<Awaited<ReturnType<NodeApi[Name]>>> {
    const node = this.pair[side];
    for (;;) {
      let isAnswered = false;
      const answer = this.pair.call(node.node, name, input);
      void Promise.allSettled([answer]).then(() => (isAnswered = node.isUp));
      await this.pair.mesh.until(`the ${side} answers or crashes`, () => isAnswered || !node.isUp);
      const isHeard = isAnswered;
      await this.rest();
      if (isHeard) return await answer;
    }
  }

  /** Lets the nodes do all that they have to do before the next block. */
  async rest(): Promise<void> {
    await this.pair.mesh.everybodySees();
    await this.pair.mesh.runFor(REST_MS);
    const crashed = SIDES.find((side) => !this.pair[side].isUp && !this.#away.has(side));
    if (crashed === undefined) return;
    this.restarts += 1;
    await this.comeBack(crashed);
  }

  leave(side: Side): void {
    this.#away.add(side);
    this.pair[side].crash();
  }

  async comeBack(side: Side): Promise<void> {
    const passed = this.boundariesOf(side);
    this.#away.delete(side);
    this.pair[side].start();
    this.#countFrom(side, passed);
    await this.rest();
  }

  #countFrom(side: Side, passed: number): void {
    const node = this.pair[side];
    this.#offsets[side] = passed - node.progress.boundaries;
    if (this.#crash?.side === side && this.restarts === 0) node.crashAfter(this.#crash.at - passed);
  }
}
