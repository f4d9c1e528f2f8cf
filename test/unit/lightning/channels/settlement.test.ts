import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { untrackedCpfpOf, withOwnCpfp } from '../../../../src/lightning/channels/anchor-cpfp.ts';
import { ownFeeOf } from '../../../../src/lightning/channels/own-fee.ts';
import { confirmedCommitment, settlementOf, takingOf } from '../../../../src/lightning/channels/settlement.ts';
import { fake, fakeChannel, filled, htlcRow, type Fake } from '../../../harness/fakes.ts';

const [ours, theirs, foreign] = [filled(1, 22), filled(2, 22), filled(3, 22)];

function transactionOf(outputs: Fake[][], { version = 2, sequence = 0xffff_ffff } = {}) {
  const transaction = new Transaction();
  transaction.version = version;
  transaction.addInput(filled(1), 0, sequence);
  for (const [script, value] of outputs) transaction.addOutput(script, value);
  return transaction;
}

function sharesOf(given: Fake) {
  const channel = fakeChannel(1, given);
  const { localMsat, remoteMsat, pending } = settlementOf(channel, channel.htlcs);
  return [localMsat / 1_000n, remoteMsat / 1_000n, pending.length];
}

const scripts = { localShutdownScript: ours, remoteShutdownScript: theirs };
const rows = [htlcRow('offered', 0, 1_000_000n), htlcRow('received', 0, 20_000_000n)];

describe('the shares of a channel', () => {
  it('leave out the HTLCs in flight, unless the channel was abandoned', () => {
    expect(sharesOf({ rows })).toEqual([599_000n, 380_000n, 2]);
    expect(sharesOf({ rows, lifecycle: 'abandoned' })).toEqual([600_000n, 400_000n, 0]);
  });

  it.each<Fake[]>([
    ['a cooperative close', theirs, false, [600_000n, 400_000n, 0]],
    ['an unknown transaction', foreign, false, [0n, 1_000_000n, 0]],
    ['the cooperative close of a restored channel', foreign, true, [599_500n, 400_500n, 0]],
  ])('follow from %s', (_, script, isRecovered, shares) => {
    const transaction = transactionOf([
      [ours, 599_500n],
      [script, 400_000n],
    ]).toBuffer();
    expect(sharesOf({ data: { ...scripts, isRecovered, fundingSpend: { transaction } } })).toEqual(shares);
  });

  const known = fake({
    fundingSpend: {},
    localSignatures: {},
    localCommitmentNumber: 4,
    remoteCommitmentNumber: 5,
    feeUpdates: [],
  });
  const ending = (owner: string, commitmentNumber: number, more = {}) => ({
    ending: { owner, commitmentNumber, perCommitmentPoint: filled(2, 33), ...more },
  });

  it.each<Fake[]>([
    [ending('local', 4), ['local', 'latest']],
    [ending('local', 3), undefined],
    [ending('remote', 5), ['remote', 'latest']],
    [ending('remote', 4), ['remote', 'previous']],
    [ending('remote', 3, { perCommitmentSecret: filled(1) }), undefined],
    [ending('remote', 6, { perCommitmentPoint: undefined }), undefined],
    [{ ...ending('remote', 5), localSignatures: undefined }, undefined],
  ])('come from a confirmed commitment only if the node can rebuild it (%#)', (data, version) => {
    expect(confirmedCommitment({ ...known, ...data })).toEqual(version);
  });

  describe.each<Fake[]>([
    ['local', 4],
    ['remote', 5],
  ])('after the %s commitment', (owner, number) => {
    it.each<Fake[]>([
      ['are unspent', {}, [599_000n, 380_000n, 2]],
      ['went to us', { spend: { by: 'us' } }, [620_000n, 380_000n, 0]],
      ['went to the peer', { spend: { by: 'peer' }, paymentPreimage: filled(1) }, [599_000n, 401_000n, 0]],
      ['were left long after their expiry', { state: 'resolved' }, [599_000n, 401_000n, 0]],
      ['were dust, at the cost of who offered them', { kind: 'no_output' }, [600_000n, 400_000n, 0]],
    ])('have the HTLCs that %s', (_, output, shares) => {
      const outputs = rows.flatMap(({ details: htlc }) => [
        { kind: 'htlc', htlc, ...output },
        { kind: 'second_stage', htlc, parent: {}, spend: { by: 'us' } },
      ]);
      const unsigned = htlcRow('offered', 1, 5_000_000n, { state: 'SENT_ADD_HTLC' });
      expect(sharesOf({ rows: [...rows, unsigned], data: { ...known, ...ending(owner, number), outputs } })).toEqual(
        shares,
      );
    });
  });

  it.each<Fake[]>([
    ['opener', { isOpener: true }, 1_000n],
    ['accepter', { isOpener: false }, 0n],
    ['opener of a zero-fee channel', { channelType: encodeFeatures({ zero_fee_commitments: 'required' }) }, 0n],
  ])(
    'after a commitment that the node cannot rebuild are the outputs that the peer did not take, for the %s',
    (_, data, costSat: bigint) => {
      const at = (txid: number, outputIndex: number) => ({ txid: filled(txid), outputIndex });
      const outputs = [
        { kind: 'to_remote', amountSat: 500_000n, outpoint: at(7, 0) },
        { kind: 'revoked_htlc', amountSat: 40_000n, outpoint: at(7, 1) },
        { kind: 'revoked_second_stage', amountSat: 39_000n, outpoint: at(8, 1), parent: at(7, 1) },
        { kind: 'revoked_to_local', amountSat: 459_000n, outpoint: at(7, 2), spend: { by: 'peer' } },
        { kind: 'anchor', amountSat: 330n, outpoint: at(7, 3) },
        { kind: 'no_output', amountSat: 100n },
      ];
      const transaction = transactionOf(
        [500_000n, 40_000n, 459_000n, 330n].map((value) => [foreign, value]),
      ).toBuffer();
      expect(sharesOf({ data: { ...data, ending: {}, fundingSpend: { transaction }, outputs } })).toEqual([
        539_000n + costSat,
        461_000n - costSat,
        0,
      ]);
    },
  );
});

describe.each<Fake[]>([
  ['opener', { isOpener: true }],
  ['accepter', { isOpener: false }],
  ['opener of a zero-fee channel', { channelType: encodeFeatures({ zero_fee_commitments: 'required' }) }],
])('our share after a breach, as the %s,', (_, role) => {
  const transaction = transactionOf([500_000n, 40_000n, 458_000n, 330n].map((value) => [foreign, value])).toBuffer();
  const at = (txid: number, outputIndex: number) => ({ txid: filled(txid), outputIndex });
  const output = (kind: string, amountSat: bigint, index: number) => (by?: string) => ({
    kind,
    amountSat,
    outpoint: at(7, index),
    spend: by && { by },
  });
  const [toRemote, anchor] = [output('to_remote', 500_000n, 0)(), output('anchor', 330n, 3)];
  const [htlc, toLocal] = [output('revoked_htlc', 40_000n, 1), output('revoked_to_local', 458_000n, 2)];
  const second = (kind: string, by?: string) => ({
    ...output(kind, 39_000n, 0)(by),
    outpoint: at(8, 0),
    parent: at(7, 1),
  });
  const revoked = { owner: 'remote', perCommitmentSecret: filled(1) };
  const stale = { owner: 'local', commitmentNumber: 4, perCommitmentPoint: filled(2, 33) };
  const ownHtlc = { ...output('htlc', 40_000n, 1)('us'), htlc: { direction: 'offered' } };
  const punished = output('to_local', 458_000n, 2)('peer');

  it.each<Fake[]>([
    ['is everything before the penalty', revoked, [toRemote, htlc(), toLocal()], 1_000_000n],
    ['is everything after the penalty', revoked, [toRemote, htlc('us'), toLocal('us'), anchor('peer')], 1_000_000n],
    [
      'has a punished HTLC transaction',
      revoked,
      [toRemote, htlc('peer'), second('revoked_second_stage', 'us'), toLocal('us')],
      1_000_000n,
    ],
    [
      'lacks an HTLC that the cheater swept',
      revoked,
      [toRemote, htlc('peer'), second('revoked_second_stage', 'peer'), toLocal('us')],
      961_000n,
    ],
    ['lacks a balance that the cheater swept', revoked, [toRemote, htlc('us'), toLocal('peer')], 542_000n],
    ['lacks an output whose HTLC is lost', revoked, [toRemote, toLocal('us')], 960_000n],
    ['is nothing if the commitment was ours', revoked, [anchor('us')], 0n],
    ['is nothing if a stale database has broadcast it', stale, [punished, ownHtlc, second('second_stage')], 0n],
    ['is what we swept of our stale commitment', stale, [punished, ownHtlc, second('second_stage', 'us')], 39_000n],
  ])('%s', (_, ending, outputs, localSat: bigint) => {
    const data = {
      ...role,
      localSignatures: {},
      localCommitmentNumber: 4,
      ending,
      fundingSpend: { transaction },
      outputs,
    };
    expect(sharesOf({ data })).toEqual([localSat, 1_000_000n - localSat, 0]);
  });
});

describe('a spent output', () => {
  it.each<Fake[]>([
    ['to_local', 'us', undefined, false, undefined],
    ['to_local', 'peer', undefined, false, 'punished'],
    ['second_stage', 'us', 'offered', false, undefined],
    ['second_stage', 'peer', 'offered', false, 'punished'],
    ['to_remote', 'us', undefined, false, undefined],
    ['anchor', 'peer', undefined, false, undefined],
    ['revoked_to_local', 'us', undefined, false, 'punished'],
    ['revoked_to_local', 'peer', undefined, false, undefined],
    ['revoked_htlc', 'us', 'offered', false, 'punished'],
    ['revoked_htlc', 'peer', 'offered', false, 'claimed'],
    ['revoked_htlc', 'peer', 'received', false, 'timedOut'],
    ['htlc', 'us', 'offered', false, 'timedOut'],
    ['htlc', 'us', 'received', false, 'claimed'],
    ['htlc', 'peer', 'received', false, 'timedOut'],
    ['htlc', 'peer', 'offered', true, 'claimed'],
    ['htlc', 'peer', 'offered', false, 'punished'],
  ])(
    'of the kind %s, spent by %s (HTLC: %s, preimage: %s), counts as %s',
    (kind, by, direction, hasPreimage, taking) => {
      const row = fake({
        kind,
        spend: { by },
        htlc: direction && { direction },
        paymentPreimage: hasPreimage ? filled(1) : undefined,
      });
      expect(takingOf(row)).toBe(taking);
    },
  );

  const history = fake({ spenderOf: () => displayTxid(filled(9)) });
  const anchor = fake({ kind: 'anchor', outpoint: { txid: filled(1), outputIndex: 0 }, witnessScript: filled(0, 0) });

  it('is known from the wallet if it is an anchor whose CPFP transaction the channel has not seen', () => {
    const cases = [{}, { kind: 'htlc' }, { spend: {} }, { outpoint: undefined }];
    expect(cases.map((each) => untrackedCpfpOf({ ...anchor, ...each }, history))).toEqual([
      displayTxid(filled(9)),
      undefined,
      undefined,
      undefined,
    ]);
  });

  it("is ours if it is a shared anchor that the wallet's CPFP transaction spent", () => {
    const spent = (txid: number, more = {}) => ({
      ...anchor,
      state: 'taken',
      spend: { txid: filled(txid), by: 'peer' },
      ...more,
    });
    expect(withOwnCpfp(spent(9), history)).toMatchObject({ state: 'claimed', spend: { by: 'us' } });
    for (const row of [spent(8), spent(9, { witnessScript: filled(1) }), anchor])
      expect(withOwnCpfp(row, history)).toEqual(row);
  });
});

describe('our part of the fee of a close', () => {
  const simple = { sequence: 0xffff_fffd };
  it.each<Fake[]>([
    ['all for the opener', true, 600_000n, theirs, {}, 700n],
    ['nothing for the accepter', false, 599_300n, theirs, {}, 0n],
    ['nothing of a zero-fee commitment', true, 599_300n, foreign, { version: 3 }, 0n],
    ['what our output lacks in a simple close', false, 599_800n, theirs, simple, 200n],
    ['at most the fee', false, 590_000n, theirs, simple, 700n],
    ['never negative', true, 600_001n, theirs, simple, 0n],
    ["the opener's if the transaction only looks like a simple close", true, 600_000n, foreign, simple, 700n],
  ])('is %s', (_, isOpener, ownSat: bigint, script, shape, feeSat) => {
    const transaction = transactionOf(
      [
        [ours, ownSat],
        [script, 999_300n - ownSat],
      ],
      shape,
    );
    expect(ownFeeOf(fakeChannel(1, { data: { ...scripts, isOpener } }).data, transaction)).toBe(feeSat);
  });
});
