/** Tells which arrows of the channel's chart an entry of the journal took, as the machine itself reports them. */
import type { TakenTogether } from '../../../machines/stepping/cached-logic.ts';
import { stateId, transitionId } from '../../../machines/stepping/transition-ids.ts';
import type { JournalEntry } from './journal.ts';

/** A transition that led to a state. All ids are those of the chart's pictures. */
export interface Hop {
  readonly id: string;
  /** The transition's source. For one that leads from anywhere in a state, it is where the machine was. */
  readonly from: string;
  readonly to: string;
  readonly sequence: number;
  /** The name of the entry's event or message. */
  readonly cause: string;
}

/** Returns the hops of all regions in their order. Those of the channel's HTLCs are left out. */
export function hopsOf({ sequence, event }: JournalEntry, microsteps: readonly TakenTogether[]): Hop[] {
  const cause = event.type === 'message' ? event.name : event.type;
  return microsteps.flatMap(({ transitions, before, after }) =>
    transitions.flatMap((transition) => {
      const source = stateId(transition.source);
      // Of two transitions that conflict, XState takes only one.
      const reached = (transition.target ?? []).filter((node) => node.machine.id === 'channel' && after.includes(node));
      return reached.map(stateId).map((to) => {
        const from = to.startsWith(`${source}.`) ? innermost(source, before.map(stateId)) : source;
        return { id: transitionId(transition), from, to, sequence, cause };
      });
    }),
  );
}

const innermost = (state: string, active: readonly string[]): string =>
  active.toSorted().reduce((outer, id) => (id.startsWith(`${outer}.`) ? id : outer), state);
