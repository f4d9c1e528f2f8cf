/** A flipped bit raises the wallet's stored tip, from which a new transaction takes its locktime. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import type { Wallet } from '../../src/bitcoin/wallet/wallet.ts';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';

const feeratePerKw = 1_000;

it.each([
  [
    'a payment',
    (wallet: Wallet) => {
      const outputs = [{ script: wallet.payoutScript(), amountSat: 10_000n }];
      return wallet.fundTransaction({ outputs, feeratePerKw, reference: 'test' });
    },
  ],
  [
    'a reclaim',
    (wallet: Wallet) =>
      wallet.buildSplit({ utxo: wallet.listUnspent()[0]!, pieces: 1, feeratePerKw, minFeeSat: () => 0n }),
  ],
])('gives %s the locktime of the real tip', async (_, build) => {
  const mesh = await Mesh.create({ seed: 'tip', nodes: ['alice'], isStrict: false });
  onTestFinished(() => mesh.end());
  const { node, database } = mesh.named('alice');
  const flip = { table: 'wallet_state', column: 'tip_height', value: 'tip_height | 1024', where: '1', name: '' };
  expect(applyFlips(database, [flip])).toBe(1);
  expect(build(node.wallet).transaction.locktime).toBe(mesh.chain.height);
});
