/** Declares what a lesson is, and what it may do to a mesh. A cluster offers that, and so can a mesh in one process. */
import { hasEnded } from '../../../../machines/channel/lifecycle.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { ApiError } from '../../../api/errors.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import type { Client } from '../../../sdk/client/client.ts';
import { memberOf, type ChannelSummary, type Site } from '../../topology/site.ts';
import type { Topology, TopologyChannel, TopologyNode } from '../../topology/topology.ts';
import type { ChainRules, ChainStatus } from '../chain/inputs.ts';
import type { KeptCommitment } from '../cheat/commitment.ts';
import type { LessonInfo, Step } from './contract.ts';

export interface Classroom extends Site {
  readonly rpc: ChainRpc;
  chain(): Promise<ChainStatus>;
  fees(fees: ChainRules['fees']): Promise<void>;
  /** Throws `ApiError` if a node is down. */
  survey(): Promise<Topology>;
  /** Ends random payments and automatic blocks. The result lets them go on. */
  hush(): () => void;
  /** Starts a node with its first channels. It stays after the lesson, so that the steps' links go on working. */
  addNode(node: TopologyNode, channels: readonly TopologyChannel[]): Promise<void>;
  /** Names removed nodes too, in a mesh where those would come back with their data. */
  usedNames?(): string[];
  kill(name: string): Promise<void>;
  /** Starts a node unless it runs, and resolves once it has read the chain. After `loseDatabase`, it restores its backup. */
  start(name: string): Promise<void>;
  /** Takes the database from a node that is down. Its seed and its channel backup stay. */
  loseDatabase(name: string): Promise<void>;
  /** Signs a node's latest commitment of a channel, which no API hands out. */
  keepCommitment(name: string, channelId: string): Promise<KeptCommitment>;
}

/** Each `next` plays and checks one step, and the last step is the return value. A `finally` runs also after a stop. */
export type Script = AsyncGenerator<Step, Step | undefined, void>;

export interface Lesson extends LessonInfo {
  /** Chooses nodes and channels in a mesh at rest, and changes nothing. Throws `ApiError` if none suit. */
  cast(room: Classroom): Promise<Script>;
}

/** A channel as the node `name` sees it. */
export interface End extends ChannelSummary {
  readonly name: string;
  /** The peer's name, or its id if it is no node of the mesh. */
  readonly peer: string;
}

/** A restart replaces a node's client, so a lesson keeps names and asks for the client each time. */
export const clientOf = (room: Classroom, name: string): Client => memberOf(room, name).client;

/** Returns both ends of all channels that are not closed. */
export async function endsIn(room: Classroom): Promise<End[]> {
  const members = room.members();
  const lists = members.map(async ({ name, client }) =>
    (await client.channels()).channels
      .filter(({ state }) => !hasEnded(state))
      .map((channel) => {
        const peer = members.find(({ id }) => id === channel.nodeId)?.name ?? channel.nodeId;
        return { name, peer, ...channel };
      }),
  );
  return (await Promise.all(lists)).flat();
}

/** Asks `probe` until it has a result. */
export async function found<Result>(
  room: Classroom,
  what: string,
  probe: () => Promise<Result | undefined | false>,
): Promise<Result> {
  const results: Result[] = [];
  await room.until(what, async () => {
    const result = await probe();
    if (result === undefined || result === false) return 'not yet';
    results.push(result);
    return undefined;
  });
  return results[0] as Result;
}

/** Fails the lesson if a step has another result than its words would tell. */
export function check(holds: boolean, expected: string): asserts holds {
  if (!holds) throw new RunnelError('lesson_failed', `expected that ${expected}`);
}

export const refusal = (message: string, hint: string): ApiError =>
  new ApiError('refused', 'cannot_play_lesson', message, { hint });
