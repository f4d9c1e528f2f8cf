/** Decides which nodes of a cluster have a channel with each other. Nodes are numbers from 0. */
import type { Sat } from '../../../protocols/units.ts';
import type { Seeded } from '../testing/seeded.ts';
import type { TopologyChannel } from '../topology/topology.ts';
import { bothWays, distancesFrom as distancesOver, type Arc } from '../topology/ways.ts';

export const topologies = ['mesh', 'line', 'ring', 'star', 'small-world'] as const;
export type TopologyKind = (typeof topologies)[number];

/** Describes a channel to be opened. */
export interface Edge extends Partial<Pick<TopologyChannel, 'pushMsat' | 'contributionSat' | 'private' | 'policies'>> {
  readonly opener: number;
  readonly accepter: number;
  readonly capacitySat: Sat;
}

export const TRUNK_SAT = 10_000_000n;
/** The capacity of a shortcut. Larger payments must take the trunk. */
export const SHORTCUT_SAT = 1_000_000n;

/** In the small world, this many of 100 channels to second neighbours are replaced by channels to distant nodes. */
const REWIRED_PERCENT = 30;

/**
 * Returns the channels of a topology over `count` nodes (at least two). They connect all nodes, and no two nodes have
 * two channels. The same seed gives the same channels.
 *
 * `mesh` is a line of large channels with small ones as shortcuts across it. So small payments take few hops, and
 * payments that are too large for a shortcut go along the line.
 */
export function channelsOf(topology: TopologyKind, count: number, random: Seeded): Edge[] {
  switch (topology) {
    case 'mesh':
      return mesh(count, random);
    case 'line':
      return line(count);
    case 'ring':
      return ring(count);
    case 'star':
      // Each node opens its own channel, so that no wallet has to fund them all.
      return range(1, count).map((node) => trunk(node, 0));
    case 'small-world':
      return smallWorld(count, random);
  }
}

function line(count: number): Edge[] {
  return range(1, count).map((node) => trunk(node - 1, node));
}

function ring(count: number): Edge[] {
  return count < 3 ? line(count) : [...line(count), trunk(count - 1, 0)];
}

function mesh(count: number, random: Seeded): Edge[] {
  const pairs = range(0, count).flatMap((a) =>
    range(a + 2, count).map((b) => ({ opener: a, accepter: b, capacitySat: SHORTCUT_SAT })),
  );
  return [...line(count), ...random.shuffled(pairs).slice(0, Math.ceil(count / 2))];
}

/**
 * Returns a small world after Newman and Watts: a ring whose nodes also have channels with their second neighbours,
 * some of them replaced by channels to distant nodes.
 */
function smallWorld(count: number, random: Seeded): Edge[] {
  const edges = ring(count);
  const known = new Set(edges.map(pairKey));
  for (const node of range(0, count)) {
    const strangers = range(0, count).filter((other) => other !== node && !known.has(pairKey(trunk(node, other))));
    const second = (node + 2) % count;
    const isRewired = random.below(100) < REWIRED_PERCENT;
    const other = isRewired || !strangers.includes(second) ? random.pickIfAny(strangers) : second;
    if (other === undefined) continue;
    edges.push(trunk(node, other));
    known.add(pairKey(trunk(node, other)));
  }
  return edges;
}

/**
 * Returns the smallest number of channels from `from` to each node, over channels of at least `capacitySat`. Nodes that
 * cannot be reached are missing.
 */
export function distancesFrom(from: number, edges: readonly Edge[], capacitySat: Sat): Map<number, number> {
  return distancesOver(from, arcsOf(edges.filter((edge) => edge.capacitySat >= capacitySat)));
}

const arcsOf = (edges: readonly Edge[]): Arc<number>[] =>
  bothWays(edges.map(({ opener, accepter }) => ({ from: opener, to: accepter })));

/** Returns a key for a pair of nodes that is the same for both directions. */
export function pairKey({ opener, accepter }: Pick<Edge, 'opener' | 'accepter'>): string {
  return `${Math.min(opener, accepter)}-${Math.max(opener, accepter)}`;
}

const trunk = (opener: number, accepter: number): Edge => ({ opener, accepter, capacitySat: TRUNK_SAT });

/** Returns the whole numbers from `start` up to, but not including, `end`. */
export function range(start: number, end: number): number[] {
  return Array.from({ length: Math.max(0, end - start) }, (_, index) => start + index);
}
