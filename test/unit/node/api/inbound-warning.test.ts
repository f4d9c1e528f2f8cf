import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { inboundWarningOf } from '../../../../src/node/api/inbound-warning.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';

it('warns of an invoice above the inbound liquidity of the channels that are online', async () => {
  const mesh = await startMesh({ seed: 'inbound', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.stop());
  const warning = async (amountMsat?: bigint) => (await mesh.bob.invoice({ amountMsat })).inboundWarning;
  expect(await warning()).toMatch(/can receive nothing. It needs inbound liquidity/);
  const { token } = await mesh.bob.createtoken({ name: 'till', can: ['invoice'] });
  expect(await createClient({ url: mesh.bob.url, token }).invoice({})).not.toHaveProperty('inboundWarning');

  await mesh.alice.connect({ nodeId: mesh.bob.nodeId });
  await mesh.alice.open({ nodeId: mesh.bob.nodeId, amountSat: 1_000_000n });
  await mesh.mine(6);
  const { receivableMsat } = await mesh.bob.overview();
  expect(await warning(receivableMsat)).toBeUndefined();
  expect(await warning(receivableMsat + 1n)).toContain(`can receive only ${receivableMsat / 1_000n} sat`);
  await mesh.kill('alice');
  await expect.poll(() => warning(1n)).toMatch(/can receive nothing. Some of its channels are offline/);
});

it('gives no warning while a channel is busy, and does not compute its liquidity', () => {
  const busy = { lifecycle: 'normal', isFunded: true, value: { connection: 'online' }, htlcs: { size: 10 } };
  const of = (channel: object) => inboundWarningOf([channel as LiveChannel], 1_000n);
  expect(of(busy)).toBeUndefined();
  expect(of({ ...busy, value: { connection: 'offline' } })).toMatch(/channels are offline/);
});
