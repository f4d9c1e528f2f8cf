/** Answers the methods about the node as a whole, and about its wallet. */
import { bytesOf } from '../../../../../protocols/hex.ts';
import { peerIdFromNodeId } from '../../../../../protocols/ids.ts';
import { sumOf, toSatFloor } from '../../../../../protocols/units.ts';
import type { Output } from '../../../../features/all/contract.ts';
import type { Driver } from '../driver.ts';
import type { Adapter, Methods } from './adapter.ts';
import { balancesOf, isClosing, summaryOf } from './channel-views.ts';

const DAY_MS = 86_400_000;

export function nodeMethods(adapter: Adapter): Methods {
  const { driver, names } = adapter;
  return {
    getinfo: { takes: [], answer: () => getinfo(adapter) },
    overview: { takes: [], answer: () => overview(adapter) },
    newaddress: { takes: [], answer: async () => ({ address: await driver.newAddress() }) },
    balance: {
      takes: [],
      answer: async () => ({ onchain: await onchain(driver), channels: balancesOf(await driver.channels()) }),
    },
    graph: {
      takes: ['nodeId'],
      answer: async ({ nodeId: ref }) => {
        const graph = await driver.graph();
        if (ref === undefined) return graph;
        const nodeId = await names.node(ref);
        const channels = graph.channels.filter(({ node1, node2 }) => node1 === nodeId || node2 === nodeId);
        const ends = new Set([nodeId, ...channels.flatMap(({ node1, node2 }) => [node1, node2])]);
        return { nodes: graph.nodes.filter((node) => ends.has(node.nodeId)), channels };
      },
    },
    stop: {
      takes: [],
      answer: async () => {
        // The answer must leave first.
        setImmediate(() => adapter.stop());
        return {};
      },
    },
  };
}

/** Coins that are immature or set aside are left out, since not every implementation tells of them. */
async function onchain(driver: Driver): Promise<Output<'balance'>['onchain']> {
  return { ...(await driver.onchain()), immatureSat: 0n, reservedSat: 0n, reservedForFeesSat: 0n };
}

async function getinfo(adapter: Adapter): Promise<Output<'getinfo'>> {
  const { driver, title, alias, address } = adapter;
  const [info, peers, channels, graph] = await Promise.all([
    driver.info(),
    driver.peers(),
    driver.channels(),
    driver.graph(),
  ]);
  const normal = channels.filter(({ state }) => state === 'normal');
  const numActiveChannels = normal.filter(({ isOnline }) => isOnline).length;
  return {
    nodeId: info.nodeId,
    peerId: peerIdFromNodeId(bytesOf(info.nodeId)).toString(),
    alias,
    color: info.color,
    version: `${title} ${info.version}`,
    network: 'regtest',
    blockHeight: info.blockHeight,
    blockHash: await adapter.blockHash(info.blockHeight),
    syncedToChain: info.isSynced,
    addresses: [address],
    numPeers: peers.length,
    numActiveChannels,
    numInactiveChannels: normal.length - numActiveChannels,
    numPendingChannels: channels.length - normal.length,
    numClosingChannels: channels.filter(isClosing).length,
    numGraphNodes: graph.nodes.length,
    numGraphChannels: graph.channels.length,
    apiPort: adapter.apiPort(),
    alarms: [],
  };
}

async function overview({ driver, names, alias }: Adapter): Promise<Output<'overview'>> {
  const [{ nodeId, blockHeight }, peers, channels, forwards, payments, invoices] = await Promise.all([
    driver.info(),
    driver.peers(),
    driver.channels(),
    driver.forwards(),
    driver.payments(),
    driver.invoices(),
  ]);
  const aliases = await names.aliases(channels.map((channel) => channel.nodeId));
  const liquidity = channels.map((channel) => summaryOf(channel, aliases));
  const normal = liquidity.filter(({ state }) => state === 'normal');
  const { localMsat, remoteMsat, ...pending } = balancesOf(channels);
  const earned = (days: number) =>
    sumOf(forwards.filter(({ timeMs }) => timeMs > Date.now() - days * DAY_MS).map(({ feeMsat }) => feeMsat));
  const count = (all: readonly { readonly status: string }[], status: string): number =>
    all.filter((each) => each.status === status).length;
  return {
    blockHeight,
    alias,
    nodeId,
    network: 'regtest',
    capacitySat: sumOf(normal.map(({ capacitySat }) => capacitySat)),
    spendableMsat: sumOf(normal.map(({ spendableMsat }) => spendableMsat)),
    receivableMsat: sumOf(normal.map(({ receivableMsat }) => receivableMsat)),
    localMsat,
    remoteMsat,
    numChannels: {
      opening: channels.filter(({ state }) => state === 'confirming').length,
      normal: normal.length,
      closing: channels.filter(isClosing).length,
      frozen: 0,
    },
    numPeers: peers.length,
    fees: { dayMsat: earned(1), weekMsat: earned(7), monthMsat: earned(30), totalMsat: earned(Infinity), lostMsat: 0n },
    forwards: { settled: forwards.length, failed: 0, inFlight: 0, lost: 0 },
    payments: {
      succeeded: count(payments, 'succeeded'),
      failed: count(payments, 'failed'),
      inFlight: count(payments, 'inFlight'),
    },
    invoices: { paid: count(invoices, 'paid'), open: count(invoices, 'open') },
    pending: { ...pending, limboSat: toSatFloor(pending.closingMsat) },
    onchain: await onchain(driver),
    alarms: [],
    liquidity,
  };
}
