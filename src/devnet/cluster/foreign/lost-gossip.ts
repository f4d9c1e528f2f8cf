/**
 * Brings the nodes of a mixed cluster the gossip that they have missed. Other implementations lose some when all
 * channels are announced at once, and few ask again: eclair passes a message on only to the peers that have asked by
 * then, Core Lightning asks late after its start, and lnd drops a policy that comes while it announces the channel.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { randomSecretKey } from '../../../../protocols/crypto/secret-key.ts';
import { isBroadcast } from '../../../../protocols/gossip/gossip-message.ts';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { keyOfSecret } from '../../../../protocols/noise/handshake.ts';
import { encodeMessage, readMessage, type MessageName } from '../../../../protocols/wire/messages.ts';
import { dial } from '../../../adapters/bolt8/secure-socket.ts';
import { PeerLink } from '../../../adapters/tcp/peer-link.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import { NetworkError } from '../../../lightning/network/errors.ts';
import { defaultNetworkLimits } from '../../../lightning/network/limits.ts';
import type { Output } from '../../../sdk/client/client.ts';
import { isUsable } from '../../topology/site.ts';
import { distancesFrom } from '../../topology/ways.ts';
import type { NodeProcess } from '../node-process.ts';
import { forEachLimited } from '../wait.ts';

/** Gossip that has not reached a node within this time counts as lost. It crosses four hops in about two seconds. */
const PATIENCE_MS = 2_500;
const VISITS_AT_ONCE = 4;
/** The timestamps of channel_update count seconds, and each must be later than the one before. */
const BETWEEN_UPDATES_MS = 1_100;

type Node = Pick<NodeProcess, 'id' | 'client' | 'state' | 'implementation' | 'options'>;
type Probe = () => Promise<string | undefined>;

/** Returns a probe for `waitUntil` that also brings lost gossip, if any node is of another implementation. */
export function mendingGossip(nodes: readonly Node[], probe: Probe): Probe {
  if (nodes.every(({ implementation }) => implementation === undefined)) return probe;
  let dueAt = performance.now() + PATIENCE_MS;
  return async () => {
    const missing = await probe();
    if (missing !== undefined && performance.now() > dueAt) {
      await bringLost(nodes.filter(({ state }) => state === 'up'));
      dueAt = performance.now() + PATIENCE_MS;
    }
    return missing;
  };
}

async function bringLost(nodes: readonly Node[]): Promise<void> {
  const views = await Promise.all(
    nodes.map(async ({ id, client }) => ({ id, ...(await client.channels()), graph: await client.graph() })),
  );
  await Promise.all(
    unheardPolicies(views).flatMap(({ channel, owner }) =>
      nodes.filter(({ id }) => id === owner).map(({ client }) => repeatPolicy(client, channel)),
    ),
  );
  const gaps = gapsIn(views);
  const lost = [...gaps.values()].flat();
  const fetched = new Map<string, Uint8Array[]>();
  await visitEach(nodes, async (host) => {
    const own = new Set(lost.filter(({ owner }) => owner === host.id).map(({ channel }) => channel));
    if (own.size > 0) fetched.set(host.id, await fetchGossip(host, [...own]));
  });
  await visitEach(nodes, async (host) => {
    const owners = new Set(gaps.get(host.id)?.map(({ owner }) => owner));
    const gossip = [...owners].flatMap((owner) => fetched.get(owner) ?? []);
    if (gossip.length > 0) await bringGossip(host, gossip);
  });
}

/** Has a node announce a policy again. Nodes ignore one that stays the same, so it is changed and changed back. */
async function repeatPolicy(client: Node['client'], channel: string): Promise<void> {
  // Without a new value, `setpolicy` changes nothing, and tells the policy.
  const [now] = (await client.setpolicy({ channel })).channels;
  if (now === undefined) return;
  const { feeBaseMsat } = now.policy;
  await client.setpolicy({ channel, feeBaseMsat: feeBaseMsat + 1n });
  await sleep(BETWEEN_UPDATES_MS);
  await client.setpolicy({ channel, feeBaseMsat });
}

/** A visit that fails is left to the next round. */
function visitEach(nodes: readonly Node[], visit: (host: Host) => Promise<void>): Promise<void> {
  return forEachLimited(nodes, VISITS_AT_ONCE, async ({ id, options: { port, lightningPort } }) => {
    await visit({ id, port: lightningPort || port }).catch((error: unknown) => {
      if (!(error instanceof NetworkError)) throw error;
    });
  });
}

// Compares what the nodes of a cluster have heard with the channels that they have.

/** Holds what a node tells of itself and of the mesh. */
export interface View {
  readonly id: string;
  readonly channels: Output<'channels'>['channels'];
  readonly graph: Output<'graph'>;
}

/** Names a public channel by its id and by one of its ends, which has the channel's gossip first. */
export interface ChannelEnd {
  readonly channel: string;
  readonly owner: string;
}

/**
 * Returns for each node both ends of the channels that it does not know whole: with both policies, and the
 * announcements of both nodes. Only channels count from which gossip has a way to the node.
 */
export function gapsIn(views: readonly View[]): Map<string, ChannelEnd[]> {
  const arcs = views.flatMap(({ id, channels }) =>
    channels.filter(isUsable).map(({ nodeId }) => ({ from: id, to: nodeId })),
  );
  const ends = publicEnds(views);
  return new Map(
    views.map(({ id, graph }) => {
      const part = distancesFrom(id, arcs);
      const named = new Set(graph.nodes.filter(({ alias }) => alias !== undefined).map(({ nodeId }) => nodeId));
      const whole = graph.channels.filter(
        ({ node1, node2, policy1, policy2 }) => policy1 && policy2 && named.has(node1) && named.has(node2),
      );
      const known = new Set(whole.map(({ shortChannelId }) => shortChannelId));
      return [id, ends.filter(({ channel, owner }) => part.has(owner) && !known.has(channel))];
    }),
  );
}

/** Returns the ends of announced channels whose policy neither end has. eclair can lose even its own. */
export function unheardPolicies(views: readonly View[]): ChannelEnd[] {
  const heard = new Set<string>();
  for (const { id, graph } of views) {
    for (const { shortChannelId, node1, node2, policy1, policy2 } of graph.channels) {
      if (id !== node1 && id !== node2) continue;
      heard.add(shortChannelId);
      if (policy1 !== undefined) heard.add(`${shortChannelId} ${node1}`);
      if (policy2 !== undefined) heard.add(`${shortChannelId} ${node2}`);
    }
  }
  return publicEnds(views).filter(({ channel, owner }) => heard.has(channel) && !heard.has(`${channel} ${owner}`));
}

const publicEnds = (views: readonly View[]): ChannelEnd[] =>
  views.flatMap(({ id, channels }) =>
    channels
      .filter((each) => isUsable(each) && each.announced)
      .flatMap(({ shortChannelId: channel }) => (channel === undefined ? [] : [{ channel, owner: id }])),
  );

// Takes gossip from a node, or brings it some, as a peer that stays for a moment (BOLT 7, BOLT 8).

const VISIT_TIMEOUT_MS = 3_000;
/** A node may answer the ping before it has checked the gossip, so the visitor stays this much longer. */
const LINGER_MS = 300;

export interface Host {
  readonly id: string;
  /** The node takes peers by BOLT 8 at this port of 127.0.0.1. */
  readonly port: number;
}

/** Returns what the node has of these channels and their ends, in an order that BOLT 7 allows. Throws `NetworkError`. */
export function fetchGossip(host: Host, channels: readonly string[]): Promise<Uint8Array[]> {
  // BOLT 7, "Query Messages": the ids must ascend.
  const shortChannelIds = channels.map(parseScid).sort((a, b) => (a < b ? -1 : 1));
  const chainHash = bytesOf(CHAIN_HASHES.regtest);
  const query = encodeMessage({ type: 'query_short_channel_ids', chainHash, shortChannelIds });
  return visit(host, [query], 'reply_short_channel_ids_end', 0);
}

/** Resolves once the node has read these messages. It checks them as any gossip. Throws `NetworkError`. */
export async function bringGossip(host: Host, gossip: readonly Uint8Array[]): Promise<void> {
  const ping = encodeMessage({ type: 'ping', numPongBytes: 0, ignored: new Uint8Array() });
  await visit(host, [...gossip, ping], 'pong', LINGER_MS);
}

/** Sends messages after `init`, and returns the gossip that comes until the answer `last`. */
async function visit({ id, port }: Host, messages: readonly Uint8Array[], last: MessageName, lingerMs: number) {
  const signal = AbortSignal.timeout(VISIT_TIMEOUT_MS);
  const key = keyOfSecret(randomSecretKey(randomBytes));
  // The signal ends the socket too, and with it the link.
  const { pipe, codec } = await dial(id, bytesOf(id), { type: 'ipv4', host: '127.0.0.1', port }, { key, signal });
  const gossip: Uint8Array[] = [];
  const link = await new Promise<PeerLink>((resolve, reject) => {
    const made: PeerLink = new PeerLink(pipe, codec, {
      maxQueuedBytes: defaultNetworkLimits.maxQueuedBytes,
      onMessage(bytes) {
        if (isBroadcast(bytes)) return void gossip.push(bytes);
        const message = readMessage(bytes);
        if (message?.type === last) resolve(made);
        if (message?.type !== 'init') return;
        // Each implementation requires other features, and its own `init` has them all.
        const { globalfeatures, features } = message;
        made.send([encodeMessage({ type: 'init', globalfeatures, features }), ...messages]);
      },
      onEnd: (_code, detail) => reject(new NetworkError('stream_failed', `${id} did not answer: ${detail}`)),
    });
  });
  await sleep(lingerMs);
  await link.close();
  return gossip;
}
