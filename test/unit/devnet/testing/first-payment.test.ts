import { expect, expectTypeOf, it } from 'vitest';
import type { TestNode } from '../../../../src/devnet/testing/testing.ts';
import { LINE, meshFor } from '../../../harness/mesh/test-meshes.ts';

it('a mesh pays over two channels with the fees of a daemon, and has settled when it answers', async () => {
  const mesh = await meshFor({ channels: LINE });
  expectTypeOf(mesh.carol).toEqualTypeOf<TestNode>();
  expectTypeOf(mesh).not.toHaveProperty('dave');
  const { invoice, paymentHash } = await mesh.carol.invoice({ amountMsat: 2_000_000n, description: 'coffee' });
  expect(await mesh.alice.pay({ invoice })).toMatchObject({ status: 'succeeded', feeMsat: 1_200n });
  expect((await mesh.carol.invoices({ paymentHash })).invoices).toMatchObject([{ status: 'paid' }]);
  await expect(mesh.alice.pay({ invoice: 'lnbcrt1nonsense' })).rejects.toMatchObject({ kind: 'invalid' });
  expect(mesh.story()).toContain('alice is called: pay');
  expect(mesh.story()).toContain('alice sends update_add_htlc to bob');
});
