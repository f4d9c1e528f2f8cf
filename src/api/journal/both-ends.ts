/** Joins what both ends of a channel have noted of the same messages. */
import { orderByCause, type Happening, type Sighting } from '../sequence/causal-order.ts';
import type { Exchange } from './survey.ts';

type Entries = Exchange['entries'];
type Side = 'ours' | 'theirs';

/** A message is in these entries of the two journals. One that was lost is only in its sender's. */
export interface Arrow extends Readonly<Partial<Record<Side, number>>> {
  readonly name: string;
  readonly sender: Side;
}

export interface Joined {
  readonly arrows: readonly Arrow[];
  /** Returns the entry that the peer had reached at one of ours, or undefined if its journal does not cover that time. */
  theirsAt(sequence: number): number | undefined;
}

function endOf(nodeId: Side, entries: Entries, aheadMs: number) {
  const peer: Side = nodeId === 'ours' ? 'theirs' : 'ours';
  const steps = entries.flatMap(({ sequence, timeMs, messages }) =>
    messages.map(({ name, id, isSent }) => ({
      id,
      kind: name,
      actorId: isSent ? nodeId : peer,
      sequence,
      timeMs: timeMs - aheadMs,
    })),
  );
  return { nodeId, steps };
}

type End = ReturnType<typeof endOf>;

export function joinEnds(ours: Entries, theirs: Entries): Joined {
  const own = endOf('ours', ours, 0);
  const aheadMs = clockAhead(copiesOf([own, endOf('theirs', theirs, 0)]));
  const ends = [own, endOf('theirs', theirs, aheadMs)];
  const arrows = orderByCause(ends, copiesOf(ends).flatMap(paired), () => true).map((happening): Arrow => ({
    name: happening[0].step.kind,
    sender: happening[0].step.actorId,
    ...Object.fromEntries(happening.map(({ trace, step }) => [trace.nodeId, step.sequence])),
  }));
  const whole = arrows.filter(
    (arrow): arrow is Required<Arrow> => arrow.ours !== undefined && arrow.theirs !== undefined,
  );

  function theirsAt(sequence: number): number | undefined {
    const entry = ours.find((each) => each.sequence === sequence);
    const [first, last] = [theirs[0], theirs.at(-1)];
    if (entry === undefined || first === undefined || last === undefined) return undefined;
    // Each side has at most one signature on its way, so the ends are never more than one commitment apart.
    if (entry.numCommitments < first.numCommitments - 1 || entry.numCommitments > last.numCommitments + 1)
      return undefined;
    // The peer has sent all that we have got, and has not got what we send now or later. Between these, clocks decide.
    const isNewest = entry === ours.at(-1);
    const least = whole.findLast((arrow) => arrow.sender === 'theirs' && arrow.ours <= sequence)?.theirs ?? -1;
    const unreached = isNewest
      ? undefined
      : whole.find((arrow) => arrow.sender === 'ours' && arrow.ours >= sequence)?.theirs;
    const byClock =
      theirs.findLast(({ timeMs }) => timeMs - aheadMs <= entry.timeMs + (isNewest ? SETTLE_MS : 0))?.sequence ?? -1;
    const found = Math.max(least, Math.min(byClock, (unreached ?? Infinity) - 1));
    return found < first.sequence ? undefined : found;
  }
  return { arrows, theirsAt };
}

/** Our newest entry stands for the present, in which the peer has had this long to get our last message or block. */
const SETTLE_MS = 60_000;

/** A message with the same bytes was sent and received in these steps. It is sent again after a lost connection. */
interface Copies {
  readonly sent: Sighting<End>[];
  readonly received: Sighting<End>[];
}

function copiesOf(ends: readonly End[]): Copies[] {
  const all = new Map<string, Copies>();
  for (const trace of ends) {
    for (const step of trace.steps) {
      const key = `${step.actorId} ${step.id}`;
      const copies = all.get(key) ?? { sent: [], received: [] };
      copies[step.actorId === trace.nodeId ? 'sent' : 'received'].push({ trace, step });
      all.set(key, copies);
    }
  }
  return [...all.values()];
}

/** Returns the least difference of the peer's clock from ours with which no message arrives before it was sent. */
function clockAhead(all: readonly Copies[]): number {
  const delays = (sender: Side): number[] =>
    all.flatMap(({ sent: [from, ...again], received: [to] }) =>
      from?.step.actorId === sender && to !== undefined && again.length === 0 ? to.step.timeMs - from.step.timeMs : [],
    );
  return Math.min(0, ...delays('ours')) - Math.min(0, ...delays('theirs'));
}

/** Of the copies of a message, those that are nearest in time belong together. */
function paired({ sent, received }: Copies): Happening<End>[] {
  const single = new Set([...sent, ...received]);
  const apart = ([from, to]: readonly [Sighting<End>, Sighting<End>]): number =>
    Math.abs(to.step.timeMs - from.step.timeMs);
  const pairs: Happening<End>[] = [];
  for (const pair of sent
    .flatMap((from) => received.map((to) => [from, to] as const))
    .sort((a, b) => apart(a) - apart(b))) {
    if (!pair.every((each) => single.has(each))) continue;
    for (const each of pair) single.delete(each);
    pairs.push(pair);
  }
  return [...pairs, ...[...single].map((each) => [each] as const)];
}
