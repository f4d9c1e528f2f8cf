/**
 * Defines a topology: the nodes of a test mesh and the channels between them. Code, files, the control API and the
 * command line share these schemas. What they give out they also take in.
 */
import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import { minOf, toMsat, toSatFloor, MAX_SATOSHIS, type Msat, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { firstProblems } from '../../common/input/error-size.ts';
import { fieldProblems } from '../../common/input/field-problems.ts';
import { plainName } from '../../common/input/names.ts';
import { configSchema } from '../../daemon/config/schema.ts';
import { MAX_FACTOR_OF_OPENER } from '../../lightning/channels/opening/contributions.ts';
import { implementations, implementationTitles } from '../cluster/choices.ts';
import type { AmountInput } from './fields.ts';
import { amount, channelEnd, fields, isMap, isNodeId, nodeName, shortOrLong, withAnchors } from './fields.ts';
import { nodeSettings, sidePolicy, type SidePolicy } from './node-settings.ts';

export const MAX_NODES = 100;
export const MAX_CHANNELS = 1_000;
export const DEFAULT_CAPACITY_SAT = 1_000_000n;
/** No node can be set to accept a smaller channel. */
const MIN_CAPACITY_SAT = 1_000n;
/** A wallet funds each channel from one block's reward. */
export const MAX_CAPACITY_SAT = 1_000_000_000n;

/** Thrown for a topology, or a change of one, that cannot be built. */
export class TopologyError extends RunnelError {}

/** One peer needs no brackets, so that `--set peers=alice` works. */
const peerNames = shortOrLong(
  (input) => !Array.isArray(input),
  nodeName.transform((name): readonly string[] => [name]),
  z
    .array(nodeName)
    .max(MAX_NODES, { error: `expected at most ${MAX_NODES} names` })
    .readonly(),
);

export const nodeShape = {
  name: nodeName,
  /** Without it, the node is Runnel's. */
  implementation: z.enum(implementations, { error: `expected one of ${implementations.join(', ')}` }).optional(),
  /** An empty node gets no coins, except for the channels that it opens. */
  empty: z.boolean({ error: 'expected true or false' }).optional(),
  /** The node connects to these at its start, without a channel, and gets their gossip. */
  peers: peerNames.optional(),
  /** The node is the gateway of the node with this id or alias in the mesh's graph. */
  standsFor: z.string({ error: 'expected the id of a node in the graph' }).min(1).max(128).optional(),
  ...nodeSettings,
};

export const nodeFields = fields('a node', nodeShape).superRefine(
  ({ name, implementation, empty: _empty, peers, ...settings }, context) => {
    if (peers?.includes(name) === true)
      context.addIssue({ code: 'custom', path: ['peers'], message: `expected other nodes than ${name} itself` });
    if (implementation === undefined) return;
    for (const [key] of Object.entries(settings).filter(([, value]) => value !== undefined)) {
      const message = `expected none for a node of ${implementation}: these are Runnel's settings; fees go into a channel's policies`;
      context.addIssue({ code: 'custom', path: [key], message });
    }
  },
);
export type TopologyNode = Readonly<z.output<typeof nodeFields>>;

/** A node is a name, or a name with settings. */
export const nodeSchema = shortOrLong(
  (input) => typeof input !== 'object' || input === null,
  nodeName.transform((name): TopologyNode => ({ name })),
  nodeFields,
);
export type NodeInput = z.input<typeof nodeSchema>;

export interface TopologyChannel {
  /** This node opens and funds the channel. */
  readonly from: string;
  readonly to: string;
  readonly capacitySat: Sat;
  /** This part of the capacity begins on the side of `to`. */
  readonly pushMsat: Msat;
  /** `to` funds this part of the capacity itself, by a dual funding. Nothing is pushed then. */
  readonly contributionSat?: Sat | undefined;
  readonly private: boolean;
  /** What each side asks for forwarding, by the name of its node. */
  readonly policies: Readonly<Partial<Record<string, SidePolicy>>>;
}

const capacity = amount('sat', MIN_CAPACITY_SAT, MAX_CAPACITY_SAT);

const PERCENT = /^([0-9]{1,3})(?:\.([0-9]{1,4}))?\s?%$/;
const share = z
  .string()
  .trim()
  .regex(PERCENT, { error: 'expected a share of the capacity, such as 30% or 12.5%' })
  .transform((text) => {
    const [, whole = '', decimals = ''] = PERCENT.exec(text) ?? [];
    return { ppm: BigInt(whole + decimals.padEnd(4, '0')) };
  });
const isShare = (input: unknown): boolean => typeof input === 'string' && input.includes('%');
const push = shortOrLong(isShare, share, amount('msat', 0n, toMsat(MAX_SATOSHIS)));
const contribution = shortOrLong(isShare, share, amount('sat'));

const HALF = { ppm: 500_000n };
const NONE = { ppm: 0n };

/** Returns a share of the capacity, by default half. It is rounded down, since lnd pushes whole satoshis only. */
export const pushOf = (capacitySat: Sat, { ppm } = HALF): Msat => toMsat((capacitySat * ppm) / 1_000_000n);

export const channelFields = fields('a channel', {
  from: channelEnd,
  to: channelEnd,
  capacitySat: capacity.default(DEFAULT_CAPACITY_SAT),
  /** An amount, or a share such as `30%`. The default is half of the capacity. */
  pushMsat: push.optional(),
  /** An amount or a share, in place of `pushMsat`. */
  contributionSat: contribution.optional(),
  private: z.boolean({ error: 'expected true or false' }).default(false),
  policies: z
    .record(z.string(), sidePolicy.optional(), { error: 'expected a policy under the name of each side' })
    .default({}),
}).transform((input, context) => {
  const {
    from,
    to,
    capacitySat,
    pushMsat: given,
    contributionSat: added,
    private: isPrivate,
    policies: written,
  } = input;
  const refuse = (path: string[], message: string): void => context.addIssue({ code: 'custom', path, message });
  const contributionSat = typeof added === 'object' ? toSatFloor(pushOf(capacitySat, added)) : added;
  const pushMsat =
    typeof given === 'bigint' ? given : pushOf(capacitySat, given ?? (added === undefined ? HALF : NONE));
  if (added !== undefined && pushMsat > 0n)
    refuse(['pushMsat'], 'expected either pushMsat or contributionSat, since a dual-funded channel has no push');
  if (from === to) refuse(['to'], `expected two nodes, got ${to} twice`);
  if (pushMsat >= toMsat(capacitySat)) {
    refuse(['pushMsat'], `expected less than the capacity: to have all on ${to}'s side, let ${to} open the channel`);
  }
  const policies = Object.fromEntries(Object.entries(written).map(([side, policy]) => [plainName(side), policy]));
  if (Object.keys(policies).length < Object.keys(written).length) refuse(['policies'], 'expected each side once');
  for (const side of Object.keys(policies)) {
    if (side !== from && side !== to) refuse(['policies', side], `expected a side of the channel: ${from} or ${to}`);
  }
  const channel: TopologyChannel = { from, to, capacitySat, pushMsat, private: isPrivate, policies };
  return contributionSat === undefined ? channel : { ...channel, contributionSat };
});

type ShortChannel = readonly [from: string, to: string, capacitySat?: AmountInput];
const notShort = {
  error: 'expected two names and a capacity, such as [alice, bob, 1000000], with no comma in the number',
};
const shortChannel = z
  .array(z.unknown(), { error: 'expected each channel in brackets of its own, such as [[alice, bob], [bob, carol]]' })
  .min(2, notShort)
  .max(3, notShort)
  .pipe(z.tuple([channelEnd, channelEnd, capacity.optional()]))
  .transform(([from, to, capacitySat]): z.input<typeof channelFields> => ({ from, to, capacitySat }))
  .pipe(channelFields) as unknown as z.ZodType<TopologyChannel, ShortChannel>;

/** A text counts as the short form, whose brackets were forgotten. */
const isShortChannel = (input: unknown): boolean => Array.isArray(input) || typeof input === 'string';

/** A channel is `['alice', 'bob', 1_000_000n]`, or an object that says more. */
export const channelSchema = shortOrLong(isShortChannel, shortChannel, channelFields);
export type ChannelInput = z.input<typeof channelSchema>;

const usualTerms = configSchema.shape.channel.parse({});
/** BOLT 7, "The announcement_signatures Message": channels are announced from six confirmations on. */
const ANNOUNCEMENT_DEPTH = 6;

/** Returns the number of blocks after which any channel between these nodes is usable and announced. */
export const depthFor = (nodes: readonly TopologyNode[]): number =>
  Math.max(ANNOUNCEMENT_DEPTH, ...nodes.map(({ channel }) => channel?.minDepth ?? 0));

/** Says which field of a channel one of its two nodes would refuse, and what to do then. */
export function channelProblem(
  channel: TopologyChannel,
  nodes: readonly TopologyNode[],
): { readonly field: keyof TopologyChannel; readonly message: string } | undefined {
  const [ofCapacity, ofContribution] = [capacityProblem(channel, nodes), contributionProblem(channel, nodes)];
  if (ofCapacity !== undefined) return { field: 'capacitySat', message: ofCapacity };
  return ofContribution === undefined ? undefined : { field: 'contributionSat', message: ofContribution };
}

function contributionProblem(
  { from, to, capacitySat, contributionSat }: TopologyChannel,
  nodes: readonly TopologyNode[],
): string | undefined {
  if (contributionSat === undefined) return undefined;
  const [opener, accepter] = [from, to].map((end) => nodes.find(({ name }) => name === end));
  if (opener?.implementation !== undefined)
    return `${from} is ${implementationTitles[opener.implementation]}, which opens no dual-funded channels in a cluster: use pushMsat`;
  if (accepter?.implementation !== undefined)
    return `${to} is ${implementationTitles[accepter.implementation]}, and only a node of Runnel can be made to contribute: use pushMsat`;
  const { minFundingSat, dustLimitSat } = { ...usualTerms, ...accepter?.channel };
  const mostSat = minOf(
    capacitySat - minFundingSat,
    (capacitySat * MAX_FACTOR_OF_OPENER) / (MAX_FACTOR_OF_OPENER + 1n),
  );
  if (contributionSat > mostSat)
    return (
      `expected at most ${formatSat(mostSat)}, since this is a part of the capacity, and ${from} must fund ` +
      `enough of it: raise capacitySat, or let ${to} open the channel`
    );
  return contributionSat < dustLimitSat
    ? `expected at least ${formatSat(dustLimitSat)}, or pushMsat: 0 in its place`
    : undefined;
}

function capacityProblem(
  { from, to, capacitySat }: TopologyChannel,
  nodes: readonly TopologyNode[],
): string | undefined {
  for (const { name, implementation, channel: terms } of nodes) {
    if (implementation !== undefined || (name !== from && name !== to)) continue;
    const { minFundingSat, maxFundingSat } = { ...usualTerms, ...terms };
    if (capacitySat > maxFundingSat) {
      return (
        `${name} accepts at most ${formatSat(maxFundingSat)}: choose less, or give both nodes a higher ` +
        'channel.maxFundingSat'
      );
    }
    if (name === to && capacitySat < minFundingSat) {
      return (
        `${name} accepts at least ${formatSat(minFundingSat)}: choose more, or give ${name} a lower ` +
        'channel.minFundingSat'
      );
    }
  }
  return undefined;
}

export interface Topology {
  readonly nodes: readonly TopologyNode[];
  readonly channels: readonly TopologyChannel[];
}

export interface TopologyInput {
  /** If given, this lists all nodes. Without it, the nodes are those that the channels name. */
  readonly nodes?: readonly NodeInput[] | undefined;
  readonly channels?: readonly ChannelInput[] | undefined;
}

const listOf = <Item extends z.ZodType>(item: Item, most: number, what: string) =>
  z
    .array(z.unknown(), { error: `expected a list of ${what}` })
    .max(most, { error: `expected at most ${most} ${what}` })
    .pipe(z.array(item));

const notListed = (name: string): string => `${name} is not among the nodes: correct the name, or add it to nodes`;

/** Takes the nodes that have left a mesh from the `peers` of those that stay. */
export function withPresentPeers(nodes: readonly TopologyNode[]): TopologyNode[] {
  const names = new Set(nodes.map(({ name }) => name));
  return nodes.map((node) => (node.peers ? { ...node, peers: node.peers.filter((peer) => names.has(peer)) } : node));
}

/** The nodes may also be a map from each name to its settings. */
const nodesByName = z
  .record(z.string(), z.unknown())
  .transform((map, context) => {
    const entries = Object.entries(map).map(([name, settings]) => {
      const isPlain = settings === null || (isMap(settings) && (settings['name'] ?? name) === name);
      const message = `expected the settings of ${name} without another name, or a list of nodes that each begin with "- "`;
      if (!isPlain) context.addIssue({ code: 'custom', path: [name], message });
      return [name, { name, ...(isMap(settings) && settings) }];
    });
    return Object.fromEntries(entries) as Record<string, z.input<typeof nodeFields>>;
  })
  .pipe(z.record(z.string(), nodeFields))
  .transform((map) => Object.values(map));

export const topologySchema = withAnchors(
  fields('a topology', {
    nodes: shortOrLong(isMap, nodesByName, listOf(nodeSchema, MAX_NODES, 'nodes')).optional(),
    channels: listOf(channelSchema, MAX_CHANNELS, 'channels').default([]),
  }),
).transform(({ nodes: listed, channels }, context): Topology => {
  const refuse = (path: (string | number)[], message: string): void =>
    context.addIssue({ code: 'custom', path, message });
  const ends = new Set(channels.flatMap(({ from, to }) => [from, to]).filter((end) => !isNodeId(end)));
  const nodes = listed ?? [...ends].map((name) => ({ name }));
  const names = nodes.map(({ name }) => name);
  if (nodes.length === 0) refuse([], 'expected at least one node or channel');
  if (nodes.length > MAX_NODES) refuse(['channels'], `expected at most ${MAX_NODES} nodes, got ${nodes.length}`);
  for (const [index, name] of names.entries()) {
    if (names.indexOf(name) < index) refuse(['nodes', index], `expected each name once, got ${name} again`);
  }
  for (const [index, { peers = [] }] of (listed ?? []).entries()) {
    for (const peer of peers) if (!names.includes(peer)) refuse(['nodes', index, 'peers'], notListed(peer));
  }
  for (const [index, channel] of channels.entries()) {
    const problem = channelProblem(channel, nodes);
    if (problem !== undefined) refuse(['channels', index, problem.field], problem.message);
    for (const side of ['from', 'to'] as const) {
      if (names.includes(channel[side]) || isNodeId(channel[side])) continue;
      refuse(['channels', index, side], notListed(channel[side]));
    }
  }
  return { nodes, channels };
}) as unknown as z.ZodType<Topology, TopologyInput>;

/** Checks a topology, a node or a channel that code gives. Throws `TopologyError`, which names field and cause. */
export function checked<Schema extends z.ZodType>(schema: Schema, input: z.input<Schema>): z.output<Schema> {
  const result = schema.safeParse(input);
  if (result.success) return result.data;
  const problems = fieldProblems(result.error).map(({ text }) => text);
  throw new TopologyError('invalid_topology', firstProblems(problems).join('\n'));
}

/** Returns the topology in its long form, with all defaults. Throws `TopologyError`. */
export const topologyOf = ({ nodes, channels }: TopologyInput): Topology =>
  checked(topologySchema, { nodes, channels });

/** Returns the topology of a mesh without a graph. Throws `TopologyError` if it names a node of a graph. */
export function withoutGraph(topology: Topology): Topology {
  const { nodes, channels } = topology;
  const id =
    channels.flatMap(({ from, to }) => [from, to]).find(isNodeId) ?? nodes.find((node) => node.standsFor)?.standsFor;
  if (id === undefined) return topology;
  throw new TopologyError('invalid_topology', `${id} is a node of a graph, but this mesh has none: give it a graph`);
}

/** Returns a topology, node or channel as plain JSON, with amounts as decimal strings. Its schema reads that again. */
export const asJson = (value: object): object =>
  JSON.parse(
    JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? String(inner) : inner)),
  ) as object;
