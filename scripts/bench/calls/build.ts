/** Builds a node of a given size. Channels and deposits are real. History and graph are written through their stores. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hexOf } from '../../../protocols/hex.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { note } from '../gossip/gossip-bench.ts';
import { fillHistory } from '../scale/history.ts';
import { fillGraph } from './graph.ts';
import { BUILT_FILE, Site } from './site.ts';
import type { Size } from './sizes.ts';

const CHANNEL_SAT = 1_000_000n;
const CHANNELS_PER_FUNDING = 10;

export async function build(folder: string, size: Size): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const site = new Site(folder, size.peers);
  const step = async (what: string, work: () => unknown): Promise<void> => {
    note(`${process.uptime().toFixed(0)} s  ${what}`);
    await work();
  };
  await step(`${size.deposits} deposits`, () => deposit(site, size.deposits));
  await step(`${size.peers} peers`, () => site.start(site.peers));
  const numChannels = size.openChannels + size.closedChannels + size.closingChannels;
  await step(`${numChannels} channels`, () => open(site, numChannels));
  await step('closes', () => close(site, size));
  await step('records', () => addRecords(site, size.records));
  await site.save();
  site.end();
  const { history: count } = size;
  await step(`a history of ${count}`, () =>
    fillHistory(folder, { payments: count, invoices: count, forwards: count, purchases: count }),
  );
  const peers = site.peers.map(({ nodeId }) => nodeId);
  await step(`a graph of ${size.graphChannels}`, () => fillGraph(folder, size.graphChannels, peers));
  writeFileSync(join(folder, BUILT_FILE), '');
}

const outputFor = ({ node }: MeshNode, amountSat: bigint) => ({ script: node.wallet.newAddress().script, amountSat });

async function deposit(site: Site, count: number): Promise<void> {
  await site.start([site.self]);
  for (const index of range(0, count)) {
    site.mesh.chain.fund([outputFor(site.self, 100_000n + BigInt(index))]);
    if (index % 100 === 0) await site.mesh.everybodySees();
  }
  await site.mesh.everybodySees();
}

async function open(site: Site, count: number): Promise<void> {
  const { mesh, self, peers, partner } = site;
  const fundings = range(0, count / CHANNELS_PER_FUNDING);
  mesh.chain.fund([
    ...fundings.map(() => outputFor(self, BigInt(CHANNELS_PER_FUNDING + 1) * CHANNEL_SAT)),
    ...[...peers, partner, partner, partner].map((peer) => outputFor(peer, 2n * CHANNEL_SAT)),
  ]);
  await mesh.everybodySees();
  for (const peer of peers) await mesh.outcome(mesh.connect(self, peer));
  for (const funding of fundings) {
    const first = (funding * CHANNELS_PER_FUNDING) % peers.length;
    const channels = peers
      .slice(first, first + CHANNELS_PER_FUNDING)
      .map(({ nodeId }) => ({ nodeId, amountSat: CHANNEL_SAT }));
    await mesh.outcome(nodeApi(self.node).openmany({ channels, pushMsat: 400_000_000n }));
    // A node accepts only a few unconfirmed channels from one peer.
    if (first + CHANNELS_PER_FUNDING === peers.length) await site.mine(1);
  }
  await site.mine(6);
}

async function close(site: Site, { closedChannels, closingChannels }: Size): Promise<void> {
  const { mesh, self } = site;
  const api = nodeApi(self.node);
  const channels = [...self.node.channels.all()].map(({ data }) => hexOf(data.channelId ?? new Uint8Array()));
  for (const channel of channels.splice(-closedChannels)) await mesh.outcome(api.close({ channel }));
  await site.mine(6);
  for (const channel of channels.splice(-closingChannels)) await mesh.outcome(api.close({ channel, force: true }));
  await site.mine(1);
}

async function addRecords({ mesh, self }: Site, count: number): Promise<void> {
  const api = nodeApi(self.node);
  const terms = { amountMsat: 1_000_000n, description: 'coffee', expirySeconds: 86_400 };
  for (const index of range(0, count)) {
    await mesh.outcome(api.invoice(terms));
    await mesh.outcome(api.offer(terms));
    await mesh.outcome(api.payout(terms));
    await mesh.outcome(api.createtoken({ name: `token ${index}`, can: ['pay'], budgetSat: 1_000n, per: 'day' }));
  }
}
