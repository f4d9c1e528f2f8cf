/** Extracts from XState's output the statechart transitions that a journal entry caused. */
import type { TakenTogether } from '../../../machines/stepping/cached-logic.ts';
import { stateId, transitionId } from '../../../machines/stepping/transition-ids.ts';
import type { JournalEntry } from './journal.ts';

/** A transition that the statechart took. The ids match those in the statechart diagrams. */
export interface Hop {
  readonly id: string;
  /**
   * The source state. If the transition leads from a parent state to one of its descendants, `from` is instead the leaf
   * state that was active before the transition.
   */
  readonly from: string;
  readonly to: string;
  readonly sequence: number;
  /** The name of the entry's event or message. */
  readonly cause: string;
}

/**
 * Returns the transitions taken in all regions of the channel's statechart, in order. Transitions of the HTLC
 * statecharts are left out.
 */
export function hopsOf({ sequence, event }: JournalEntry, microsteps: readonly TakenTogether[]): Hop[] {
  const cause = event.type === 'message' ? event.name : event.type;
  return microsteps.flatMap(({ transitions, before, after }) =>
    transitions.flatMap((transition) => {
      const source = stateId(transition.source);
      // Keep only the targets that were actually reached. When two transitions conflict, XState takes only one of them.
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
