/** Joins the steps of several journals into rows, and orders them by cause: the clocks of two nodes may differ. */
import type { NodeId } from '../../../protocols/units.ts';
import { isMessage, type Step, type Trace, type TracedHtlc } from './trace.ts';

/** The order needs no more of a trace than this. */
interface Noted {
  readonly nodeId: string;
  readonly steps: readonly { readonly kind: string; readonly actorId: string; readonly timeMs: number }[];
}

/** One journal has noted a step. */
export interface Sighting<Of extends Noted = Trace> {
  readonly trace: Of;
  readonly step: Of['steps'][number];
}

/** The sightings of one message or event, at one end of the channel or at both. A message's sender comes first. */
export type Happening<Of extends Noted = Trace> = readonly [Sighting<Of>, ...Sighting<Of>[]];

/** A happening comes after at least one of these. */
type Causes<Of extends Noted = Trace> = ReadonlyMap<Happening<Of>, readonly Happening<Of>[]>;

/** `traces` has at most one trace for each end of a channel. */
export function inCausalOrder(traces: readonly Trace[]): Happening[] {
  const happenings = happeningsOf(traces);
  return orderByCause(traces, happenings, isMessage, forwardingCauses(traces, happenings));
}

/** Orders happenings that are paired already. `travels` tells a message from an event that both ends see. */
export function orderByCause<Of extends Noted>(
  traces: readonly Of[],
  happenings: readonly Happening<Of>[],
  travels: (step: Of['steps'][number]) => boolean,
  causes: Causes<Of> = new Map(),
): Happening<Of>[] {
  const happeningOf = new Map(
    happenings.flatMap((happening) => happening.map(({ step }) => [step, happening] as const)),
  );
  const positions = new Map(traces.map((trace) => [trace, 0]));
  const taken = new Set<Of['steps'][number]>();
  const ordered = new Set<Happening<Of>>();
  const headOf = (trace: Of): Of['steps'][number] | undefined => trace.steps[positions.get(trace) ?? 0];

  /** A message is received after it was sent. An event on chain comes after all that either end did before it. */
  function isCaused({ step }: Sighting<Of>): boolean {
    const happening = happeningOf.get(step);
    if (happening === undefined || ordered.has(happening)) return true;
    if (causes.get(happening)?.some((cause) => ordered.has(cause)) === false) return false;
    if (travels(step)) return happening[0].step === step;
    return happening.every((each) => taken.has(each.step) || headOf(each.trace) === each.step);
  }

  for (;;) {
    const heads = traces.flatMap((trace): Sighting<Of>[] => {
      const step = headOf(trace);
      return step === undefined ? [] : [{ trace, step }];
    });
    heads.sort(byTime);
    // The journals of one node share its clock.
    const isNodesNext = (head: Sighting<Of>): boolean =>
      !heads.some((other) => other.trace.nodeId === head.trace.nodeId && byTime(other, head) < 0);
    const caused = heads.filter(isCaused);
    // A clock may have been set back, and forged journals may contradict each other. The order must still end.
    const next = caused.find(isNodesNext) ?? caused[0] ?? heads[0];
    if (next === undefined) return [...ordered];
    positions.set(next.trace, (positions.get(next.trace) ?? 0) + 1);
    taken.add(next.step);
    ordered.add(happeningOf.get(next.step) ?? [next]);
  }
}

/** Within one millisecond a node's own update comes last, since it answers what happened in another channel. */
function byTime(a: Sighting<Noted>, b: Sighting<Noted>): number {
  const isOwnUpdate = ({ trace, step }: Sighting<Noted>) =>
    step.kind.startsWith('update_') && step.actorId === trace.nodeId;
  return a.step.timeMs - b.step.timeMs || Number(isOwnUpdate(a)) - Number(isOwnUpdate(b));
}

/** Pairs what both ends have noted. Of a message that was sent again, the last sending is the one that arrived. */
function happeningsOf(traces: readonly Trace[]): Happening[] {
  const byId = new Map<string, [Sighting[], Sighting[]]>();
  for (const trace of traces) {
    for (const step of trace.steps) {
      const key = `${trace.channelId} ${step.id}`;
      const ends = byId.get(key) ?? [[], []];
      ends[step.actorId === trace.nodeId ? 0 : 1].unshift({ trace, step });
      byId.set(key, ends);
    }
  }
  return [...byId.values()].flatMap(([own, others]): Happening[] => [
    ...own.map((sighting, index): Happening => [sighting, ...others.slice(index, index + 1)]),
    ...others.slice(own.length).map((sighting): Happening => [sighting]),
  ]);
}

/** An HTLC in its channel. */
interface Hop extends TracedHtlc {
  readonly receiverId: NodeId;
  readonly happenings: readonly Happening[];
}

/**
 * Joins the channels of a node that forwards, also where its own journals are missing. BOLT 2, "Forwarding HTLCs": it
 * offers an HTLC once the incoming one is irrevocably committed, and fails the incoming one once the outgoing one is
 * irrevocably removed. It can fulfill only with the preimage from the outgoing one.
 */
function forwardingCauses(traces: readonly Trace[], happenings: readonly Happening[]): Causes {
  const hops = hopsOf(traces, happenings);
  const mayFeed = (incoming: Hop, outgoing: Hop): boolean =>
    incoming.receiverId === outgoing.offererId && incoming.cltvExpiry > outgoing.cltvExpiry;
  const where = (among: readonly Hop[], holds: (step: Step, hop: Hop) => boolean): Happening[] =>
    among.flatMap((hop) => hop.happenings.filter(([{ step }]) => holds(step, hop)));
  const causes = new Map<Happening, readonly Happening[]>();
  const follow = (effects: readonly Happening[], earlier: readonly Happening[]): void => {
    if (earlier.length > 0) for (const effect of effects) causes.set(effect, earlier);
  };
  for (const hop of hops) {
    const incoming = hops.filter((other) => mayFeed(other, hop));
    const outgoing = hops.filter((other) => mayFeed(hop, other));
    follow(
      where([hop], ({ kind }) => kind === 'update_add_htlc'),
      where(
        incoming,
        ({ kind, actorId, added }, { offererId, key }) =>
          kind === 'revoke_and_ack' && actorId === offererId && added.includes(key),
      ),
    );
    follow(where([hop], showsPreimage), where(outgoing, showsPreimage));
    // Among several attempts, the node may have failed this one without sending it on.
    if (outgoing.some((next) => hops.filter((other) => mayFeed(other, next)).length > 1)) continue;
    follow(
      where([hop], ({ kind }) => kind.startsWith('update_fail')),
      where(
        outgoing,
        ({ kind, actorId, removed }, { receiverId, key }) =>
          kind === 'timedOut' || (kind === 'revoke_and_ack' && actorId === receiverId && removed.includes(key)),
      ),
    );
  }
  return causes;
}

const showsPreimage = ({ kind }: Step): boolean => kind === 'update_fulfill_htlc' || kind === 'claimed';

function hopsOf(traces: readonly Trace[], happenings: readonly Happening[]): Hop[] {
  const hops = new Map<string, Hop & { readonly happenings: Happening[] }>();
  for (const { channelId, nodeId, peerId, htlcs } of traces) {
    for (const htlc of htlcs) {
      const receiverId = htlc.offererId === nodeId ? peerId : nodeId;
      hops.set(`${channelId} ${htlc.key}`, { ...htlc, receiverId, happenings: [] });
    }
  }
  for (const happening of happenings) {
    const [{ trace, step }] = happening;
    for (const key of [...step.added, ...step.removed])
      hops.get(`${trace.channelId} ${key}`)?.happenings.push(happening);
  }
  return [...hops.values()];
}
