import { script } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { closingClaim, refundClaim, returnClaim } from '../../../../machines/stream/claims.ts';
import { streamScript } from '../../../../machines/stream/script.ts';
import { stepStreamPayee } from '../../../../machines/stream/stream-payee.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { filled } from '../../../harness/fakes.ts';

const outpoint = { txid: filled(1), outputIndex: 0 };
const terms = {
  outpoint,
  capacitySat: 1_000n,
  expiryHeight: 500,
  payeeKey: filled(2, 33),
  payerKey: filled(3, 33),
  refundKey: filled(4, 33),
};

it.each([1, 16, 17, 127, 128, 255, 256, 32_767, 32_768, 499_999_999])(
  'pushes the expiry %i in its shortest form',
  (expiryHeight) => {
    const push = script.compile([script.number.encode(expiryHeight)]);
    // The payee's branch takes 71 bytes, and what follows the expiry 38.
    expect([...streamScript({ ...terms, expiryHeight }).subarray(71, -38)]).toEqual([...push]);
  },
);

it.each([0, 1.5, 500_000_000])('refuses %d as the expiry, which is no block height', (expiryHeight) => {
  expect(() => streamScript({ ...terms, expiryHeight })).toThrow('the height of a block');
});

it('returns the rest in whole satoshis, and at least 354', () => {
  const hashes = new VoucherHashes(terms);
  expect([0n, 1n, 646_000n].map((totalMsat) => hashes.returnSat(totalMsat))).toEqual([1_000n, 999n, 354n]);
  for (const totalMsat of [-1n, 646_001n]) expect(() => hashes.returnSat(totalMsat)).toThrow(RangeError);
});

it('races the peer for the output of the channel, but not for what its close returns', () => {
  const closing = closingClaim(terms, { totalMsat: 1n, signature: filled(0, 64) }, filled(0, 16));
  const claims = [closing, refundClaim(terms), returnClaim(terms.refundKey, { outpoint, amountSat: 999n })];
  expect(claims.map(({ isContested }) => isContested)).toEqual([true, true, false]);
});

it.each(['open', 'closing'] as const)(
  "keeps the height of the payer's refund until a reorg removes it: %s",
  (state) => {
    const lost = stepStreamPayee(
      state,
      { reason: undefined, spentHeight: undefined },
      { type: 'refunded', height: 501 },
    );
    expect(lost).toMatchObject({ state: 'lost', data: { spentHeight: 501 }, effects: [{ type: 'lost' }] });
    expect(stepStreamPayee(lost.state, lost.data, { type: 'unspent' }).data.spentHeight).toBeUndefined();
  },
);
