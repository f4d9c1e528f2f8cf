import { expect, it } from 'vitest';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';

it('calls a failed HTLC an attempt, since the journal cannot tell whether its payment failed', async () => {
  const mesh = await meshFor({ channels: [['alice', 'bob', 1_000_000n]] });
  const { invoice, paymentHash } = await mesh.bob.invoice({ amountMsat: 5_000n });
  await mesh.bob.cancelinvoice({ paymentHash });
  await mesh.alice.pay({ invoice });
  await mesh.wait(1_000);
  const { story } = await mesh.alice.journalstory({ channel: 'bob' });
  expect(story?.sentences.map(({ text }) => text)).toContain('No payment was completed; 1 attempt failed.');
});
