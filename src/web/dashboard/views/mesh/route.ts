/** Describes a payment's routes for drawing, as far as its payer knows them. */
import { sumOf, type Msat } from '../../../../../protocols/units.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { harmless, nameOr, satText } from '../../lib/text.ts';
import type { Line } from './label-board.ts';
import { emptyMesh, type Mesh } from './model.ts';

export type Attempt = Output<'payment'>['attempts'][number];

/** The arrow of one or more HTLCs from a node to the next, or through a whole blinded path. */
export interface Leg {
  readonly from: string;
  readonly to: string;
  /** A blinded path has none. */
  readonly shortChannelId: string | undefined;
  /** `beyond` lies behind a failure, and `unseen` outside of what the chosen node knows. */
  readonly look: 'carried' | 'returned' | 'beyond' | 'unseen';
  readonly isFault: boolean;
  readonly lines: readonly Line[];
}

export interface DrawnRoute {
  readonly legs: readonly Leg[];
  /** Has every node of the routes, with the lines under its name. */
  readonly notes: ReadonlyMap<string, readonly Line[]>;
  /** The node whose layer of the onion is open. */
  readonly reader: string | undefined;
  readonly aliases?: ReadonlyMap<string, string | undefined> | undefined;
}

const HIDDEN_PAYEE = 'hidden payee';

export const hiddenHopsOf = ({ route }: Attempt): number => route.blindedPath?.hiddenHops ?? 0;

/**
 * Returns where an attempt failed. The `place` is 0 for the payer, and counts the hops from there. A failure that is
 * not `isExact` may also be that of any later node.
 */
export function faultOf(attempt: Attempt): { readonly place: number; readonly isExact: boolean } | undefined {
  const { failure, failedHop, route } = attempt;
  if (failure === undefined) return undefined;
  const place = failedHop === undefined ? 0 : failedHop + 1;
  const isInPath = place === route.hops.length && hiddenHopsOf(attempt) > 0;
  return { place, isExact: !isInPath && failure.code !== 'unreadable_failure' };
}

export function faultWords({ place, isExact }: NonNullable<ReturnType<typeof faultOf>>): string {
  if (isExact) return 'failed here';
  return place === 0 ? 'failed at an unknown node' : 'failed here or further on';
}

/** One attempt's share of a leg. */
interface Step extends Omit<Leg, 'lines'> {
  readonly attempt: Attempt;
  readonly amountMsat: Msat;
  /** The node at the leg's end keeps this, or else the whole blinded path. */
  readonly feeMsat: Msat;
  readonly cltvExpiry: number | undefined;
}

function stepsOf(attempt: Attempt, payerId: string, layer?: number): Step[] {
  const { hops, amountMsat } = attempt.route;
  const fault = faultOf(attempt);
  const path = { nodeId: HIDDEN_PAYEE, shortChannelId: undefined, cltvExpiry: undefined, amountMsat };
  const last = hops.at(-1);
  const all =
    last !== undefined && hiddenHopsOf(attempt) > 0
      ? [...hops.slice(0, -1), { ...last, feeMsat: '0' }, { ...path, feeMsat: last.feeMsat }]
      : hops;
  const lookAt = (index: number): Leg['look'] => {
    if (layer !== undefined && index !== Math.min(layer, hops.length) && index !== layer + 1) return 'unseen';
    return fault === undefined ? 'carried' : index < fault.place ? 'returned' : 'beyond';
  };
  return all.map((hop, index) => ({
    attempt,
    from: all[index - 1]?.nodeId ?? payerId,
    to: hop.nodeId,
    shortChannelId: hop.shortChannelId,
    look: lookAt(index),
    isFault:
      layer === undefined &&
      fault?.isExact === true &&
      hop.shortChannelId !== undefined &&
      hop.shortChannelId === attempt.failure?.shortChannelId,
    amountMsat: msatOf(hop.amountMsat),
    feeMsat: msatOf(hop.feeMsat),
    cltvExpiry: hop.cltvExpiry,
  }));
}

/**
 * Returns the picture of one attempt, or else of all. Then only the parts that have not failed get amounts, or the last
 * attempt if all have. With a `layer` of the onion, only the HTLCs that its node sees get them.
 */
export function drawnRoute(attempts: readonly Attempt[], payerId: string, chosen?: number, layer?: number): DrawnRoute {
  const shown = chosen === undefined ? attempts : attempts.slice(chosen, chosen + 1);
  const parts = shown.filter(({ status }) => status !== 'failed');
  const figured = parts.length > 0 ? parts : shown.slice(-1);
  const steps = shown.flatMap((attempt) => stepsOf(attempt, payerId, layer));
  const reader = shown[0] && readersOf(shown[0])[layer ?? -1];
  const hasFigures = ({ attempt, look, shortChannelId }: Step): boolean =>
    figured.includes(attempt) && look !== 'unseen' && (layer === undefined || shortChannelId !== undefined);

  const keyOf = ({ from, to, shortChannelId }: Step): string => `${from} ${to} ${shortChannelId}`;
  const legs = [...new Map(steps.map((step) => [keyOf(step), step]))].map(([key, latest]): Leg => {
    const same = steps.filter((step) => keyOf(step) === key);
    const counting = same.filter(hasFigures);
    const { from, to, shortChannelId, look, isFault } = counting[0] ?? latest;
    return { from, to, shortChannelId, look, isFault, lines: legLines(counting) };
  });

  const notesOf = (id: string): Line[] => {
    const arriving = steps.filter((step) => step.to === id && id !== HIDDEN_PAYEE && hasFigures(step));
    const feeMsat = layer === undefined || id === reader ? sumOf(arriving.map((step) => step.feeMsat)) : 0n;
    const fee = `fee ${satText(feeMsat)}${parts.length === 0 ? ', unpaid' : ''}`;
    const failed = shown.filter(
      ({ failure, route, failedHop = -1 }) => failure && (route.hops[failedHop]?.nodeId ?? payerId) === id,
    );
    return [...(feeMsat > 0n ? [{ text: fee }] : []), ...(layer === undefined ? faultLines(failed, attempts) : [])];
  };
  const ids = new Set(steps.flatMap(({ from, to }) => [from, to]));
  return { legs, reader, notes: new Map([...ids].map((id) => [id, notesOf(id)])) };
}

/** Returns the node of each layer of the onion. The hops inside a blinded path have none in the picture. */
function readersOf(attempt: Attempt): (string | undefined)[] {
  const length = hiddenHopsOf(attempt);
  const hidden = Array.from({ length }, (_, hop) => (hop === length - 1 ? HIDDEN_PAYEE : undefined));
  return [...attempt.route.hops.map(({ nodeId }) => nodeId), ...hidden];
}

export function layerOf(attempt: Attempt, nodeId: string | undefined): number | undefined {
  const layer = nodeId === undefined ? -1 : readersOf(attempt).indexOf(nodeId);
  return layer === -1 ? undefined : layer;
}

function legLines(steps: readonly Step[]): Line[] {
  const [first] = steps;
  if (first === undefined) return [];
  const inParts = steps.length > 1 ? ` in ${steps.length} parts` : '';
  const text = `${satText(sumOf(steps.map(({ amountMsat }) => amountMsat)))}${inParts}`;
  const amount: Line = { text, isBold: true, colour: first.look === 'beyond' ? 'strongLine' : 'text' };
  const expiries = steps.flatMap(({ cltvExpiry }) => cltvExpiry ?? []);
  const rest =
    expiries.length === 0
      ? ['blinded path', `fee ${satText(sumOf(steps.map(({ feeMsat }) => feeMsat)))}`]
      : [`until block ${[...new Set([Math.min(...expiries), Math.max(...expiries)])].join('–')}`];
  return [amount, ...rest.map((each): Line => ({ text: each, colour: 'strongLine' }))];
}

/** Gives the reason for each of the attempts that failed at one node. Equal reasons share their lines. */
function faultLines(failed: readonly Attempt[], attempts: readonly Attempt[]): Line[] {
  return [...new Set(failed.map(({ failure }) => failure?.code ?? ''))].flatMap((code) => {
    const same = failed.filter(({ failure }) => failure?.code === code);
    const fault = same[0] && faultOf(same[0]);
    const numbers = same.map((attempt) => attempts.indexOf(attempt) + 1).join(', ');
    const which = attempts.length > 1 ? `attempt${same.length > 1 ? 's' : ''} ${harmless(numbers, 24)} ` : '';
    const texts = fault === undefined ? [] : [which + faultWords(fault), harmless(code, 40)];
    return texts.map((text): Line => ({ text, colour: 'bad' }));
  });
}

/** In a mesh with more nodes, a route would be lost among the others. */
const MAX_NODES_AROUND_ROUTE = 120;

/**
 * Adds the nodes of a route that the mesh lacks: stand-ins, those of route hints, those that are gone, and a hidden
 * payee. An invisible channel holds each near its neighbour. Of a large mesh, only the route's own nodes stay.
 */
export function withRoute(whole: Mesh, route: DrawnRoute | undefined): Mesh {
  if (route === undefined || whole.nodes.size === 0) return whole;
  const mesh = whole.nodes.size > MAX_NODES_AROUND_ROUTE ? emptyMesh : whole;
  const [nodes, channels] = [new Map(mesh.nodes), new Map(mesh.channels)];
  for (const { from: a, to: b } of route.legs.filter(({ from, to }) => !mesh.nodes.has(from) || !mesh.nodes.has(to))) {
    for (const id of [a, b]) {
      const name = nameOr(route.aliases?.get(id), id);
      nodes.set(id, whole.nodes.get(id) ?? { id, name, state: 'unknown', isOwn: false, isOfRoute: true });
    }
    const key = `${a} ${b}`;
    channels.set(key, { key, a, b, capacityMsat: 0n, look: 'open', state: 'unknown', isOfRoute: true });
  }
  return channels.size === whole.channels.size && mesh === whole ? whole : { nodes, channels };
}
