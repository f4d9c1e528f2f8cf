import type { AnyStateNode } from 'xstate';
import type { Transition } from './configuration.ts';

/** Returns the id that a state has in the charts' pictures and exports. */
export const stateId = ({ machine, path }: AnyStateNode): string => [machine.id, ...path].join('.');

/** Returns the id that a transition has in the charts' pictures and exports. */
export function transitionId(transition: Transition): string {
  const { source, eventType } = transition;
  const candidates = eventType === '' ? source.always : source.transitions.get(eventType);
  const event = eventType.startsWith('xstate.done.') ? 'onDone' : eventType || 'always';
  return `${stateId(source)}:${event}:${candidates?.indexOf(transition)}`;
}
