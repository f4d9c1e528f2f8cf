import { expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { readHeader, type AuditHeader } from '../../../../src/features/audit/header.ts';
import { OnChainRecorder } from '../../../../src/features/audit/on-chain/recorder.ts';
import { exportOf, IN, SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { channelOf, isClosed, mineUntil, openBetween, tell } from '../../../harness/endings/endings.ts';

async function headerOf(mesh: Mesh, node: MeshNode, channelId?: string): Promise<AuditHeader> {
  const lines = await mesh.outcome(exportOf(node, channelId));
  expect(verifyTexts(lines).failure).toBeUndefined();
  return readHeader(lines[0]!);
}

const inHex = ({ onChain }: AuditHeader) => ({
  transactions: onChain?.fundingTransactions.map((bytes) => hexOf(bytes)),
  blocks: onChain?.blocks.map(({ height, hash }) => ({ height, hash: hexOf(hash) })),
});

/** What an export holds if all transactions of the mesh are the channel's, and the first ones fund it. */
function truthOf({ chain }: Mesh, numFundings: number): ReturnType<typeof inHex> {
  const heights = new Set(chain.transactions.map(({ height }) => height));
  return {
    transactions: chain.transactions.slice(0, numFundings).map(({ transaction }) => transaction.toHex()),
    blocks: [...heights].map((height) => ({ height, hash: chain.embedded.state.at(height)!.hash })),
  };
}

it('both sides export the funding transaction, a splice, and the blocks of a force close', async () => {
  const channel = await SplicedChannel.open();
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  const channelId = hexOf(channelOf(alice, bob).data.channelId!);
  await channel.splice(alice, IN);
  expect(inHex(await headerOf(mesh, bob))).toEqual(truthOf(mesh, 1));
  await mesh.mine(1);
  expect(channelOf(bob, alice).data.splices).toHaveLength(1);
  expect(inHex(await headerOf(mesh, bob))).toEqual(truthOf(mesh, 2));
  await channel.lock();
  await tell(mesh, alice, bob, { type: 'forceClose' });
  await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
  const truth = truthOf(mesh, 2);
  const [ofAlice, ofBob] = [inHex(await headerOf(mesh, alice, channelId)), inHex(await headerOf(mesh, bob, channelId))];
  expect([ofAlice.transactions, ofBob.transactions]).toEqual([truth.transactions, truth.transactions]);
  // Each side watches its own outputs, which are swept in different blocks.
  const closing = truth.blocks!.slice(0, 3);
  expect([ofAlice.blocks, ofBob.blocks]).toEqual([
    [...closing, truth.blocks![4]],
    [...closing, truth.blocks![3]],
  ]);
});

it('an export works while the backend is down or hangs, and describes the channel as it is after the wait', async () => {
  const channel = await SplicedChannel.open();
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  for (const { node } of mesh.nodes) vi.spyOn(node.options.chain, 'blockAt').mockRejectedValue(new Error('down'));
  expect(inHex(await headerOf(mesh, alice))).toEqual({ ...truthOf(mesh, 1), blocks: [] });
  expect(await headerOf(mesh, bob)).not.toHaveProperty('onChain');

  vi.spyOn(bob.node.options.chain, 'blockAt').mockReturnValue(new Promise(() => {}));
  expect(await headerOf(mesh, bob)).not.toHaveProperty('onChain');

  const wait = Promise.withResolvers<undefined>();
  const spy = vi.spyOn(OnChainRecorder.prototype, 'recordOf').mockReturnValue(wait.promise);
  onTestFinished(() => spy.mockRestore());
  const exported = exportOf(bob);
  await channel.splice(alice, IN);
  await channel.lock();
  wait.resolve(undefined);
  const { shortChannelId, formerFundings } = channelOf(bob, alice).data;
  expect(formerFundings).toHaveLength(1);
  expect(readHeader((await mesh.outcome(exported))[0]!).shortChannelId).toBe(shortChannelId);
});

it('a light node exports the funding transaction, and answers a lookup', async () => {
  const mesh = await Mesh.create({ seed: 'light audit', nodes: ['alice', 'bob'], chainBackend: 'p2p' });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await openBetween(mesh, alice, bob, 1_000_000n, 300_000_000n);
  const truth = truthOf(mesh, 1);
  expect(inHex(await headerOf(mesh, bob))).toEqual(truth);
  const { height, transaction } = mesh.chain.transactions[0]!;
  const txid = transaction.getId();
  const asked = nodeApi(bob.node).auditchain({ block: { height, txids: [txid] }, output: { txid, outputIndex: 0 } });
  expect(await mesh.outcome(asked)).toEqual({
    network: 'regtest',
    tipHeight: mesh.chain.height,
    block: { hash: truth.blocks![0]!.hash, transactions: truth.transactions },
  });
});
