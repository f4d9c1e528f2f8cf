import { address, networks } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { AddressBook } from '../../../../src/bitcoin/wallet/address-book.ts';
import { addressToScript } from '../../../../src/bitcoin/wallet/address.ts';
import {
  dustLimit,
  maxInputs,
  relayedWeight,
  selectAll,
  selectUtxos,
  transactionWeight,
  economicalUtxos,
} from '../../../../src/bitcoin/wallet/coin-selection.ts';
import { selectMerge } from '../../../../src/bitcoin/wallet/consolidation.ts';
import {
  feeReserveWarning,
  maxFeeInputs,
  reserveUtxos,
  worthForFees,
} from '../../../../src/bitcoin/wallet/fee-reserve.ts';
import { selectFunds } from '../../../../src/bitcoin/wallet/funds.ts';
import { checkRelayed } from '../../../../src/bitcoin/wallet/relayed-feerate.ts';
import { WalletReports } from '../../../../src/bitcoin/wallet/reports.ts';
import { UnconfirmedChangeRule } from '../../../../src/bitcoin/wallet/unconfirmed-change-rule.ts';
import { bytes, fake, outpoint, p2wpkhOf, transactionOf } from '../../../harness/chain/fakes.ts';
import { failure } from '../../../harness/wallet/fixtures.ts';
import { walletWith } from '../../../harness/wallet/many-coins.ts';

const utxosOf = (...amounts: bigint[]): Parameters<typeof selectAll>[0] =>
  fake(amounts.map((amountSat, outputIndex) => ({ txid: 'txid', outputIndex, amountSat })));
const amountsOf = ({ utxos }: { utxos: readonly { amountSat: bigint }[] }) => utxos.map(({ amountSat }) => amountSat);
const PAYEE = p2wpkhOf(9);

describe("Bitcoin Core's limits", () => {
  const program = (version: number, length: number, pushed = length) =>
    Uint8Array.of(version, pushed, ...bytes(1, length));

  it.each([
    ['P2WPKH', program(0, 20), 294n],
    ['P2TR', program(0x51, 32), 330n],
    ['the shortest witness program', program(0x51, 2), 240n],
    ['the longest, of the last version', program(0x60, 40), 354n],
    ['a script that is too short for one', program(0x51, 1), 480n],
    ['a script that is too long for one', program(0x51, 41), 600n],
    ['an opcode below the versions', program(0x50, 20), 537n],
    ['an opcode above them', program(0x61, 20), 537n],
    ['a push that does not end the script', program(0, 20, 19), 537n],
  ])('give the dust limit of %s', (_name, script, limitSat) => {
    expect(dustLimit(script)).toBe(limitSat);
  });

  it('allow a weight of 400,000, with a longer count from 253 inputs on', () => {
    expect([relayedWeight(400_000, 1), failure(() => relayedWeight(400_001, 1)).code]).toEqual([
      400_000,
      'transaction_too_large',
    ]);
    expect([252, 253].map((count) => transactionWeight(count, [22]) - count * 272)).toEqual([166, 174]);
    expect([[18], [19], [100_000]].map(maxInputs)).toEqual([1_470, 1_469, 0]);
  });
});

// At 1,000 sat/kw an input costs 272 sat, an output 124 sat, and the rest of a transaction 42 sat.
describe('coin selection', () => {
  it.each([
    [10_856n, 294n, 562n],
    [10_855n, 0n, 855n],
    [10_438n, 0n, 438n],
  ])('makes of %i sat change of %i sat, and a fee of %i sat', (amountSat, changeSat, feeSat) => {
    const outputs = [{ script: PAYEE, amountSat: 10_000n }];
    expect(selectUtxos(utxosOf(amountSat), outputs, 1_000)).toMatchObject({ changeSat, feeSat });
    expect(
      selectFunds({ inputs: [], outputs, feeratePerKw: 1_000, extraFeeSat: 0n }, [], utxosOf(amountSat)),
    ).toMatchObject({ changeSat, feeSat });
  });

  it('says what is needed if one satoshi is missing', () => {
    const outputs = [{ script: PAYEE, amountSat: 10_000n }];
    expect(failure(() => selectUtxos(utxosOf(10_437n), outputs, 1_000)).details).toMatchObject({
      neededSat: 10_438n,
      availableSat: 10_437n,
    });
    expect(failure(() => selectUtxos([], outputs, 1_000)).details.neededSat).toBe(10_438n);
    expect(
      failure(() => selectFunds({ inputs: [], outputs, feeratePerKw: 1_000, extraFeeSat: 7n }, [], utxosOf(10_444n)))
        .details.neededSat,
    ).toBe(10_445n);
  });

  it('sends everything only if the payment is above dust, beside what is kept', () => {
    expect(selectAll(utxosOf(1_856n, 272n), PAYEE, 1_000, 1_000n)).toMatchObject({ feeSat: 562n, changeSat: 1_000n });
    expect(failure(() => selectAll(utxosOf(1_855n), PAYEE, 1_000, 1_000n)).details.neededSat).toBe(1_856n);
    expect(economicalUtxos(utxosOf(272n, 273n), 1_000)).toHaveLength(1);
  });

  describe('for a CPFP transaction', () => {
    const shortage = {
      inputs: [{ amountSat: 330n, weight: 200 }],
      outputs: [],
      feeratePerKw: 1_000,
      extraFeeSat: 5_000n,
    };

    it.each([
      ['takes the smallest UTXO that suffices', [], [9_000n, 5_601n, 5_602n, 7_000n], [5_602n]],
      ['takes the largest first if none does', [], [1_000n, 4_000n, 2_000n, 3_000n], [4_000n, 2_000n]],
      ['keeps what it needs of the replaced transaction', [272n, 3_000n, 9_000n, 8_000n], [6_000n], [3_000n, 9_000n]],
    ])('%s', (_name, kept, others, expected) => {
      expect(amountsOf(selectFunds(shortage, utxosOf(...kept), utxosOf(...others)))).toEqual(expected);
    });

    it('needs change above dust, since it has no other output', () => {
      for (const utxos of [utxosOf(), utxosOf(5_601n)])
        expect(failure(() => selectFunds(shortage, [], utxos)).details.neededSat).toBe(5_602n);
    });
  });

  it.each([
    ['the UTXOs below the limit', 4_000n, 0n, [3_000n, 2_000n, 1_000n]],
    ['these too if the others hold the reserve', 4_000n, 4_000n, [3_000n, 2_000n, 1_000n]],
    ['not the largest of them if that is needed for it', 4_000n, 7_000n, [2_000n, 1_000n]],
    ['nothing if one is left', 4_000n, 7_001n, undefined],
    ['nothing if the reserve needs more than there is', undefined, 20_000n, undefined],
  ])('merges %s', (_name, belowSat, reserveSat, expected) => {
    const merge = () =>
      selectMerge(utxosOf(1_000n, 4_000n, 2_000n, 3_000n), fake({ feeratePerKw: 1_000, belowSat }), reserveSat);
    expect(expected ? amountsOf(merge()) : failure(merge).code).toEqual(expected ?? 'nothing_to_merge');
  });

  it('merges only into an output above dust', () => {
    const merge = (amountSat: bigint) => selectMerge(utxosOf(500n, amountSat), fake({ feeratePerKw: 1_000 }), 0n);
    expect([merge(504n).changeSat, failure(() => merge(503n)).code]).toEqual([294n, 'nothing_to_merge']);
  });

  it('splits a UTXO only into pieces above dust, and pays at least the fee of a replacement', () => {
    const { wallet } = walletWith([10_000n]);
    const split = (minSat: bigint) =>
      wallet.buildSplit({
        utxo: wallet.listUnspent()[0]!,
        pieces: 2,
        feeratePerKw: 1_000,
        minFeeSat: () => minSat,
      });
    expect([split(0n).feeSat, split(9_412n).transaction.outs.map(({ value }) => value)]).toEqual([562n, [294n, 294n]]);
    expect(failure(() => split(9_413n)).code).toBe('insufficient_funds');
  });
});

describe('the fee reserve', () => {
  it('counts the largest UTXOs that are worth their input, and from the fourth on without that input', () => {
    const utxos = utxosOf(272n, 1_000n, 5_000n, 4_000n, 3_000n, 2_000n);
    expect([3, 4, 9].map((count) => worthForFees(utxos, 1_000, count))).toEqual([12_000n, 13_728n, 14_456n]);
    expect([
      worthForFees(utxosOf(272n, 273n), 1_000, 9),
      maxFeeInputs(['anchors']),
      maxFeeInputs(['anchors', 'zero_fee']),
    ]).toEqual([273n, 140, 12]);
    expect([9n, 10n].map((availableSat) => feeReserveWarning({ neededSat: 10n, availableSat }) === undefined)).toEqual([
      false,
      true,
    ]);
  });

  it.each([
    ['two UTXOs of 50,000 sat', 10_000n, 900_000n, [9_999n], 0, [50_000n, 50_000n]],
    ['larger ones for a larger reserve', 80_000n, 900_000n, [], 0, [80_000n, 80_000n]],
    ['thirds of little change', 10_000n, 60_000n, [], 0, [20_000n, 20_000n]],
    ['none below 10,000 sat', 10_000n, 29_999n, [], 0, [10_000n]],
    ['none of less change than that', 10_000n, 9_999n, [], 0, []],
    ['one if the wallet keeps another', 10_000n, 900_000n, [10_000n], 0, [50_000n]],
    ['one all the same for a zero-conf channel', 10_000n, 900_000n, [10_000n, 10_000n], 1, [50_000n]],
    ['nothing without channels', 0n, 900_000n, [], 1, []],
  ])('gets from change %s', (_name, reserveSat, changeSat, left, minCount, expected) => {
    expect(reserveUtxos(reserveSat, changeSat, utxosOf(...left), minCount)).toEqual(expected);
  });
});

describe('unconfirmed change', () => {
  const change = utxosOf(2_000n, 1_000n);
  function spendable(isForZeroConf: boolean, numAncestors: number, bump = '', zeroConf: string[] = []) {
    const bumps = {
      unconfirmedAncestors: () => Array.from({ length: numAncestors }, (_, id) => `${id}`),
      replaceable: (txid: string) => ({ isBump: txid === bump }),
    };
    return new UnconfirmedChangeRule(fake({ ownChange: () => change }), fake(bumps), {
      zeroConfFundingTxids: () => zeroConf,
    })
      .spendableChange(isForZeroConf)
      .map(({ amountSat }) => amountSat);
  }

  it('funds a zero-conf channel only without a fee bump below it, and with room for a CPFP transaction', () => {
    expect(
      [spendable(true, 22), spendable(true, 23), spendable(true, 2, '1'), spendable(false, 23, '1')].map(
        ({ length }) => length,
      ),
    ).toEqual([2, 0, 0, 2]);
  });

  it('of a zero-conf funding transaction keeps its smallest output for a CPFP transaction', () => {
    expect([spendable(false, 0, '', ['txid']), spendable(false, 0, '', ['other'])]).toEqual([
      [2_000n],
      [2_000n, 1_000n],
    ]);
  });
});

describe('an address', () => {
  const valid = address.toBech32(bytes(1, 20), 0, 'bcrt');

  it.each([
    [valid.slice(0, -1), true],
    [address.toBech32(bytes(1), 2, 'bcrt'), false],
    [address.toBech32(bytes(1, 20), 0, 'bc'), false],
    [address.toBech32(bytes(1, 21), 0, 'bcrt'), false],
    ['nonsense', false],
  ])('%s is refused, and is called mistyped only if its checksum fails', (text, isMistyped) => {
    expect(failure(() => addressToScript(text, networks.regtest)).message.includes('mistyped')).toBe(isMistyped);
  });

  it('is given out again in a round, without the paid ones, once a restore could miss a new one', () => {
    let reused = 997;
    const store = {
      nextIndex: () => 1_000,
      paidIndexes: () => [],
      isPaid: ({ index }: { index: number }) => index === 1 || index === 999,
      reusedIndex: () => reused,
      setReusedIndex: (_chain: number, index: number) => (reused = index),
      ensureWatched() {},
    };
    const book = new AddressBook(fake(store), fake({ publicKey: () => bytes(2, 33) }), networks.regtest, 20);
    expect(Array.from({ length: 6 }, () => book.next(1))).toMatchObject(
      [997, 998, 999, 0, 2, 3].map((index) => ({ index, isReused: true })),
    );
  });

  it.each([
    [20_000, undefined],
    [20_001, 20_001],
  ])('beyond the first 20,000 needs a wider gap in a restore (%i given out)', (nextIndex, gap) => {
    const store = { nextIndex: () => nextIndex, paidIndexes: () => [] };
    expect(new AddressBook(fake(store), fake({}), networks.regtest, 20).widerGapNeeded()).toBe(gap);
  });
});

it.each([
  ['a payment is what it pays to others', [PAYEE, PAYEE, p2wpkhOf(1)], false, 2_000n],
  ['a payment to oneself is what it pays to the wallet', [p2wpkhOf(1)], false, 1_000n],
  ['a cooperative close is what it pays to the wallet', [PAYEE, PAYEE, p2wpkhOf(1)], true, 1_000n],
])('the amount of %s', (_name, scripts, isClose, amountSat) => {
  const transaction = transactionOf([outpoint(7)], scripts, 1_000n);
  const reports = new WalletReports(
    fake({
      store: { unconfirmedOwn: () => (isClose ? [] : [transaction]) },
      addresses: { pathOf: (script: Uint8Array) => (script[2] === 1 ? {} : undefined) },
      waitingClose: () => (isClose ? { transaction } : undefined),
    }),
  );
  expect(reports.amountOf(transaction.getId())).toBe(amountSat);
});

it("a light node refuses a feerate below its peers' floor, and names one that is enough", async () => {
  const check = (light: object | undefined, rate?: number) =>
    checkRelayed(fake({ light, floorFeeratePerKw: async () => 501 }), rate);
  await expect(Promise.all([check({}, 501), check({}), check(undefined, 500)])).resolves.toHaveLength(3);
  await expect(check({}, 500)).rejects.toThrow('expected at least 2.1 sat/vB');
});
