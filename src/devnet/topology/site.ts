/** Declares what a running mesh offers to the code that reads and changes its topology. Both kinds of mesh do. */
import { isBeforeClose } from '../../../machines/channel/lifecycle.ts';
import type { Sat } from '../../../protocols/units.ts';
import { ApiError } from '../../api/errors.ts';
import type { Output } from '../../sdk/client/client.ts';
import type { DualFundingSettings } from './node-settings.ts';
import type { Party } from './open.ts';
import { MAX_NODES, type Topology, type TopologyNode } from './topology.ts';

export type ChannelSummary = Output<'channels'>['channels'][number];

export interface Member extends Party {
  readonly settings: TopologyNode;
  readonly isUp: boolean;
}

export interface Site {
  members(): readonly Member[];
  /** In a mesh with a graph, adds the gateways that a topology needs. */
  withGateways?: ((topology: Topology) => Topology) | undefined;
  connect(from: Member, to: Member): Promise<void>;
  /** Restarts a node with its own settings and these, and resolves once it is up. Its client may be a new one then. */
  restart(name: string, added?: DualFundingSettings): Promise<void>;
  /** Sends a coin to a node's wallet. The next block confirms it. */
  fund(node: Member, amountSat: Sat): Promise<void>;
  /** Resolves once the nodes that run have seen the blocks. */
  mine(blocks: number): Promise<void>;
  /** Asks `missing` until it returns undefined. Throws with its last answer if that takes too long. */
  until(what: string, missing: () => Promise<string | undefined>): Promise<void>;
}

/** Throws `ApiError` if the mesh has no such node. */
export function memberOf(site: Pick<Site, 'members'>, name: string): Member {
  const members = site.members();
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member;
  const hint = `the nodes are ${members.map((each) => each.name).join(', ')}`;
  throw new ApiError('notFound', 'unknown_node', `the mesh has no node named ${name}`, { hint });
}

/**
 * Returns what a node has heard of the real channels between these nodes. A given graph is too large to be asked for
 * again and again, so with one, the node is asked only for the channels of the user's nodes.
 */
export async function heardBy({ client }: Party, parties: readonly Party[]): Promise<Output<'graph'>> {
  if (parties.every(({ standsFor }) => standsFor === undefined)) return client.graph();
  const own = parties.filter(({ standsFor }) => standsFor === undefined);
  const parts = await Promise.all(own.map(({ id }) => client.graph({ nodeId: id })));
  const channels = new Map(parts.flatMap((part) => part.channels).map((each) => [each.shortChannelId, each]));
  return { nodes: parts.flatMap(({ nodes }) => nodes), channels: [...channels.values()] };
}

export function assertUp(...members: readonly Member[]): void {
  const down = members.find(({ isUp }) => !isUp);
  if (down === undefined) return;
  throw new ApiError('unavailable', 'node_down', `${down.name} does not run`, { hint: `restart ${down.name} first` });
}

/** Throws `ApiError` unless a node of this name can join the mesh. */
export function assertRoomFor(site: Site, name: string): void {
  const members = site.members();
  if (members.some((member) => member.name === name)) {
    throw new ApiError('conflict', 'node_exists', `the mesh has a node named ${name}`, { hint: 'choose another name' });
  }
  if (members.length < MAX_NODES) return;
  throw new ApiError('refused', 'mesh_full', `a mesh has at most ${MAX_NODES} nodes`, { hint: 'remove one first' });
}

/** Tells whether a channel is open or about to be. */
export const isLasting = ({ state }: ChannelSummary): boolean => isBeforeClose(state);
export const isUsable = ({ state, connection }: ChannelSummary): boolean =>
  state === 'normal' && connection === 'online';

/** Resolves once both these nodes can use the channel. */
export const untilUsable = (
  site: Pick<Site, 'members' | 'until'>,
  channelId: string,
  ends: readonly string[],
): Promise<void> =>
  site.until(`the channel of ${ends.join(' and ')} is usable`, async () => {
    for (const name of ends) {
      const own = (await memberOf(site, name).client.channels()).channels.find((each) => each.channelId === channelId);
      if (own === undefined) return `${name} does not have it`;
      if (!isUsable(own)) return `${name} has it ${own.state}, ${own.connection}`;
    }
    return undefined;
  });

/** Returns a function that runs tasks one after the other. Two changes at once would spend each other's coins. */
export function oneAtATime(): <Result>(task: () => Promise<Result>) => Promise<Result> {
  let last: Promise<unknown> = Promise.resolve();
  return (task) => {
    const result = last.then(task);
    last = result.catch(() => {});
    return result;
  };
}
