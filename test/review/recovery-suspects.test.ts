/** Made by a model. Asks whether a sound UTXO can be taken for a wrong one, and what becomes of the sweeps that need it. */
import { Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { claimJob } from '../../src/bitcoin/sweep/job.ts';
import { SuspectUtxos, type UtxoChain } from '../../src/bitcoin/sweep/suspect-utxos.ts';
import type { SweepWallet } from '../../src/bitcoin/sweep/sweep-wallet.ts';
import { walletInputsOf, type Sweep } from '../../src/bitcoin/sweep/sweep.ts';
import { claimOf, rejected, sweepOf } from '../harness/sweep/fakes.ts';

it.each([
  ['before both questions (control)', 0],
  ['between the two questions', 1],
])('keeps an accepted sweep, if the peer has evicted its earlier version %s', async (_when, evictedAt) => {
  const transaction = new Transaction();
  for (const byte of [1, 2]) transaction.addInput(new Uint8Array(32).fill(byte), 0);
  const sweep = { transaction, claimed: [{ key: 'claim', channelIndex: 0 }] } as unknown as Sweep;
  let questions = 0;
  // While our earlier version is in the mempool, `gettxout` does not know the UTXO that it spends.
  const isInMempool = (): boolean => questions++ < evictedAt;
  const chain = {
    tip: async () => ({ height: 100 }),
    unspentOutput: async () => (isInMempool() ? undefined : { amountSat: 500_000n }),
    mempoolSpends: async () => (isInMempool() ? [transaction] : []),
  } as unknown as UtxoChain;
  const wallet = { utxoSat: () => 500_000n } as unknown as SweepWallet;
  const suspects = new SuspectUtxos();
  for (let round = 0; round < 2; round++) await suspects.verify([sweep], wallet, chain, 100);
  // The planner drops the sweep if this is true, before it would raise the fee.
  expect(suspects.review(sweep, undefined, false)).toBe(false);
});

const sourcesOf = (...ids: number[]) => walletInputsOf(sweepOf([], ids)).map((utxo) => ({ utxo }));

it('lets all claims avoid a UTXO of an invalid transaction, until a sweep with it is accepted', () => {
  const suspects = new SuspectUtxos();
  suspects.review(sweepOf([1], [11, 12]), rejected('other', { reason: 'mempool-script-verify-flag-failed' }), false);
  expect(suspects.markedIn(claimJob([claimOf(3)])).suspects).toEqual([walletInputsOf(sweepOf([1], [11, 12]))]);
  suspects.review(sweepOf([2], [12]), undefined, false);
  expect(suspects.ranked(sourcesOf(11, 12))).toEqual([sourcesOf(12), sourcesOf(11)]);
});

it('splits a suspect UTXO only until its split has been rejected too', () => {
  const suspects = new SuspectUtxos();
  suspects.review(sweepOf([], [11]), rejected('other', { reason: 'mempool-script-verify-flag-failed' }), false);
  expect(suspects.ranked(sourcesOf(11, 12))).toEqual([sourcesOf(12), []]);
});
