/** Visits every state that two channel ends, their link and the chain can reach, the nearest first. */
import assert from 'node:assert/strict';
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { displayTxid } from '../../protocols/hex.ts';
import { ChannelPair, reachNormal } from '../harness/channel/pair.ts';
import { chainSteps, fundingsAtStake, NEW_CHAIN, withDeeds, type Chain, type Deed } from './chain.ts';
import { expectAgreed, isAtRest } from './checks.ts';
import { Ends, type End } from './ends.ts';
import { EMPTY, Queues, Tuples, Values } from './tables.ts';
import { commandsFor, featuresOf, FIRST_FEERATE, PUSH_MSAT, type Bounds } from './worlds.ts';

export const NAMES = ['alice', 'bob'] as const;

/** A state has these columns. `END` and `INBOX` are Alice's, and the next column is Bob's. */
const [END, INBOX, CHAIN, LINK, PARENT] = [0, 2, 4, 5, 6];
/** The column `LINK` is odd while the link is down, and counts the interruptions in its other bits. */
const isDown = (link: number): boolean => link % 2 === 1;

/** A step gives these events to Alice and to Bob. One that gives none has a text. */
export interface Step {
  readonly alice?: ExternalChannelEvent | undefined;
  readonly bob?: ExternalChannelEvent | undefined;
  readonly text?: string | undefined;
}

export class Violation extends Error {
  /** This is a shortest way to it. */
  readonly steps: readonly Step[];

  constructor(cause: unknown, steps: readonly Step[]) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.steps = steps;
  }
}

/** Returns the pair with which a world begins. `prepare` sees it before its first event. */
export function firstPair(bounds: Bounds, prepare?: (pair: ChannelPair) => void): ChannelPair {
  const { announces: announce = false, isZeroConf, contribution, format } = bounds;
  const contributionSat = contribution === undefined ? undefined : BigInt(contribution);
  const pair = new ChannelPair({
    features: featuresOf(bounds),
    feeratePerKw: FIRST_FEERATE,
    announce,
    isZeroConf,
    contributionSat,
    format,
  });
  prepare?.(pair);
  if (bounds.opens !== true) reachNormal(pair, { pushMsat: PUSH_MSAT, depth: 6 });
  return pair;
}

/** Hears of each step from a state, whose result is in `states.key`. It returns true to hear of no further one. */
type Visit = (isOptional: boolean) => boolean | void;

type Progress = (doing: 'are explored' | 'can come to rest', states: number) => void;

export class Explorer {
  readonly #bounds: Bounds;
  readonly #values = new Values();
  readonly #queues = new Queues();
  readonly #states = new Tuples(PARENT, 1);
  readonly #ends: readonly Ends[];
  /** For each end: a state and an event give the next state, the messages and the deeds. */
  readonly #outcomes = NAMES.map(() => new Tuples(2, 3));
  /** For each end: a state and a chain give the commands. */
  readonly #commands = NAMES.map(() => new Tuples(2, 1));
  readonly #chainAfter = new Tuples(2, 1);
  readonly #chainSteps = new Map<number, { text: string; chain: number; isOptional: boolean }[]>();
  readonly #events: Readonly<Record<'turnEnded' | 'connected' | 'disconnected' | 'restored', number>>;
  /** The step that is being taken has these events, or -1, and this text. */
  readonly #given = [-1, -1];
  #text: string | undefined;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
    const values = this.#values;
    const pair = firstPair(bounds);
    this.#ends = NAMES.map((name) => new Ends(pair[name], values));
    this.#events = {
      turnEnded: values.idOf({ type: 'turnEnded' }),
      connected: values.idOf({ type: 'connected', features: pair.alice.data.features }),
      disconnected: values.idOf({ type: 'disconnected' }),
      restored: values.idOf({ type: 'restored' }),
    };
    this.#states.key.set([0, 0, EMPTY, EMPTY, values.idOf(NEW_CHAIN), 0]);
    this.#states.add();
  }

  /** So many states are found. */
  get size(): number {
    return this.#states.size;
  }

  /** Returns the number of states. Throws `Violation`. */
  run(onProgress?: Progress): number {
    const states = this.#states;
    let state = 0;
    const visit: Visit = () => {
      const known = states.size;
      if (states.add() === known) states.set(known, PARENT, state);
    };
    for (; state < states.size; state++) {
      this.#given.fill(-1);
      try {
        this.#check(state);
        this.#stepsFrom(state, visit);
      } catch (error) {
        const last = this.#given.some((event) => event !== -1) ? [this.#step()] : [];
        throw new Violation(error, [...this.#wayTo(state), ...last]);
      }
      if (state % 1_024 === 0) onProgress?.('are explored', state);
    }
    this.#expectRest(onProgress);
    return this.size;
  }

  #end(state: number, side: number): End {
    return this.#ends[side]!.all[this.#states.get(state, END + side)]!;
  }

  #check(state: number): void {
    const [alice, bob] = [this.#end(state, 0), this.#end(state, 1)];
    expectAgreed('alice', alice, bob);
    expectAgreed('bob', bob, alice);
  }

  /** Each end has a commitment for each funding that can confirm, in any state in which it may get a command. */
  #commandsOf(side: number, end: End, chainId: number): readonly number[] {
    const table = this.#commands[side]!;
    const row = table.pair(end.number, chainId);
    if (table.get(row, 2) === -1) {
      const values = this.#values;
      const { party, all } = this.#ends[side]!;
      const chain = values.at<Chain>(chainId);
      this.#given.fill(-1);
      for (const txid of fundingsAtStake(chain, party.name, all[0]!.snapshot.data.funding?.txid)) {
        const isHeld = end.held.some((held) => held.txid === txid && held.isSigned);
        assert.ok(isHeld, `${party.name} has no commitment on the funding ${displayTxid(txid)}, which can confirm`);
      }
      const commands = commandsFor(party, end.snapshot, chain, this.#bounds);
      table.set(
        row,
        2,
        values.idOf(commands.map(({ event, isOptional }) => 2 * values.idOf(event) + Number(isOptional))),
      );
    }
    return this.#values.at(table.get(row, 2));
  }

  /**
   * An end that has something to sign is within a turn, of which nothing has left or is on disk yet. So only that end goes
   * on, and a crash there is the same as one before the turn. `signsLate` drops that assumption. Both ends notice a lost
   * link at once: whatever one of them does until it notices, it could have done before the link was lost.
   */
  #stepsFrom(state: number, visit: Visit): void {
    if (this.#isGivenUp(state)) return;
    const states = this.#states;
    const chain = states.get(state, CHAIN);
    const isSigning = (side: number): boolean => this.#end(state, side).isSigning;
    const signer = this.#bounds.signsLate === true ? -1 : isSigning(0) ? 0 : isSigning(1) ? 1 : -1;
    for (let side = 0; side < 2; side++) {
      const commands = this.#commandsOf(side, this.#end(state, side), chain);
      if (signer !== -1 && signer !== side) continue;
      if (isSigning(side) && this.#begin(state).#give(side, this.#events.turnEnded) && visit(false)) return;
      const inbox = states.get(state, INBOX + side);
      if (inbox !== EMPTY) {
        this.#begin(state).#give(side, this.#queues.first(inbox));
        states.key[INBOX + side] = this.#queues.rest(inbox);
        if (visit(false)) return;
      }
      for (const command of commands)
        if (this.#begin(state).#give(side, command >> 1) && visit(command % 2 === 1)) return;
    }
    if (signer !== -1) return;
    for (const step of this.#chainStepsOf(chain)) {
      this.#begin(state).#text = step.text;
      states.key[CHAIN] = step.chain;
      if (visit(step.isOptional)) return;
    }
    this.#linkSteps(state, visit);
  }

  #linkSteps(state: number, visit: Visit): void {
    const { key } = this.#states;
    const link = this.#states.get(state, LINK);
    const { connected, disconnected, restored } = this.#events;
    if (isDown(link)) {
      this.#begin(state);
      key[LINK] = link - 1;
      for (const side of [0, 1]) this.#give(side, connected);
      if (visit(false)) return;
    }
    const { interruptions } = this.#bounds;
    if (link >> 1 >= interruptions) return;
    for (const crashed of isDown(link) ? [0, 1] : [-1, 0, 1]) {
      this.#begin(state);
      key[LINK] = (link | 1) + (interruptions === Infinity ? 0 : 2);
      key.fill(EMPTY, INBOX, INBOX + 2);
      for (const side of [0, 1])
        if (side === crashed || !isDown(link)) this.#give(side, side === crashed ? restored : disconnected);
      if (visit(true)) return;
    }
  }

  #begin(state: number): this {
    for (let column = 0; column < PARENT; column++) this.#states.key[column] = this.#states.get(state, column);
    this.#given[0] = this.#given[1] = -1;
    this.#text = undefined;
    return this;
  }

  /** Gives an event to an end of the state that is being made. Returns false if that has changed nothing. */
  #give(side: number, event: number): boolean {
    const [values, outcomes, { key }] = [this.#values, this.#outcomes[side]!, this.#states];
    const before = key[END + side]!;
    this.#given[side] = event;
    const row = outcomes.pair(before, event);
    if (outcomes.get(row, 2) === -1) {
      const ends = this.#ends[side]!;
      const given = values.at<ExternalChannelEvent>(event);
      const { next, sent, deeds } = ends.take(ends.all[before]!, given);
      const isAsking = given.type === 'splice' && next.number !== before;
      outcomes.set(row, 2, next.number);
      outcomes.set(row, 3, this.#queues.of(sent));
      if (isAsking || deeds.length > 0) outcomes.set(row, 4, values.idOf({ deeds, isAsking }));
    }
    const [sent, deeds] = [outcomes.get(row, 3), outcomes.get(row, 4)];
    key[END + side] = outcomes.get(row, 2);
    if (!isDown(key[LINK]!)) key[INBOX + 1 - side] = this.#queues.join(key[INBOX + 1 - side]!, sent);
    if (deeds !== -1) key[CHAIN] = this.#withDeeds(key[CHAIN]!, deeds);
    return key[END + side] !== before || sent !== EMPTY || deeds !== -1;
  }

  #withDeeds(chainId: number, deedsId: number): number {
    const row = this.#chainAfter.pair(chainId, deedsId);
    if (this.#chainAfter.get(row, 2) === -1) {
      const { deeds, isAsking } = this.#values.at<{ deeds: Deed[]; isAsking: boolean }>(deedsId);
      const chain = withDeeds(this.#values.at(chainId), deeds);
      this.#chainAfter.set(
        row,
        2,
        this.#values.idOf({ ...chain, splicesAsked: chain.splicesAsked + Number(isAsking) }),
      );
    }
    return this.#chainAfter.get(row, 2);
  }

  #chainStepsOf(chainId: number) {
    let steps = this.#chainSteps.get(chainId);
    if (steps === undefined) {
      steps = chainSteps(this.#values.at(chainId), this.#bounds).map((step) => ({
        ...step,
        chain: this.#values.idOf(step.chain),
      }));
      this.#chainSteps.set(chainId, steps);
    }
    return steps;
  }

  /** An end has forgotten an opening that was interrupted before its funding could leave. */
  #isGivenUp(state: number): boolean {
    const isAbandoned = [0, 1].some((side) => this.#end(state, side).snapshot.value.lifecycle === 'abandoned');
    return isAbandoned && this.#values.at<Chain>(this.#states.get(state, CHAIN)).deeds.length === 0;
  }

  /**
   * A state of rest can be reached from every state. The way there must need no interruption, no timeout, and no command
   * that an owner is free to leave out.
   */
  #expectRest(onProgress?: Progress): void {
    const states = this.#states;
    const canRest = new Uint8Array(states.size);
    let [hasNext, found, resting, deadEnd] = [false, false, 0, -1];
    const visit: Visit = (isOptional) => {
      hasNext ||= !isOptional;
      return (found = !isOptional && canRest[states.find()] === 1);
    };
    for (let isChanged = true; isChanged;) {
      isChanged = false;
      for (let state = states.size - 1; state >= 0; state--) {
        if (canRest[state] === 1) continue;
        [hasNext, found] = [false, false];
        this.#stepsFrom(state, visit);
        const rests = (side: number): boolean => isAtRest(this.#end(state, side).snapshot);
        if (!found && hasNext) continue;
        if (!found && !this.#isGivenUp(state) && !(rests(0) && rests(1))) {
          deadEnd = state;
          continue;
        }
        canRest[state] = 1;
        isChanged = true;
        if (++resting % 1_024 === 0) onProgress?.('can come to rest', resting);
      }
    }
    if (deadEnd !== -1) {
      const waiting = NAMES.flatMap((name, side) => {
        const { snapshot } = this.#end(deadEnd, side);
        return isAtRest(snapshot) ? [] : `\n${name} waits in ${JSON.stringify(snapshot.value)}`;
      });
      throw new Violation(`something is pending, but nothing more happens${waiting.join('')}`, this.#wayTo(deadEnd));
    }
    const circling = canRest.indexOf(0);
    if (circling !== -1) throw new Violation('the two go on without end from here', this.#wayTo(circling));
  }

  #step(): Step {
    const [alice, bob] = this.#given.map((id) => (id === -1 ? undefined : this.#values.at<ExternalChannelEvent>(id)));
    return { alice, bob, text: this.#text };
  }

  #wayTo(last: number): Step[] {
    const steps: Step[] = [];
    for (let state = last; state > 0; state = this.#states.get(state, PARENT)) {
      this.#stepsFrom(this.#states.get(state, PARENT), () => {
        if (this.#states.find() !== state) return false;
        steps.unshift(this.#step());
        return true;
      });
    }
    return steps;
  }
}
