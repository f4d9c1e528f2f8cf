/** Made by a model. Asks whether a claim that is invalid by itself can keep the other claims from their UTXOs. */
// @module-tag long
import { expect, it } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { htlcOf, htlcTransaction, SweepRig } from '../harness/sweep/fixtures.ts';

it.each([
  ['is absent (control)', false],
  ['is rejected for its own input', true],
])('splits the only UTXO for four urgent claims, if an earlier claim %s', async (_, hasInvalid) => {
  const rig = new SweepRig({ utxosSat: [1_000_000n] });
  const [first, ...closings] = [1, 2, 3, 4, 5].map((channelIndex) => {
    const htlcs = [htlcOf(0n, 'received', channelIndex === 1 ? 210_000n : 200_000n, 5_000)];
    const closing = rig.close({ owner: 'us', channelIndex, toLocalSat: 300_000n, htlcs });
    rig.confirm(closing);
    return closing;
  });
  const deadline = rig.height + 16;
  const sound = htlcTransaction(first!, 0n, { deadline });
  const { witness } = sound.claim as unknown as { witness: { remoteSignature: Uint8Array } };
  const remoteSignature = witness.remoteSignature.with(20, witness.remoteSignature[20]! ^ 1);
  const damaged = { ...sound, claim: { ...sound.claim, witness: { ...witness, remoteSignature } } } as typeof sound;
  const invalid = hasInvalid ? [damaged] : [];
  for (let round = 0; round < 2; round++) await rig.update(invalid);
  let claims = closings.map((closing) => htlcTransaction(closing, 0n, { deadline }));
  const left: number[] = [];
  for (let block = 0; block < 16 && claims.length > 0; block++) {
    await rig.update([...invalid, ...claims]);
    rig.chain.mine();
    claims = claims.filter(({ claim: { outpoint } }) =>
      rig.chain.call('gettxout', displayTxid(outpoint.txid), outpoint.outputIndex),
    );
    left.push(claims.length);
  }
  expect(left.slice(0, 3), `claims left after each block: ${left.join()}`).toContain(0);
});
