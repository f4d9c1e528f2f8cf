/**
 * Finds the transitions that can leave the active states with the machine's next event. It decides what guards ask of
 * the other regions. What they ask of amounts, signatures and the like may always hold.
 */
import { hintsOf } from '../../../statechart/hints.ts';
import type { ChartTransition } from '../../../statechart/model.ts';
import { isMessage } from '../../../statechart/titles.ts';
import type { Condition } from '../../../statechart/wording.ts';
import { isBelow, isWithin, type Tree } from './tree.ts';

const online = 'connection.online';
const catchingUp: Condition = { any: ['connection.reestablishing', 'connection.silent'] };
const linked: Condition = { any: [online, catchingUp] };
const takesUpdates: Condition = { any: ['lifecycle.normal', 'lifecycle.shuttingDown'] };
const funded: Condition = { not: 'lifecycle.opening' };
const mayBeUnconfirmed: Condition = { not: { any: ['announcement.exchanging', 'announcement.announced'] } };

/**
 * These events of a channel only come, and these guards only begin to hold, in certain states. That follows from the
 * code of actions, which cannot be read off the machine. `test/unit/api/story.test.ts` checks it against journals.
 */
const occasions: Readonly<Record<string, Condition>> = {
  recover: 'lifecycle.opening.idle',
  start_batch: { all: [online, { not: 'funding.single' }] },
  reestablished: catchingUp,
  channel_ready: linked,
  onDone: { any: [linked, 'lifecycle.confirming.theirs.received'] },
  termsAgreed: { all: [{ not: 'lifecycle.opening.fundingTogether' }, 'lifecycle.opening'] },
  revocationSent: { all: [online, takesUpdates] },
  hasUpdatesToSign: { all: [linked, takesUpdates] },
  hasUpdatesToReceive: { all: [online, takesUpdates] },
  hasNothingToSign: linked,
  hasNothingToReceive: linked,
  hasTheirSignatures: linked,
  knowsSecondPoint: linked,
  fundingSpent: funded,
  spliceFound: funded,
  fundingFound: funded,
  fundingTimedOut: funded,
  fundingDoubleSpent: funded,
  isUnconfirmed: mayBeUnconfirmed,
  isWorthless: mayBeUnconfirmed,
  paysSomethingElse: mayBeUnconfirmed,
  isSpendOfNothing: mayBeUnconfirmed,
  // No state tells whether the node has a validating signer, and most nodes have none.
  signatureRefused: { any: [] },
};

function occasionOf({ source, event, guard = '' }: ChartTransition): Condition {
  if (!isWithin(source, 'channel')) return { all: [] };
  return {
    all: [event, ...guard.split(' and ')].flatMap((name) => occasions[name] ?? (isMessage(name) ? online : [])),
  };
}

/** Returns undefined if the states do not decide the condition. */
function holds(condition: Condition, isIn: (path: string) => boolean | undefined): boolean | undefined {
  if (condition === null) return undefined;
  if (typeof condition === 'string') return isIn(condition);
  if ('not' in condition) {
    const inner = holds(condition.not, isIn);
    return inner === undefined ? undefined : !inner;
  }
  const decisive = 'any' in condition;
  const results = ('any' in condition ? condition.any : condition.all).map((each) => holds(each, isIn));
  if (results.includes(decisive)) return decisive;
  return results.includes(undefined) ? undefined : !decisive;
}

const regionOf = (id: string): string => id.split('.', 2).join('.');

/** Returns the transitions' ids. `states` has the innermost active states. A region without one may be in any state. */
export function nextTransitions({ transitions }: Tree, states: readonly { readonly id: string }[]): Set<string> {
  const idOf = (path: string): string => `${states[0]?.id.split('.')[0]}.${path}`;
  const isActive = (state: string): boolean => states.some(({ id }) => isWithin(id, state));
  const isIn = (path: string): boolean | undefined =>
    isActive(regionOf(idOf(path))) ? isActive(idOf(path)) : undefined;
  // The node unloads a channel after the turn that ends it. Only its link may still end in that turn.
  const hasEnded = hintsOf('channel').ends.some(isActive);

  const leaving = states
    .flatMap(({ id }) => unhidden(transitions, id))
    .filter(({ event }) => !hasEnded || event === 'disconnected')
    .filter((transition) => holds(occasionOf(transition), isIn) !== false);
  const byEvent = leaving.filter(({ isAlways, needs = null }) => !isAlways && holds(needs, isIn) !== false);
  // The machine only passes through these states, so no event ever finds it in one.
  const isPassed = (id: string): boolean =>
    transitions.some(({ source, isAlways, guard }) => source === id && isAlways && guard === undefined);
  const passed = leaving.flatMap((transition) => transition.targets).filter(isPassed);
  // A transition without an event also follows at once when an event moves another region.
  const targets = byEvent.flatMap((transition) => transition.targets);
  const willBeIn = (path: string): boolean | undefined =>
    passed.includes(idOf(path)) ||
    targets.some((id) => regionOf(id) === regionOf(idOf(path)) && isWithin(id, idOf(path)) !== isIn(path))
      ? undefined
      : isIn(path);
  const atOnce = leaving.filter(({ isAlways, needs = null }) => isAlways && holds(needs, willBeIn) !== false);
  return new Set([...byEvent, ...atOnce].map(({ id }) => id));
}

/**
 * Returns those of the next transitions that a picture lights. `ruledOut` has what the machine's data forbid. Where
 * they are not known, no transition that depends on them is lit.
 */
export function litAsNext({ transitions }: Tree, next: ReadonlySet<string>, ruledOut?: readonly string[]): Set<string> {
  const isOpen = ({ id, guard, isElse }: ChartTransition): boolean =>
    ruledOut === undefined ? guard === undefined && !isElse : !ruledOut.includes(id);
  return new Set(transitions.filter((each) => next.has(each.id) && isOpen(each)).map(({ id }) => id));
}

/** Returns the ways out of a state. One that takes an event without a guard keeps it from the states around it. */
function unhidden(transitions: readonly ChartTransition[], state: string): ChartTransition[] {
  const reachable = transitions.filter(({ source }) => isWithin(state, source));
  const certain = reachable.filter(({ guard }) => guard === undefined);
  return reachable.filter(
    ({ source, event, isAlways, targets }) =>
      targets.some((target) => target !== state || source === state) &&
      !certain.some(
        (inner) => isBelow(inner.source, source) && (inner.event === event || (inner.event === '*' && !isAlways)),
      ),
  );
}
