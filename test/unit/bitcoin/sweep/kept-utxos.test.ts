import { expect, it } from 'vitest';
import { enforcement } from '../../../../src/bitcoin/sweep/enforcement.ts';
import { htlcOf, htlcTransaction, SweepRig } from '../../../harness/sweep/fixtures.ts';

it('spares the single UTXO of an open channel, while the close of a larger one holds its own', async () => {
  const [closing, open, third] = [1, 2, 3];
  const htlcs = [closing, open].map((channelIndex) => ({
    amountMsat: 900_000_000n,
    channels: [{ channelIndex, format: 'zero_fee' as const, outputs: { now: 1, max: 114 } }],
  }));
  const rig: SweepRig = new SweepRig({
    utxosSat: [89_470n, 89_470n, 800n, 800n, 800n],
    enforcement: (heldSat) =>
      enforcement({ htlcs, heldSat, utxos: rig.wallet.reserve.utxos(), feeratePerKw: 2_500, maxUnbackedMsat: 0n }),
  });
  const claims = [closing, third].map((channelIndex) => {
    const close = rig.close({ owner: 'us', channelIndex, htlcs: [htlcOf(0n, 'received', 200_000n, 5_000)] });
    rig.confirm(close);
    return htlcTransaction(close, 0n, { deadline: rig.height + 30 });
  });
  await rig.update(claims);
  expect([rig.chain.mempool.length, rig.wallet.reserve.utxos()[0]?.amountSat]).toEqual([2, 89_470n]);
});
