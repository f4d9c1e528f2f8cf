import type { SnapshotFrom } from 'xstate';
import { htlcStates } from './htlc-states.ts';
import { htlcMachine, type HtlcEvent, type HtlcState } from './htlc.machine.ts';

type Snapshot = SnapshotFrom<typeof htlcMachine>;

/** Returns the snapshot that each event leads to, for the transitions that have no guard and run no action. */
function plainSteps(state: HtlcState): ReadonlyMap<string, Snapshot> {
  const source = htlcMachine.getStateNodeById(`htlc.${state}`);
  const steps = new Map<string, Snapshot>();
  for (const [type, [first]] of source.transitions) {
    const target = first?.target?.[0];
    if (first === undefined || target === undefined || first.guard !== undefined) continue;
    const work = [source.exit, first.actions, target.entry, target.invoke, target.always ?? []];
    if (work.flat().length > 0) continue;
    steps.set(
      type,
      htlcMachine.resolveState({ value: target.key, context: { details: undefined, removal: undefined } }),
    );
  }
  return steps;
}

const stepsFrom = new Map(htlcStates.map((state) => [state, plainSteps(state)]));

const transition: typeof htlcMachine.transition = (snapshot, event: HtlcEvent, scope) => {
  const next = stepsFrom.get(snapshot.value)?.get(event.type);
  return next === undefined ? htlcMachine.transition(snapshot, event, scope) : { ...next, context: snapshot.context };
};

/**
 * The actors of HTLCs run the HTLC chart through this logic. Eight of the eleven steps in an HTLC's life only change its
 * state, and end alike for every HTLC. XState resolves these once, instead of once for each HTLC of each commitment.
 */
export const htlcLogic: typeof htlcMachine = Object.assign(Object.create(htlcMachine), { transition });
