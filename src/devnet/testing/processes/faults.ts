/** Finds money that is missing or made up in a mesh on processes. It holds the nodes' APIs against each other and the chain. */
import type { Transaction } from 'bitcoinjs-lib';
import { ANCHOR_SAT } from '../../../../machines/commitment/fees.ts';
import { displayHash } from '../../../../protocols/hex.ts';
import { toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { heightOf, transactionsAt } from '../../cluster/chain/blocks.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { isWithin } from '../../cluster/foreign/rounding.ts';
import type { NodeProcess } from '../../cluster/node-process.ts';
import { range } from '../../cluster/topology.ts';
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
  const all = await Promise.all(cluster.nodes.filter(({ state }) => state === 'up').map(holdingsIn(cluster)));
  const atRest = all.filter(({ channels }) => channels.every(({ numHtlcs }) => numHtlcs === 0));
  return new Map(atRest.map((node) => [node.id, bookOf(node)]));
}

export async function faultsOf(cluster: Cluster, books: Books): Promise<string[]> {
  const { unsettled } = await underWay(cluster);
  if (unsettled.length > 0) return unsettled.map((line) => `the mesh is not at rest: ${line}`);
  const nodes = await Promise.all(cluster.nodes.map(holdingsIn(cluster)));
  return [
    ...channelFaults(nodes),
    ...paymentFaults(nodes, books),
    ...(await chainFaults(cluster.chain.rpc, nodes)),
    ...(cluster.standIns?.network.faults() ?? []),
  ];
}

const holdingsIn =
  ({ standIns }: Cluster) =>
  (node: NodeProcess): Promise<Holdings> =>
    holdingsOf(node, standIns?.network.bridgedMsat(node.id));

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

// Holds what the nodes of a mesh believe to own against the blocks of their chain.

interface Coin {
  readonly amountSat: Sat;
  /** True if the coin comes from a forced close between two nodes of the mesh, and no wallet has spent it since. */
  readonly isOwed: boolean;
  /** True if a script locks the coin, as it does an output of a commitment. A wallet's coin has only a key. */
  readonly isScript: boolean;
}

/** BOLT 3, "Commitment Transaction": the upper 8 bits of its locktime are 0x20. */
const isCommitment = ({ locktime }: Transaction): boolean => locktime >>> 24 === 0x20;
const P2WSH_LENGTH = 34;

/**
 * Checks that each coin of a wallet and each open channel is unspent, with its amount, and that a wallet has all that
 * came out of a forced close.
 */
export async function chainFaults(rpc: ChainRpc, nodes: readonly Holdings[]): Promise<string[]> {
  const known = nodes.filter(({ own }) => own !== undefined);
  const fundingOutputs = known.flatMap(({ channels }) =>
    channels.flatMap(({ nodeId, fundingOutpoint = [] }) =>
      known.some(({ id }) => id === nodeId) ? fundingOutpoint : [],
    ),
  );
  const unspent = await unspentCoins(rpc, new Set(fundingOutputs));
  const faults: string[] = [];
  const inWallets = new Set<string>();
  const check = (what: string, outpoint: string, amountSat: Sat): void => {
    const onChain = unspent.get(outpoint)?.amountSat;
    if (onChain === amountSat) return;
    faults.push(`${what} ${outpoint} of ${amountSat} sat, but the chain has ${onChain ?? 'no such unspent output'}`);
  };
  for (const { name, channels, own } of known) {
    for (const { outpoint, amountSat } of own?.utxos ?? []) {
      check(`${name}'s wallet counts`, outpoint, amountSat);
      inWallets.add(outpoint);
    }
    for (const { state, fundingOutpoint = '', capacitySat, splice } of channels) {
      // A splice spends the funding before the channel leaves it.
      if (state === 'normal' && splice === undefined) check(`${name} has a channel on`, fundingOutpoint, capacitySat);
    }
  }
  for (const [outpoint, { amountSat, isOwed, isScript }] of unspent) {
    // An anchor is not worth the fee that would spend it.
    if (!isOwed || inWallets.has(outpoint) || (isScript && amountSat === ANCHOR_SAT)) continue;
    faults.push(`no wallet has ${outpoint}, ${amountSat} sat of a channel that was force closed`);
  }
  return faults;
}

async function unspentCoins(rpc: ChainRpc, fundingOutputs: ReadonlySet<string>): Promise<Map<string, Coin>> {
  const coins = new Map<string, Coin>();
  for (const before of range(0, await heightOf(rpc))) {
    for (const transaction of await transactionsAt(rpc, before + 1)) {
      const spent = transaction.ins.map(({ hash, index }) => `${displayHash(hash)}:${index}`);
      const isOwed = spent.some((outpoint) => {
        const coin = coins.get(outpoint);
        return fundingOutputs.has(outpoint) ? isCommitment(transaction) : coin?.isOwed === true && coin.isScript;
      });
      for (const outpoint of spent) coins.delete(outpoint);
      const txid = transaction.getId();
      for (const [index, { value, script }] of transaction.outs.entries()) {
        if (value > 0n)
          coins.set(`${txid}:${index}`, { amountSat: value, isOwed, isScript: script.length === P2WSH_LENGTH });
      }
    }
  }
  return coins;
}
