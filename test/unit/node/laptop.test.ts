/** A node that sleeps opens private channels, is paid before gossip knows that it is back, and restores from its birth. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { readHeader } from '../../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import type { BlockRef } from '../../../src/bitcoin/chain/chain.ts';
import { KNOWN_BLOCKS } from '../../../src/bitcoin/chain/identity.ts';
import { BITCOIN_NETWORKS } from '../../../src/bitcoin/light/networks.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';

async function meshOf(...nodes: string[]): Promise<Mesh> {
  const mesh = await Mesh.create({ seed: 'laptop', nodes });
  onTestFinished(() => mesh.end());
  return mesh;
}

async function start(mesh: Mesh, node: MeshNode): Promise<void> {
  node.start();
  await mesh.until(`${node.name} is ready`, () => node.isReady);
}

it('opens private channels with channel.private, unless the call says otherwise', async () => {
  const mesh = await meshOf('laptop', 'hub');
  const [laptop, hub] = [mesh.named('laptop'), mesh.named('hub')];
  laptop.options = { opensPrivately: true };
  laptop.crash();
  await start(mesh, laptop);
  const open = (choice: object): Promise<unknown> =>
    mesh.outcome(nodeApi(laptop.node).open({ nodeId: hub.nodeId, amountSat: 100_000n, ...choice }));
  for (const choice of [{}, { public: true }, { private: false }]) {
    await open(choice);
    await mesh.mine(1);
    await mesh.runFor(2_000);
  }
  expect([...laptop.node.channels.all()].map(({ data }) => data.announce)).toEqual([false, true, true]);
  await expect(open({ public: true, private: true })).rejects.toMatchObject({ code: 'private_and_public' });
});

it('names an announced channel in invoices while its peer has it disabled', async () => {
  const mesh = await meshOf('laptop', 'hub');
  const [laptop, hub] = [mesh.named('laptop'), mesh.named('hub')];
  await mesh.outcome(mesh.openChannel(hub, laptop, 1_000_000n));
  await mesh.mine(6);
  await mesh.runFor(10_000);
  const hints = async (): Promise<unknown[]> => {
    const { invoice } = await mesh.outcome(nodeApi(laptop.node).invoice({ amountMsat: 1_000n }));
    return [...(decodeInvoice(invoice).routeHints ?? [])];
  };
  expect(await hints()).toEqual([]);
  const { updates, channels } = laptop.node;
  const channel = [...channels.all()][0]!;
  vi.spyOn(updates, 'theirs').mockReturnValue({ ...updates.theirs(channel)!, disabled: true });
  expect(await hints()).toMatchObject([[{ shortChannelId: channel.data.shortChannelId }]]);
});

it('searches for coins from the birth height, but never from above a block that the chain is known to have', async () => {
  const mesh = await meshOf('laptop');
  const laptop = mesh.named('laptop');
  const coins = async (): Promise<unknown> => (await nodeApi(laptop.node).balance({})).onchain;
  const all = await coins();
  await mesh.mine(5);
  await mesh.runFor(2_000);
  const late = laptop.node.feed.tip!;
  const early = { height: 0, hash: readHeader(bytesOf(BITCOIN_NETWORKS.regtest.checkpoint.header)).hash };
  onTestFinished(() => void Reflect.deleteProperty(KNOWN_BLOCKS, 'regtest'));
  const restored = async (birthHeight: number, known: BlockRef): Promise<unknown> => {
    Object.assign(KNOWN_BLOCKS, { regtest: known });
    laptop.crash();
    laptop.loseData();
    laptop.recovery = { seed: 'restored', birthHeight };
    await start(mesh, laptop);
    await mesh.runFor(5_000);
    return coins();
  };
  expect(await restored(late.height, late)).toMatchObject({ confirmedSat: 0n });
  expect(await restored(late.height, early)).toEqual(all);
  expect(await restored(late.height, { ...late, hash: early.hash })).toEqual(all);
  expect(await restored(late.height, { ...late, height: late.height + 1 })).toEqual(all);
});
