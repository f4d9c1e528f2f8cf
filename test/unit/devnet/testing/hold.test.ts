// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';

it('a node that holds keeps a payment in flight until it is released', async () => {
  const mesh = await startMesh({ seed: 'hold', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  await expect(mesh.hold('bob', { share: 50 })).rejects.toThrow(/share.* from 0 to 1/);
  await expect(mesh.hold('zed')).rejects.toMatchObject({ code: 'node_unknown' });
  await mesh.hold(mesh.bob, { untilBlocks: 10 });
  const paying = mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 5_000n });
  await mesh.wait(120_000);
  const { paymentHash, status } = await paying;
  expect(status).toBe('inFlight');
  expect(await mesh.release('bob')).toEqual({ numHtlcs: 1, amountMsat: 5_000n });
  await mesh.settle();
  expect(await mesh.alice.payment({ paymentHash })).toMatchObject({ status: 'failed' });
  expect((await mesh.alice.channels()).channels).toMatchObject([{ numHtlcs: 0, localMsat: 500_000_000n }]);
});

it('settle ends the payment and the channel of the smallest HTLC that stays beyond its expiry', async () => {
  const mesh = await startMesh({ seed: 'expiry', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  await mesh.hold('bob', { pastExpiry: true });
  const paying = mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 354_000n });
  await mesh.wait(120_000);
  const { paymentHash } = await paying;
  for (let round = 0; round < 7; round++) await mesh.mine(10);
  const { channels } = await mesh.alice.pending();
  expect(channels[0]?.outputs.find(({ kind }) => kind === 'htlc')?.text).toContain('until feerates fall');
  expect(await mesh.alice.payment({ paymentHash })).toMatchObject({ status: 'inFlight' });

  await mesh.settle();
  expect(await mesh.faults()).toEqual([]);
  expect(await mesh.alice.payment({ paymentHash })).toMatchObject({ status: 'failed' });
  expect((await mesh.alice.pending()).channels).toEqual([]);
  expect((await mesh.chain()).fees).toEqual({});
});
