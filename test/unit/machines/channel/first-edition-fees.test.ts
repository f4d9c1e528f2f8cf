import { describe, expect, it } from 'vitest';
import { firstClosingRules } from '../../../../machines/channel/closing/first-edition-fees.ts';
import { fake, filled, type Fake } from '../../../harness/fakes.ts';

const script = Uint8Array.of(0, 20, ...filled(1, 20));

/** The closing transaction weighs 676 units, so it needs 171 sat to be relayed. */
const channelOf = (data: object, closing: object = {}): Fake => ({
  isOpener: true,
  toLocalMsat: 9_000_000n,
  toRemoteMsat: 5_000_000n,
  local: { dustLimitSatoshis: 354n },
  remote: { dustLimitSatoshis: 546n },
  localShutdownScript: script,
  remoteShutdownScript: script,
  closing: { feeratePerKw: 1_000, ...closing },
  ...data,
});
const accepter = { isOpener: false };

describe('closing_signed negotiation in a journal of the first edition', () => {
  it.each([
    ['twice its preference for the opener', {}, 1_000, 171n, 1_352n],
    ['1,000 sat above its preference at most', {}, 2_000, 171n, 2_352n],
    ["the opener's whole balance for the accepter", accepter, 1_000, 171n, 5_000n],
    ['that also beside an output at the dust limit', { ...accepter, toLocalMsat: 546_000n }, 1_000, 171n, 5_000n],
    ['all but one output if the accepter has none', { ...accepter, toLocalMsat: 545_000n }, 1_000, 171n, 4_454n],
    ['what a poor opener has', { toLocalMsat: 100_000n }, 1_000, 100n, 100n],
    ['nothing if both have dust', { toLocalMsat: 100_000n, toRemoteMsat: 0n }, 1_000, 0n, 0n],
  ])('allows as the fee %s', (_, data, feeratePerKw, minFeeSatoshis, maxFeeSatoshis) => {
    expect(firstClosingRules.acceptableFees(channelOf(data, { feeratePerKw }))).toEqual({
      minFeeSatoshis,
      maxFeeSatoshis,
    });
  });

  const sent = { localFeeSatoshis: 676n };
  const range = (minFeeSatoshis: bigint, maxFeeSatoshis: bigint) => ({ minFeeSatoshis, maxFeeSatoshis });
  const agree = (reply: boolean) => ({ kind: 'agree', reply });
  const propose = (feeSatoshis: bigint) => ({ kind: 'propose', feeSatoshis });
  const refuse = (code: string) => ({ kind: 'refuse', violation: { code } });

  it.each<[string, object, object, bigint, object | undefined, object]>([
    ['our own fee', {}, sent, 676n, undefined, agree(false)],
    ['an answer within our range', {}, sent, 1_352n, range(1n, 9_000n), agree(true)],
    ['an answer outside our range', {}, sent, 1_353n, range(1n, 9_000n), refuse('closing_fee_outside_range')],
    ['a first fee within both ranges', accepter, {}, 171n, range(1n, 171n), agree(true)],
    ['a first fee below our range', accepter, {}, 170n, range(1n, 900n), propose(171n)],
    ['a first fee above its own range', accepter, {}, 901n, range(1n, 900n), propose(900n)],
    ['a range that misses ours', accepter, {}, 170n, range(1n, 170n), refuse('closing_no_overlap')],
    ['a second fee outside the overlap', accepter, sent, 170n, range(1n, 900n), refuse('closing_fee_outside_range')],
    ['a first fee without a range', accepter, {}, 171n, undefined, agree(true)],
    ['a low fee without a range', accepter, {}, 100n, undefined, propose(388n)],
    ['a high answer without a range', {}, sent, 1_400n, undefined, propose(1_038n)],
    ['a step towards our fee', {}, { ...sent, remoteFeeSatoshis: 1_401n }, 1_400n, undefined, propose(1_038n)],
    [
      'no step towards our fee',
      {},
      { ...sent, remoteFeeSatoshis: 1_400n },
      1_400n,
      undefined,
      refuse('closing_fee_not_between'),
    ],
    [
      'a fee above our last possible one',
      {},
      { localFeeSatoshis: 1_352n },
      1_400n,
      undefined,
      refuse('closing_fee_stuck'),
    ],
  ])('answers %s', (_, data, closing, feeSatoshis, feeRange, answer) => {
    expect(firstClosingRules.answer(channelOf(data, closing), fake({ feeSatoshis, feeRange }))).toMatchObject(answer);
  });
});
