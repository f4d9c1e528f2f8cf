/** Finds money that is missing or made up in a mesh on processes. It holds the nodes' APIs against each other and the chain. */
import { toMsat, type Msat } from '../../../../protocols/units.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { isWithin } from '../../cluster/foreign/rounding.ts';
import { chainFaults } from './chain-faults.ts';
import { holdingsOf, type Holdings } from './holdings.ts';
import { underWay } from './settle.ts';

/** Says what a node's channels held beside what its payments explain. That stays the same as long as the channels do. */
interface Book {
  readonly channelIds: string;
  readonly unexplainedMsat: Msat;
}
export type Books = ReadonlyMap<string, Book>;

/** Returns the books of the nodes that are at rest, by node id. */
export async function openingBooks(cluster: Cluster): Promise<Books> {
  const all = await Promise.all(cluster.nodes.filter(({ state }) => state === 'up').map(holdingsOf));
  const atRest = all.filter(({ channels }) => channels.every(({ numHtlcs }) => numHtlcs === 0));
  return new Map(atRest.map((node) => [node.id, bookOf(node)]));
}

export async function faultsOf(cluster: Cluster, books: Books): Promise<string[]> {
  const { unsettled } = await underWay(cluster);
  if (unsettled.length > 0) return unsettled.map((line) => `the mesh is not at rest: ${line}`);
  const nodes = await Promise.all(cluster.nodes.map(holdingsOf));
  return [...channelFaults(nodes), ...paymentFaults(nodes, books), ...(await chainFaults(cluster.chain.rpc, nodes))];
}

/** Checks that each open channel holds its capacity, and that both ends agree on their balances. */
export function channelFaults(nodes: readonly Holdings[]): string[] {
  return nodes.flatMap(({ name, channels, own }) =>
    channels.flatMap(({ state, channelId, nodeId, capacitySat, localMsat, remoteMsat }) => {
      if (state !== 'normal' || own === undefined) return [];
      const what = `${name}'s channel ${channelId}`;
      if (localMsat + remoteMsat !== toMsat(capacitySat))
        return `${what} holds ${localMsat + remoteMsat} of ${toMsat(capacitySat)} msat`;
      const peer = nodes.find(({ id }) => id === nodeId);
      const other = peer?.channels.find((each) => each.channelId === channelId && each.state === 'normal');
      // Another implementation may tell whole satoshis only, as lnd does.
      const mostMsat = peer?.own === undefined ? toMsat(1n) - 1n : 0n;
      if (peer === undefined || (other !== undefined && isWithin(other.localMsat - remoteMsat, mostMsat))) return [];
      return `${what} gives ${peer.name} ${remoteMsat} msat, but ${peer.name} counts ${other?.localMsat ?? 'no such channel'}`;
    }),
  );
}

/** Checks that each node's channels have gained what its payments say, and that all gains together are 0. */
export function paymentFaults(nodes: readonly Holdings[], books: Books): string[] {
  const faults = nodes.flatMap((node) => {
    const [before, now] = [books.get(node.id), bookOf(node)];
    if (node.own === undefined || before?.channelIds !== now.channelIds) return [];
    const offMsat = now.unexplainedMsat - before.unexplainedMsat;
    return offMsat === 0n ? [] : `${node.name}'s channels hold ${offMsat} msat more than its payments explain`;
  });
  const ids = new Set(nodes.map(({ id }) => id));
  // Payments may have gone to a node whose books are not here.
  const isClosed = nodes.every(
    ({ own, channels }) => own !== undefined && channels.every(({ nodeId }) => ids.has(nodeId)),
  );
  const sumMsat = nodes.reduce((sum, { own }) => sum + (own?.gainedMsat ?? 0n), 0n);
  return isClosed && sumMsat !== 0n
    ? [...faults, `all nodes together have gained ${sumMsat} msat by payments`]
    : faults;
}

export function bookOf({ channels, own }: Holdings): Book {
  const open = channels.filter(({ state }) => state === 'normal');
  return {
    channelIds: channels
      .map(({ channelId, state }) => `${channelId} ${state}`)
      .toSorted()
      .join(),
    unexplainedMsat: open.reduce((sum, { localMsat }) => sum + localMsat, 0n) - (own?.gainedMsat ?? 0n),
  };
}
