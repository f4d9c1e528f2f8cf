/** Evaluates the chart's guards to find the transitions that cannot happen next, given a channel's data. */
import { and, not, or, type AnyMachineSnapshot } from 'xstate';
import { evaluateGuard } from 'xstate/guards';
import type { Transition } from '../stepping/configuration.ts';
import { transitionId } from '../stepping/transition-ids.ts';
import { isAwaitingRevocation } from './context.ts';
import type { ChannelData } from './data.ts';
import { mayFindFunding } from './dual-funding/lost-attempts.ts';
import { possibleOpenings } from './dual-funding/other-openings.ts';
import { isDualFundingPending } from './splice/attempts.ts';

/**
 * The shape of XState's `and`, `or` and `not` guards. `check` identifies the combinator, and `guards` are its operands.
 */
interface Combined {
  readonly check?: unknown;
  readonly guards?: readonly unknown[];
}

const [AND, OR, NOT] = [and([]), or([]), not(() => true)].map((guard) => (guard as Combined).check);

/**
 * The names of the guards whose result the next event cannot change. Only these guards let us predict that an eventless
 * (`always`) transition will not fire. XState evaluates such a transition after the next event, and by then the result
 * of any other guard may have changed.
 */
const LASTING: ReadonlySet<string> = new Set(['isZeroConf', 'isAnnounced', 'checksSplices', 'closesSimply']);

const hasSplice = ({ splices = [] }: ChannelData): boolean => splices.length > 0;
const hasPossibleOpening = (data: ChannelData): boolean => possibleOpenings(data).length > 0;
const hasUnlockedSplice = ({ unlockedSplice }: ChannelData): boolean => unlockedSplice !== undefined;

/**
 * Maps the name of an event or guard to a precondition on the channel data. An event cannot occur while its
 * precondition is false. Likewise, a guard cannot pass while its precondition is false.
 */
const NEEDS: Readonly<Record<string, (data: ChannelData) => boolean>> = {
  open: ({ isOpener }) => isOpener,
  open_channel: (data) => !data.isOpener && !isDualFundingPending(data),
  open_channel2: (data) => !data.isOpener && isDualFundingPending(data),
  accept_channel2: isDualFundingPending,
  termsAgreed: isDualFundingPending,
  openingAborted: isDualFundingPending,
  fundingFound: mayFindFunding,
  isDualFundingPending,
  isOpeningDecided: isDualFundingPending,
  hasNoAttemptLeft: isDualFundingPending,
  isOtherOpening: hasPossibleOpening,
  fundingChanged: (data) =>
    hasSplice(data) || hasUnlockedSplice(data) || isDualFundingPending(data) || hasPossibleOpening(data),
  spendsSplice: hasSplice,
  spendsFormerFunding: ({ confirmation, formerFundings }) => confirmation === undefined && formerFundings !== undefined,
  replacesMutualClose: ({ fundingSpend }) => fundingSpend === undefined,
  isMutualClose: ({ isRecovered, remoteShutdownScript }) => isRecovered || remoteShutdownScript !== undefined,
  isCurrentRemoteCommitment: ({ isRecovered }) => !isRecovered,
  isNextRemoteCommitment: isAwaitingRevocation,
  isRevokedCommitment: ({ remoteRevocations }) => remoteRevocations > 0,
  isUnlockedSpliceRemoved: hasUnlockedSplice,
};

/** Returns the ids of the transitions that cannot fire on the next event, even though their source state is active. */
export function ruledOut(snapshot: AnyMachineSnapshot): string[] {
  return snapshot._nodes
    .flatMap(({ transitions, always = [] }): Transition[][] => [...transitions.values(), always])
    .flatMap((candidates) =>
      candidates.filter((each, at) => each.target !== undefined && isRuledOut(snapshot, each, candidates.slice(0, at))),
    )
    .map(transitionId);
}

function isRuledOut(snapshot: AnyMachineSnapshot, { eventType, guard }: Transition, earlier: Transition[]): boolean {
  const own = conditionsOf(guard);
  const answer = (condition: unknown): boolean | undefined => holds(snapshot, eventType, condition);
  const winsAlways = (rival: Transition): boolean =>
    conditionsOf(rival.guard).every((condition) => own.includes(condition) || answer(condition) === true);
  return (
    NEEDS[eventType]?.(snapshot.context.data) === false || own.map(answer).includes(false) || earlier.some(winsAlways)
  );
}

/** Splits an `and` guard into its operands. Any other guard is returned as a single condition. */
function conditionsOf(guard: unknown): readonly unknown[] {
  if (guard === undefined) return [];
  const { check, guards = [] } = guard as Combined;
  return check === AND ? guards : [guard];
}

/**
 * Evaluates a guard. Returns undefined if the result depends on the next event's fields, or on data that the event may
 * change.
 */
function holds(snapshot: AnyMachineSnapshot, eventType: string, guard: unknown): boolean | undefined {
  if (typeof guard === 'string') return holdsByName(snapshot, eventType, guard);
  const { check, guards = [] } = guard as Combined;
  const answers = guards.map((operand) => holds(snapshot, eventType, operand));
  if (check === NOT) return answers[0] === undefined ? undefined : !answers[0];
  // If the guard is neither `and` nor `or`, it is a `stateIn` guard. All other kinds were handled above.
  if (check !== AND && check !== OR) return eventType === '' ? undefined : ask(snapshot, eventType, guard);
  const decisive = check === OR;
  if (answers.includes(decisive)) return decisive;
  return answers.includes(undefined) ? undefined : !decisive;
}

function holdsByName(snapshot: AnyMachineSnapshot, eventType: string, name: string): boolean | undefined {
  const { context, machine } = snapshot;
  const guard = machine.implementations.guards[name];
  if ((guard as Combined | undefined)?.check !== undefined) return holds(snapshot, eventType, guard);
  if (NEEDS[name]?.(context.data) === false) return false;
  return eventType === '' && !LASTING.has(name) ? undefined : ask(snapshot, eventType, name);
}

/**
 * Evaluates a guard against a stub event that has only a `type`. Returns undefined if the guard reads any other field
 * of the event.
 */
function ask(snapshot: AnyMachineSnapshot, type: string, guard: unknown): boolean | undefined {
  const event = new Proxy(
    { type },
    { get: (_, field) => (field === 'type' ? type : unknownField()), has: unknownField },
  );
  try {
    return evaluateGuard(guard as string, snapshot.context, event, snapshot);
  } catch {
    return undefined;
  }
}

function unknownField(): never {
  throw new RangeError('the event has not come yet');
}
