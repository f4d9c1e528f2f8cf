/** Made by a model. A disk flips a bit in a row's key, but not in its index. The running node then updates that row. */
// @module-tag long
import { expect, it } from 'vitest';
import { bytesOf } from '../../protocols/hex.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { channelOf, openBetween } from '../harness/endings/endings.ts';
import { flipInFile, nodeOnFiles } from '../harness/storage/file-flips.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const CASES = [
  ['after the update (control)', false],
  ['before the update', true],
] as const;

it.each(CASES)('keeps the change of a withdrawal whose txid flips %s', async (_, isBefore) => {
  const { mesh, files, bob } = await nodeOnFiles();
  mesh.chain.fund([{ script: bob.node.wallet.newAddress().script, amountSat: 5_000_000n }]);
  await mesh.mine(2);
  const { txid } = await mesh.outcome(nodeApi(bob.node).withdraw({ address: ADDRESS, amountSat: 100_000n }));
  const flip = () => flipInFile(bob.node.database, 'wallet_transactions', Buffer.from(txid!));
  await mesh.runFor(1_000);
  if (isBefore) flip();
  await mesh.mine(2);
  const { confirmedSat } = bob.node.wallet.balance();
  expect(confirmedSat).toBeGreaterThan(4_890_000n);
  if (!isBefore) flip();
  await mesh.runFor(120_000);
  await files.start(await files.stop());
  const alarms = bob.node.alarms.list().map(({ message }) => message);
  expect(bob.node.wallet.balance().confirmedSat, alarms.join('\n')).toBe(confirmedSat);
});

it.each([
  ['by a plain invoice', 'invoice'],
  ['by a hold invoice', 'holdinvoice'],
] as const)('knows a payment received %s, whose hash flipped while it was open', async (_, method) => {
  const { mesh, files, alice, bob } = await nodeOnFiles();
  await openBetween(mesh, alice, bob, 1_000_000n, 0n);
  const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob.node)[method]({ amountMsat: 200_000_000n }));
  flipInFile(bob.node.database, 'invoices', bytesOf(paymentHash));
  await mesh.outcome(alice.node.payments.pay({ invoice: invoice! }));
  await mesh.runFor(120_000);
  await files.start(await files.stop());
  await mesh.runFor(40_000);
  if (method === 'holdinvoice') await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash }));
  await mesh.runFor(2_000);
  expect(channelOf(bob, alice).data.toLocalMsat).toBe(200_000_000n);
  expect(await mesh.outcome(nodeApi(bob.node).invoices({}))).toMatchObject({
    invoices: [{ paymentHash, status: 'paid' }],
  });
});
