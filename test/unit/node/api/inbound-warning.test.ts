import { expect, it, onTestFinished } from 'vitest';
import { formatMsat } from '../../../../src/common/amounts.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';

it('warns of an invoice above the inbound liquidity of the channels that are online', async () => {
  const mesh = await startMesh({ seed: 'inbound', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.stop());
  const warning = async (amountMsat?: bigint) => (await mesh.bob.invoice({ amountMsat })).inboundWarning;
  expect(await warning()).toMatch(/can receive nothing. It needs inbound liquidity/);
  const { token } = await mesh.bob.createtoken({ name: 'till', can: ['invoice'] });
  const till = createClient({ url: mesh.bob.url, token });
  expect(await till.receivable({})).toEqual({});

  await mesh.alice.connect({ nodeId: mesh.bob.nodeId });
  await mesh.alice.open({ nodeId: mesh.bob.nodeId, amountSat: 1_000_000n });
  await mesh.mine(6);
  const { receivableMsat } = await mesh.bob.overview();
  expect(await warning(receivableMsat)).toBeUndefined();
  expect(await warning(receivableMsat + 1n)).toContain(`can receive only ${formatMsat(receivableMsat)}`);
  // A token that may only make invoices hears of it too, but of no amount.
  expect(await till.invoice({ amountMsat: receivableMsat + 1n })).toMatchObject({
    unpayable: true,
    inboundWarning: expect.stringMatching(/^this invoice cannot be paid\D+$/),
  });
  expect(await till.receivable({})).toEqual({ minMsat: 1n, maxMsat: 980_000_000n });
  expect((await mesh.bob.receivable({})).channels).toEqual({ minMsat: 1n, maxMsat: receivableMsat });
  await mesh.kill('alice');
  await expect.poll(() => warning(1n)).toMatch(/can receive nothing. Some of its channels are offline/);
});
