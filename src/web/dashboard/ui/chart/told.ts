/** Puts a transition into words, for a machine that has taken it or may take it. */
import type { Hop } from '../../../../lightning/channels/hops.ts';
import type { ChartTransition } from '../../../statechart/model.ts';
import { phraseOf } from '../../../statechart/titles.ts';
import type { Tree } from './tree.ts';

export type { Hop };

/** The channel tells itself `fail` for any of these events. The entry's own event says why. */
const failures: Readonly<Record<string, string>> = {
  forceClose: 'we force close',
  error: 'got error',
  blockConnected: 'deadline passed',
};

/** These guards hold for either of two reasons, of which the chart's short label names one. */
const twofold: ReadonlySet<string> = new Set([
  'not in connection.online or not (isNormal or (isDualFundingPending and (in lifecycle.opening or in lifecycle.confirming)))',
  'not (in connection.online and takesUpdates)',
]);

/**
 * Returns the parts of a label where the chart's own would say too little or the wrong thing. `cause` is the event of
 * the entry that took the transition.
 */
export function exactWords(transition: ChartTransition, cause?: string): string[] | undefined {
  const { source, event, guard = '' } = transition;
  if (!source.startsWith('channel.')) return undefined;
  if (event === 'fail') return cause === undefined ? ['we force close', 'or failure'] : [failures[cause] ?? 'failure'];
  if (twofold.has(guard)) return ['[disconnect or close]'];
  if (guard === 'in connection.refusing or isOpeningDecided') return ['[channel closes, or too late]'];
  if (event === 'restored') return ['node restarts'];
  return event === 'fundingSpent' && cause !== undefined ? chartWords(transition) : undefined;
}

const chartWords = (transition: ChartTransition): string[] =>
  Object.values(phraseOf({ ...transition, isElse: false })).filter(Boolean);

export const told = (transition: ChartTransition, cause?: string): string =>
  (exactWords(transition, cause) ?? chartWords(transition)).join(' ');

export function toldHop({ transitions }: Tree, { id, cause }: Hop): string {
  const transition = transitions.find((each) => each.id === id);
  return transition === undefined ? cause : told(transition, cause);
}
