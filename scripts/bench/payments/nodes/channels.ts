/** Opens the channels of several lines at once, so that all wait for the same blocks. */
import { toMsat } from '../../../../protocols/units.ts';
import type { ChainProcess } from '../../../../src/devnet/cluster/chain-process.ts';
import { bringGossip, fetchGossip } from '../../../../src/devnet/cluster/foreign/lost-gossip.ts';
import { giveCoins } from '../../../../src/devnet/cluster/funding.ts';
import { range } from '../../../../src/devnet/cluster/topology.ts';
import { patienceMs, waitUntil } from '../../../../src/devnet/cluster/wait.ts';
import { NetworkError } from '../../../../src/lightning/network/errors.ts';
import { CAPACITY_SAT } from '../load.ts';
import type { Member } from './member.ts';

/** BOLT 7 announces a channel at this depth. */
const DEPTH = 6;

type Members = readonly Member[];
type Pair = readonly [Member, Member];

/** Each node of a line gets `width` channels with the next one. Resolves once all nodes can route over them. */
export async function openLines(
  chain: ChainProcess,
  lines: readonly Members[],
  width: number,
  isPayeeEmpty = false,
): Promise<void> {
  const all = lines.flat();
  const funded = isPayeeEmpty ? lines.flatMap((line) => line.slice(0, -1)) : all;
  const pairs = lines.flatMap(pairsOf);
  const openers = pairs.flatMap(([opener]) => range(0, width).map(() => opener));
  // Each wallet has one coin more than it opens channels, as its reserve for fees.
  const addresses: string[] = [];
  for (const node of [...funded, ...openers]) addresses.push(await node.newAddress());
  await giveCoins(chain, addresses, chain.kind === 'bitcoind');
  const height = await chain.height();
  await untilEach(funded, 'is funded', async (node) => {
    return (await node.blockHeight()) >= height && (await node.onchain()).confirmedSat > 0n;
  });
  await Promise.all(pairs.map(connect));
  // lnd lets only one channel of a peer wait for its funding.
  for (const opened of range(1, width + 1)) {
    await openOneEach(chain, pairs);
    await untilUsable(all, pairs, opened);
  }
  for (const line of lines) await spreadGossip(line, width * (line.length - 1));
  const hurried = all.filter((node) => node.endHurry !== undefined);
  await Promise.all(hurried.map(async (node) => node.endHurry?.()));
  await Promise.all(pairs.filter((pair) => pair.some((node) => hurried.includes(node))).map(connect));
  await untilUsable(all, pairs, width);
}

async function openOneEach(chain: ChainProcess, pairs: readonly Pair[]): Promise<void> {
  for (const [opener, accepter] of pairs)
    await opener.open({ nodeId: accepter.id, fundingSat: CAPACITY_SAT, pushMsat: toMsat(CAPACITY_SAT) / 2n });
  await waitUntil('the funding transactions are in the mempool', patienceMs(pairs), async () =>
    (await chain.mempool()).length >= pairs.length ? undefined : 'some are not',
  );
  await chain.mine(DEPTH);
}

/** Connects the nodes of a line that have started again. Resolves once each can use its channels. */
export async function reconnect(line: Members): Promise<void> {
  const pairs = pairsOf(line);
  await Promise.all(pairs.map(connect));
  await untilUsable(line, pairs, 1);
}

const untilUsable = (nodes: Members, pairs: readonly Pair[], width: number): Promise<void> =>
  untilEach(nodes, 'can use its channels', async (node) => {
    return (await node.usableChannels()).length === width * pairs.filter((pair) => pair.includes(node)).length;
  });

const pairsOf = (line: Members): Pair[] =>
  line.flatMap((node, index) => line.slice(index + 1, index + 2).map((next) => [node, next] as const));

function connect([from, to]: Pair): Promise<void> {
  const inMesh = from.meshAddress === undefined ? undefined : to.meshAddress;
  return from.connect(to.id, inMesh ?? `127.0.0.1:${to.port}`);
}

async function untilEach(nodes: Members, what: string, holds: (node: Member) => Promise<boolean>): Promise<void> {
  for (const node of nodes)
    await waitUntil(`${node.name} ${what}`, patienceMs(nodes), async () =>
      (await holds(node)) ? undefined : 'not yet',
    );
}

/** Outside the mesh, gossip takes up to a minute for a hop, and some is lost. So it is carried from node to node. */
function spreadGossip(line: Members, numChannels: number): Promise<void> {
  return untilEach(line, 'knows every channel', async (node) => {
    const { channels } = await node.graph();
    if (channels.filter(({ policy1, policy2 }) => policy1 && policy2).length >= numChannels) return true;
    if (line.every(({ meshAddress }) => meshAddress !== undefined)) return false;
    try {
      for (const other of line.filter((each) => each !== node))
        await bringGossip(node, await fetchGossip(other, await other.usableChannels()));
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
    }
    return false;
  });
}
