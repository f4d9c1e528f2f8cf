import { afterEach, expect, it, vi } from 'vitest';
import { prepareKeys } from '../../../../machines/channel/commitments/requests.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { addHtlc, ChannelPair, commitmentOf, crossSign, reachNormal } from '../../../harness/channel/pair.ts';

afterEach(() => vi.restoreAllMocks());

function exchange(isPrepared: boolean) {
  const pair = new ChannelPair();
  // A signer that has been asked for later points must still keep the ones in use.
  for (const { signer } of [pair.alice, pair.bob])
    for (const number of [50, 51, 52, 53]) signer.channel(0).perCommitmentPoint(number);
  reachNormal(pair, { pushMsat: 300_000_000n });
  for (const { actor } of isPrepared ? [pair.alice, pair.bob] : []) {
    const { data, environment } = actor.getSnapshot().context;
    prepareKeys(data, environment.localPoint);
  }
  const multiply = vi.spyOn(secp256k1, 'multiplyPoint');
  addHtlc(pair.alice, 50_000_000n, 1);
  crossSign(pair);
  const multiplications = multiply.mock.calls.length;
  multiply.mockRestore();
  return { multiplications, commitments: [commitmentOf(pair.alice), commitmentOf(pair.bob)] };
}

it('signs the same commitments with keys that were derived before, and derives none of them again', () => {
  const [plain, prepared] = [exchange(false), exchange(true)];
  expect(prepared.commitments).toEqual(plain.commitments);
  expect([plain.multiplications, prepared.multiplications]).toEqual([8, 0]);
});
