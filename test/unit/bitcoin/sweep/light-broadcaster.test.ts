import { Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { Broadcaster } from '../../../../src/bitcoin/sweep/broadcaster.ts';
import type { Logger } from '../../../../src/common/logging.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';

it('finds that no peer has a claim, although the claim is offered every 30 seconds', async () => {
  const mesh = await Mesh.create({ seed: 'unrelayed claim', nodes: ['light'], chainBackend: 'p2p' });
  const { chain } = mesh.named('light').node.options;
  const broadcaster = new Broadcaster(chain, { warn: () => {} } as unknown as Logger);
  // Its input does not exist, so the peers drop it.
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(1), 0);
  transaction.addOutput(Uint8Array.of(0, 20, ...new Uint8Array(20)), 10_000n);
  for (let offers = 0; offers < 3; offers++) {
    await broadcaster.offer([{ name: 'claim', transaction }], mesh.chain.height);
    await mesh.runFor(30_000);
  }
  expect(broadcaster.rejectionOf('claim')).toMatchObject({ kind: 'unrelayed' });
});
