/** The hub's everyday work. Each function measures one round. */
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeGossip } from '../../../protocols/gossip/gossip-message.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import type { Cost, Hub } from './hub.ts';
import type { Peer } from './peer.ts';
import { forEachPeer, untilAll } from './site.ts';

const amountMsat = 1_000_000n;
const PAYMENTS = 50;
const INVOICES = 200;
const BLOCKS = 10;
const OPENINGS = 5;

/** Lets the peers read the chain to its tip. */
export async function catchUp(hub: Hub, peers: readonly Peer[]): Promise<void> {
  const height = await hub.chain.height();
  await forEachPeer(peers, async (peer) => {
    peer.readBlocks();
    await untilAll([peer], 'has read the chain', ({ node }) => node.height >= height);
  });
}

/** Waits until each payer can route through the hub to every one of these peers. */
export async function untilRoutable(hub: Hub, peers: readonly Peer[]): Promise<void> {
  await catchUp(hub, hub.payers);
  for (const { node } of hub.payers)
    await untilAll(peers, 'is in the graph of the payers', ({ id, channel }) => {
      const { graph } = node.gossip.store;
      const scid = channel?.data.shortChannelId ?? 0n;
      return graph.policy(scid, graph.channel(scid)?.nodeId1 === id ? 1 : 0)?.disabled === false;
    });
}

export const payerFor = ({ payers }: Hub, index: number): Peer => payers[index % payers.length] as Peer;

async function pay(hub: Hub, send: (invoice: string, index: number) => Promise<{ status: string }>): Promise<Cost> {
  const payees = hub.others.slice(-PAYMENTS);
  await untilRoutable(hub, payees);
  const invoices = await Promise.all(payees.map(({ api }) => api.invoice({ amountMsat })));
  return hub.measure(invoices.length, async () => {
    for (const [index, { invoice }] of invoices.entries()) {
      const { status } = await send(invoice, index);
      if (status !== 'succeeded') throw new Error(`a payment has the status ${status}`);
    }
    await untilAll([...hub.payers, ...payees], 'has no HTLC', ({ channel }) => channel?.htlcs.size === 0);
  });
}

export const payment = (hub: Hub): Promise<Cost> => pay(hub, (invoice) => hub.api.pay({ invoice }));

export const forward = (hub: Hub): Promise<Cost> => pay(hub, (invoice, index) => payerFor(hub, index).pay(invoice));

export const invoice = (hub: Hub): Promise<Cost> =>
  hub.measure(INVOICES, async () => {
    for (const _ of range(0, INVOICES)) await hub.api.invoice({ amountMsat });
  });

export const emptyBlock = (hub: Hub): Promise<Cost> =>
  hub.withBlocks((atTip) =>
    hub.measure(BLOCKS, async () => {
      for (const _ of range(0, BLOCKS)) {
        await hub.chain.mine(1);
        await atTip();
        // Fee estimates and the mempool are read after the block.
        await sleep(100);
      }
      await hub.rest(100);
    }),
  );

/** Opens channels one after the other, and waits until every BOLT 8 peer has the announcement of the last. */
export async function opening(hub: Hub): Promise<Cost> {
  const listeners = hub.others.filter(({ options }) => !options.isMesh);
  const fresh = range(0, OPENINGS).map(() => hub.addPeer());
  await forEachPeer(fresh, (peer) => peer.start());
  const told = new Set<Peer>();
  for (const peer of listeners)
    peer.onGossip = (bytes) => {
      const { message } = decodeGossip(bytes);
      const last = fresh.at(-1)?.channel?.data.shortChannelId;
      if (message.type === 'channel_announcement' && message.shortChannelId === last) told.add(peer);
    };
  const cost = await hub.measure(OPENINGS, async () => {
    for (const peer of fresh) {
      await hub.connect(peer);
      await hub.open([peer]);
      await hub.confirm([peer]);
      await hub.rest();
    }
    await untilAll(listeners, 'has the last announcement', (peer) => told.has(peer));
  });
  for (const peer of listeners) peer.onGossip = () => {};
  return cost;
}
