/** Records what the nodes of a cluster own at a moment when no payment is under way. */
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { Output } from '../../sdk/client/client.ts';
import type { Implementation } from './choices.ts';
import type { Cluster } from './cluster.ts';
import { withExactBalances } from './foreign/rounding.ts';
import type { Channel } from './open-channels.ts';
import { patienceMs, waitUntil } from './wait.ts';

export interface NodeSnapshot {
  readonly name: string;
  readonly id: string;
  readonly apiPort: number;
  /** Undefined for a node of Runnel. */
  readonly implementation?: Implementation | undefined;
  /** What the node says it has earned by forwarding so far. It is asked only in a cluster with other implementations. */
  readonly earnedMsat?: Msat;
  readonly onchainSat: Sat;
  readonly channels: readonly Channel[];
}

/** HTLCs that do not change for so long are held, as by a hold invoice. */
const HELD_AFTER_MS = 3_000;

/** Waits until no HTLC is pending and both ends of each channel agree, then returns what each node has. */
export const takeSnapshot = (cluster: Pick<Cluster, 'nodes'>): Promise<NodeSnapshot[]> =>
  snapshotWhen(cluster, (now) => pendingIn(now, []));

/** Like `takeSnapshot`, but the HTLCs of an earlier snapshot may stay. */
export const takeLaterSnapshot = (cluster: Cluster, earlier: readonly NodeSnapshot[]): Promise<NodeSnapshot[]> =>
  snapshotWhen(cluster, (now) => pendingIn(now, earlier));

/** Like `takeSnapshot`, but HTLCs that are held may stay. A cluster of an earlier run may have some. */
export function takeFirstSnapshot(cluster: Cluster): Promise<NodeSnapshot[]> {
  let last = { counts: '', sinceMs: 0 };
  return snapshotWhen(cluster, (now) => {
    const counts = now
      .flatMap(({ channels }) => channels.map(({ numHtlcs, connection }) => `${numHtlcs} ${connection}`))
      .join();
    if (counts !== last.counts) last = { counts, sinceMs: performance.now() };
    return performance.now() - last.sinceMs < HELD_AFTER_MS ? pendingIn(now, []) : undefined;
  });
}

async function snapshotWhen(
  { nodes }: Pick<Cluster, 'nodes'>,
  pending: (snapshot: readonly NodeSnapshot[]) => string | undefined,
): Promise<NodeSnapshot[]> {
  let snapshot: NodeSnapshot[] = [];
  const isMixed = nodes.some(({ implementation }) => implementation !== undefined);
  await waitUntil('all HTLCs are settled', patienceMs(nodes), async () => {
    snapshot = [];
    for (const node of nodes) {
      const [{ channels }, { onchain }] = await Promise.all([
        node.client.channels({ state: 'normal' }),
        node.client.balance(),
      ]);
      const { name, id, apiPort, implementation } = node;
      const earned = isMixed && { earnedMsat: (await node.client.overview()).fees.totalMsat };
      snapshot.push({ name, id, apiPort, implementation, onchainSat: onchainOf(onchain), channels, ...earned });
    }
    snapshot = withExactBalances(snapshot);
    return pending(snapshot) ?? disagreement(snapshot);
  });
  return snapshot;
}

/** Returns the node's balance in all its channels, in msat. */
export function channelBalance({ channels }: NodeSnapshot): Msat {
  return channels.reduce((sum, { localMsat }) => sum + localMsat, 0n);
}

/** Holds both ends of a channel, with the end that opened it first. */
export interface ChannelEnds {
  readonly channel: Channel;
  readonly opener: NodeSnapshot;
  readonly accepter: NodeSnapshot;
}

/** Returns every channel once, oldest first. */
export function channelEnds(snapshot: readonly NodeSnapshot[]): ChannelEnds[] {
  const byId = new Map(snapshot.map((node) => [node.id, node]));
  return snapshot
    .flatMap((opener) =>
      opener.channels
        .filter((channel) => channel.opener === 'local')
        .flatMap((channel) => {
          const accepter = byId.get(channel.nodeId);
          return accepter === undefined ? [] : [{ channel, opener, accepter }];
        }),
    )
    .sort((a, b) => place(a.channel) - place(b.channel));
}

/** Returns a number for a short channel id that grows with the channel's place in the chain. */
function place({ shortChannelId = '' }: Channel): number {
  const [block = 0, transaction = 0, output = 0] = shortChannelId.split('x').map(Number);
  return (block * 100_000 + transaction) * 100 + output;
}

/** Names a channel that has more HTLCs than it had earlier. */
function pendingIn(snapshot: readonly NodeSnapshot[], earlier: readonly NodeSnapshot[]): string | undefined {
  const held = new Map(
    earlier.flatMap(({ channels }) => channels.map(({ channelId, numHtlcs }) => [channelId, numHtlcs])),
  );
  for (const { name, channels } of snapshot) {
    const busy = channels.find(({ channelId, numHtlcs }) => numHtlcs > (held.get(channelId) ?? 0));
    if (busy !== undefined) return `${name} has ${busy.numHtlcs} in ${busy.shortChannelId}`;
  }
  return undefined;
}

function disagreement(snapshot: readonly NodeSnapshot[]): string | undefined {
  for (const { channel, opener, accepter } of channelEnds(snapshot)) {
    const other = accepter.channels.find(({ channelId }) => channelId === channel.channelId);
    if (other === undefined) return `${accepter.name} does not have ${opener.name}'s channel ${channel.shortChannelId}`;
    if (other.localMsat !== channel.remoteMsat || other.remoteMsat !== channel.localMsat) {
      return `${opener.name} and ${accepter.name} do not agree on ${channel.shortChannelId}`;
    }
  }
  return undefined;
}

function onchainOf(onchain: Output<'balance'>['onchain']): Sat {
  return onchain.confirmedSat + onchain.unconfirmedSat + onchain.immatureSat + onchain.reservedSat;
}
