import { expect, it } from 'vitest';
import { feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { mayLackRbf, replacementOf, spliceOut } from '../../../../src/lightning/channels/splicing/splice-plans.ts';
import { askToSplice, ELSEWHERE, splicingPair } from '../../../harness/channel/splices.ts';

it.each([1_000, 7_500, 100_000])('pays what Core Lightning demands for a splice out at %i sat/kw', (feeratePerKw) => {
  // These are its weights for the common fields, the shared input, the funding output and a P2WPKH output.
  const leastSat = BigInt(Math.floor(((42 + 387 + 172 + 124) * feeratePerKw) / 1_000));
  const output = { script: ELSEWHERE, amountSat: 50_000n };
  expect(feeOf(spliceOut(output, feeratePerKw))).toBeGreaterThanOrEqual(leastSat);
  expect(feeOf(replacementOf(spliceOut(output, 253), feeratePerKw, 354n))).toBeGreaterThanOrEqual(leastSat);
});

it.each([
  { peer: 'Core Lightning', hasNewKey: false, features: { option_splice: 'optional' }, lacks: false },
  { peer: 'eclair', hasNewKey: true, features: { option_dual_fund: 'optional' }, lacks: false },
  { peer: 'LDK', hasNewKey: true, features: { option_splice: 'optional' }, lacks: true },
  { peer: 'a peer that has not connected yet', hasNewKey: true, features: {}, lacks: false },
] as const)('tells whether $peer may lack replacements', ({ hasNewKey, features, lacks }) => {
  const pair = splicingPair();
  askToSplice(pair.alice, 100_000n);
  pair.settle();
  const { data } = pair.alice;
  const pending = { ...data.splices![0]!, ...(hasNewKey && { remoteFundingPubkey: new Uint8Array(33).fill(2) }) };
  expect(mayLackRbf(data, pending, encodeFeatures(features))).toBe(lacks);
});
