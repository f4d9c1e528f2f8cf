/** Each check returns what is wrong, so an empty list means that it holds. */
import { messageOf } from '../../../src/lightning/network/errors.ts';
import type { Member, World } from './world.ts';

/** All figures are sums over the running nodes. The last three count from the start. */
export type Sample = Readonly<
  Record<'nodes' | 'connections' | 'timers' | 'heapMb' | 'rows' | 'dials' | 'bytes' | 'cpuMs', number>
>;

export function sample({ running, dialer, time }: World): Sample {
  gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  return {
    nodes: running.size,
    connections: dialer.sockets.size,
    timers: time.numTimers(),
    heapMb: Math.round((heapUsed + arrayBuffers) / 1e5) / 10,
    rows: Object.values(rowsByTable(running)).reduce((sum, rows) => sum + rows, 0),
    dials: dialer.numDials,
    bytes: dialer.bytes,
    cpuMs: Math.round((user + system) / 1_000),
  };
}

export function rowsByTable(members: Iterable<Member>): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const { database } of members) {
    for (const { name } of database.all<{ name: string }>("SELECT name FROM sqlite_schema WHERE type = 'table'")) {
      const rows = Number(database.get<{ n: number }>(`SELECT count(*) AS n FROM "${name}"`)?.n);
      if (rows > 0) sums[name] = (sums[name] ?? 0) + rows;
    }
  }
  return sums;
}

/** Compares the lowest figures per node of two periods, since a sample may fall into a refresh of the DHT. */
export function growth(figure: keyof Sample, early: readonly Sample[], late: readonly Sample[]): string[] {
  const lowest = (samples: readonly Sample[]): number => Math.min(...samples.map((each) => each[figure] / each.nodes));
  // Chance decides how many nodes have both their gossip connections, each of which has timers.
  const margin = figure === 'connections' || figure === 'timers' ? 1.25 : 1.1;
  return lowest(late) <= margin * lowest(early) ? [] : [`from ${lowest(early)} to ${lowest(late)} per node`];
}

/** The time is left out, since a sync does not fetch an update that only repeats a recent one. */
const termsOf = (policy: object | undefined): string =>
  policy === undefined ? 'missing' : Object.values({ ...policy, updatedAt: 0 }).join('/');

/** Each graph must hold exactly these channels, with the same policies. A node also keeps its own expired channels. */
export async function graphFaults(
  { running }: World,
  numChannels: number,
  expired: readonly Member[],
): Promise<string[]> {
  const faults: string[] = [];
  let first: string[] | undefined;
  for (const { name, nodeId, api } of running) {
    const lines = (await api.graph({})).channels
      .filter(({ node1, node2 }) => {
        const ends = [node1, node2];
        return !(ends.includes(nodeId) && expired.some((gone) => ends.includes(gone.nodeId)));
      })
      .map(({ shortChannelId, policy1, policy2 }) => `${shortChannelId} ${termsOf(policy1)} ${termsOf(policy2)}`);
    first ??= lines;
    const odd = lines.filter((line) => line.includes('missing') || !first?.includes(line));
    if (lines.length !== numChannels || odd.length > 0)
      faults.push(`${name} has ${lines.length} of ${numChannels} channels; these differ: ${odd.join(', ')}`);
  }
  return faults;
}

/** Runs an action from every node to every other node. */
export async function pairFaults(world: World, action: (from: Member, to: Member) => Promise<void>): Promise<string[]> {
  const faults: string[] = [];
  for (const from of world.running) {
    const attempts = [...world.running]
      .filter((to) => to !== from)
      .map((to) => action(from, to).catch((error) => faults.push(`${from.name} to ${to.name}: ${messageOf(error)}`)));
    await world.finish(Promise.all(attempts));
    // All nodes share one host, whose new connections are limited per second.
    await world.time.pass(1_000);
  }
  return faults;
}

/** Connects by the id alone, and disconnects again so that the other node has to search as well. */
export async function find({ node: { peers } }: Member, { nodeId }: Member): Promise<void> {
  if (peers.isUp(nodeId)) return;
  await peers.connect(nodeId);
  await peers.disconnect(nodeId, 'it was found');
}

export async function pay(from: Member, to: Member): Promise<void> {
  const { invoice, paymentHash } = await to.api.invoice({ amountMsat: 100_000n });
  const status = await new Promise<string>((resolve, reject) => {
    const unsubscribe = from.node.options.events.subscribe((event) => {
      if (event.type !== 'payment' || event.paymentHash !== paymentHash || event.status === 'inFlight') return;
      unsubscribe();
      resolve(event.status);
    });
    from.api.pay({ invoice, timeoutSeconds: 300, maxFeeMsat: 50_000n }).catch(reject);
  });
  if (status !== 'succeeded') throw new Error(`the payment's status is ${status}`);
}
