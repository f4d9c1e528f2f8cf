/**
 * Asks the channel's chart what it decides, given the states of its regions and the facts that its guards would find.
 * So a rule of the chart is tested without first leading two peers into a rare situation.
 */
import { expect, it } from 'vitest';
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { evaluateGuard } from 'xstate/guards';
import { channelMachine } from '../../../machines/channel/channel.machine.ts';
import { fake } from '../fakes.ts';

/** These guards ask for states, and stay as they are. Every other guard is a fact that a rule names. */
const ASK_FOR_STATES = new Set(
  'isPastUpdates revokedLast isMutual isClosing isFundingMissing isNormal takesUpdates isQuiescing isUpdateAfterStfu'.split(
    ' ',
  ),
);
const FACTS = Object.keys(channelMachine.implementations.guards).filter((name) => !ASK_FOR_STATES.has(name));
const chart: AnyStateMachine = channelMachine.provide({
  guards: Object.fromEntries(FACTS.map((name) => [name, fake(({ context }) => context.facts.includes(name))])),
});

const isState = (condition: string): boolean => condition.includes('.');

function decide(state: string, type: string, conditions: readonly string[]): string {
  const facts = conditions.filter((each) => !isState(each));
  expect(
    facts.filter((each) => !FACTS.includes(each)),
    'unknown guards',
  ).toEqual([]);
  const value = { lifecycle: 'normal' };
  for (const path of [state, ...conditions.filter(isState)])
    Object.assign(
      value,
      path.split('.').reduceRight((inner, key) => fake({ [key]: inner })),
    );
  const snapshot = chart.resolveState({ value, context: { facts } });
  const event = { type, message: { type: 'update_fee' } };
  const [region] = state.split('.');

  let taken: AnyTransitionDefinition | undefined;
  if (type === 'always') {
    let node: AnyStateNode | undefined = chart.getStateNodeById(`channel.${state}`);
    for (; node !== undefined && taken === undefined; node = node.parent)
      taken = node.always?.find(({ guard }) => !guard || evaluateGuard(guard, snapshot.context, event, snapshot));
  } else if (type === 'done') {
    const { transitions, id } = chart.getStateNodeById(`channel.${state}`);
    taken = transitions
      .get(`xstate.done.state.${id}`)
      ?.find(({ guard }) => !guard || evaluateGuard(guard, snapshot.context, event, snapshot));
  } else taken = chart.getTransitionData(snapshot, event).find(({ source }) => (source.path[0] ?? region) === region);

  if (taken === undefined) return 'nothing';
  const target = taken.target?.[0]?.path.slice(1).join('.') ?? 'stay';
  return taken.actions.length === 0 ? target : `${target}: ${taken.actions.join(' ')}`;
}

/**
 * A rule names states of one region, events, conditions and the outcome. Each list is separated by spaces.
 *
 * - The event `always` stands for eventless transitions, and `done` for the end of a state's regions.
 * - A condition is a guard that holds, or the state of another region. The channel is otherwise normal and online.
 *   The outcome must need `condition`, must be prevented by `!condition`, and merely assumes `+condition`.
 * - The outcome is `target: actions`, with `stay` for no target, or `nothing` if the region has no such transition.
 */
export type Rule = readonly [sentence: string, states: string, events: string, conditions: string, outcome: string];

export function decisions(region: string, rules: readonly Rule[]): void {
  it.each(rules)('%s', (_sentence, states, events, conditions, outcome) => {
    const words = conditions.split(' ').filter(Boolean);
    const given = words.filter((word) => !word.startsWith('!')).map((word) => word.replace('+', ''));
    for (const state of states.split(' ').map((each) => `${region}.${each}`)) {
      for (const event of events.split(' ')) {
        expect(decide(state, event, given), `${event} in ${state}`).toBe(outcome);
        for (const word of words.filter((each) => !each.startsWith('+'))) {
          const changed = word.startsWith('!') ? [...given, word.slice(1)] : given.filter((each) => each !== word);
          expect(decide(state, event, changed), `${event} in ${state}, against ${word}`).not.toBe(outcome);
        }
      }
    }
  });
}
