/** Lets a neighbour hold back the messages of its channel in one direction, and let them go later in any order. */
import type { Message } from '../../../../protocols/wire/messages.ts';

/** So many messages of this type pass, or `at` so many of any type, and the next one is held. Unless `only` is set, so is each message after it. */
export interface Stall {
  readonly at: string | number;
  readonly passed: number;
  readonly only?: boolean | undefined;
}

export class Valve {
  readonly #onward: (message: Message) => void;
  #rules: (Stall & { passesLeft: number; readonly onHeld: () => void })[] = [];
  #held: Message[] = [];
  #isShut = false;

  constructor(onward: (message: Message) => void) {
    this.#onward = onward;
  }

  get isOpen(): boolean {
    return this.#rules.length === 0;
  }

  singlesOut(type: string): boolean {
    return this.#rules.some(({ at, only }) => only === true && at === type);
  }

  stall(stall: Stall, onHeld: () => void): void {
    this.#rules.push({ ...stall, passesLeft: typeof stall.at === 'number' ? stall.at : stall.passed, onHeld });
  }

  pass(message: Message): void {
    const rule = this.#isShut
      ? undefined
      : this.#rules.find((each) => (each.at === message.type || typeof each.at === 'number') && each.passesLeft-- <= 0);
    if (rule?.passesLeft === -1) rule.onHeld();
    this.#isShut ||= rule !== undefined && rule.only !== true;
    if (this.#isShut || rule !== undefined) this.#held.push(message);
    else this.#onward(message);
  }

  /** Lets so many held messages go. Without a count all go, and nothing is held any more. Returns their number. */
  deliver(count: number | undefined, isReversed = false): number {
    if (count === undefined) [this.#rules, this.#isShut] = [[], false];
    const leaving = this.#held.splice(0, count ?? Infinity);
    for (const message of isReversed ? leaving.toReversed() : leaving) this.#onward(message);
    return leaving.length;
  }

  /** Must be called when the connection ends. */
  drop(): void {
    this.#held = [];
  }
}
