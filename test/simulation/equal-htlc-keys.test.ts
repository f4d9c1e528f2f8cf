/** A flipped bit gives two open HTLCs the same key, so the repair of the file must leave one of their rows out. */
// @module-tag long
import { expect, it } from 'vitest';
import { nodeApi } from '../../src/features/all/node.ts';
import { nodeOnFiles } from '../harness/storage/file-flips.ts';

it.each([2, 3])('rebuilds the channel from its journal if HTLC %i gets the id of its neighbour', async (id) => {
  const { mesh, files, alice, bob } = await nodeOnFiles();
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.mine(6);
  await mesh.runFor(5_000);
  const hashes = [];
  for (let count = 0; count < 4; count++) {
    const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob.node).holdinvoice({ amountMsat: 1_000_000n }));
    await mesh.outcome(nodeApi(alice.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
    await mesh.runFor(1_000);
    hashes.push(paymentHash);
  }
  const stopped = await files.stop();
  const file = Buffer.from(stopped['runnel.db']!);
  // In the row, the direction is followed by the id and the amount.
  const row = Buffer.concat([Buffer.from('received'), Buffer.of(id, 0x0f, 0x42, 0x40)]);
  for (let at = file.indexOf(row); at >= 0; at = file.indexOf(row, at + 1)) file[at + 'received'.length]! ^= 1;

  await files.start({ ...stopped, 'runnel.db': file });
  expect(
    bob.node.alarms
      .list()
      .map(({ message }) => message)
      .join(),
  ).toContain('lacks one row of htlcs');
  const channel = () => bob.node.channels.get(0)!;
  await mesh.until('the channel is usable again', () => channel().isUsable);
  for (const paymentHash of hashes) await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash }));
  await mesh.runFor(5_000);
  const { channels } = await mesh.outcome(nodeApi(bob.node).channels({}));
  expect([channel().isUsable, channels[0]?.localMsat]).toEqual([true, 4_000_000n]);
});
