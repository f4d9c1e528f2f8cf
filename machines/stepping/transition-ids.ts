import type { AnyStateNode } from 'xstate';
import type { Transition } from './configuration.ts';

/** Returns the id used for a state in statechart diagrams and exported charts. */
export const stateId = ({ machine, path }: AnyStateNode): string => [machine.id, ...path].join('.');

/** Returns the id used for a transition in statechart diagrams and exported charts. */
export function transitionId(transition: Transition): string {
  const { source, eventType } = transition;
  const candidates = eventType === '' ? source.always : source.transitions.get(eventType);
  const event = eventType.startsWith('xstate.done.') ? 'onDone' : eventType || 'always';
  return `${stateId(source)}:${event}:${candidates?.indexOf(transition)}`;
}
