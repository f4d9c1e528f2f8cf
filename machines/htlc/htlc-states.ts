import { htlcMachine, type CommitmentEvent, type HtlcState } from './htlc.machine.ts';

/*
 * Lookup functions for the properties of each HTLC state. The properties are derived from the HTLC statechart when this
 * module loads, so we need not maintain a separate state table for commitment calculations.
 */

export type Side = 'local' | 'remote';

/** The status of an update in one side's commitment: not yet added (`before`), present (`in`), or removed (`gone`). */
export type Stage = 'before' | 'in' | 'gone';

export type CommitmentStep = CommitmentEvent['type'];

interface StateFacts {
  readonly stage: Readonly<Record<Side, Stage>>;
  readonly unsigned: boolean;
  readonly uncommitted: boolean;
  readonly settled: boolean;
  readonly after: Readonly<Partial<Record<CommitmentStep, HtlcState>>>;
}

const steps: readonly CommitmentStep[] = ['commitSent', 'revocationReceived', 'commitReceived', 'revocationSent'];

export const htlcStates = Object.keys(htlcMachine.states) as readonly HtlcState[];

const facts = new Map<string, StateFacts>(
  htlcStates.map((state) => {
    const node = htlcMachine.root.states[state];
    if (node === undefined) throw new RangeError(`the HTLC chart has no state "${state}"`);
    const tags = new Set<string>(node.tags);
    const stageIn = (present: string, gone: string): Stage =>
      tags.has(present) ? 'in' : tags.has(gone) ? 'gone' : 'before';
    const after: Partial<Record<CommitmentStep, HtlcState>> = {};
    for (const step of steps) {
      const target = node.transitions.get(step)?.[0]?.target?.[0];
      if (target !== undefined) after[step] = target.key as HtlcState;
    }
    return [
      state,
      {
        stage: { local: stageIn('inLocal', 'goneLocal'), remote: stageIn('inRemote', 'goneRemote') },
        unsigned: tags.has('unsigned'),
        uncommitted: tags.has('uncommitted'),
        settled: tags.has('settled'),
        after,
      },
    ];
  }),
);

const factsOf = (state: HtlcState): StateFacts => {
  const found = facts.get(state);
  if (found === undefined) throw new RangeError(`the HTLC chart has no state "${state}"`);
  return found;
};

/**
 * Returns the status of an update in the latest commitment of `side`: not yet added, present or removed. `state` is the
 * update's current state.
 */
export const stageOf = (state: HtlcState, side: Side): Stage => factsOf(state).stage[side];

/**
 * Returns the state that an HTLC in `state` moves to on the event `step`. If there is no such transition, returns
 * `state` unchanged.
 */
export const stateAfter = (state: HtlcState, step: CommitmentStep): HtlcState => factsOf(state).after[step] ?? state;

/**
 * Returns the state from which the event `step` leads to `state`. This is the inverse of `stateAfter`. If there is no
 * such state, returns `state` unchanged.
 */
export const stateBefore = (state: HtlcState, step: CommitmentStep): HtlcState =>
  htlcStates.find((before) => factsOf(before).after[step] === state) ?? state;

const movedBy: Partial<Record<CommitmentStep, readonly HtlcState[]>> = {};

/** Returns the HTLC states that have a transition on the event `step`. */
export const statesMovedBy = (step: CommitmentStep): readonly HtlcState[] =>
  (movedBy[step] ??= htlcStates.filter((state) => factsOf(state).after[step] !== undefined));

/** Returns whether our next commitment_signed will add or remove an HTLC that is in `state`. */
export const isUnsigned = (state: HtlcState): boolean => factsOf(state).unsigned;

/** Returns whether the peer's next commitment_signed must add or remove an HTLC that is in `state`. */
export const isUncommitted = (state: HtlcState): boolean => factsOf(state).uncommitted;

/** Returns whether the removal of an HTLC in this state is irrevocably committed on both sides. */
export const isSettled = (state: HtlcState): boolean => factsOf(state).settled;

/** Returns all states that an HTLC can reach if its first event is `beginning`. */
function statesFrom(beginning: 'offer' | 'receive'): ReadonlySet<string> {
  const reached = new Set<string>();
  const { states } = htlcMachine.root;
  const goOn = (key: string | undefined): void => {
    const node = key === undefined || key === 'free' || reached.has(key) ? undefined : states[key];
    if (node === undefined) return;
    reached.add(node.key);
    for (const transitions of node.transitions.values()) for (const { target } of transitions) goOn(target?.[0]?.key);
  };
  goOn(states.free?.transitions.get(beginning)?.[0]?.target?.[0]?.key);
  return reached;
}

const statesByDirection = { offered: statesFrom('offer'), received: statesFrom('receive') } as const;

/** Returns whether `state` is a possible state for an HTLC with the given `direction`. */
export const isStateOf = (direction: 'offered' | 'received', state: HtlcState): boolean =>
  statesByDirection[direction].has(state);

/** Returns the event that occurs when the next commitment of `side` is signed. */
export const signingStep = (side: Side): CommitmentStep => (side === 'local' ? 'commitReceived' : 'commitSent');
