/** Spends made-up UTXOs, with a stand-in for the fee reserve. */
import { address, networks } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { addressToScript } from '../../../../src/bitcoin/wallet/address.ts';
import { Spender } from '../../../../src/bitcoin/wallet/spender.ts';
import { buildTransaction } from '../../../../src/bitcoin/wallet/transaction-builder.ts';
import { UtxoSet } from '../../../../src/bitcoin/wallet/utxo-set.ts';
import { fake, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';
import { foreignScript, scriptOf, signer } from '../../../harness/wallet/fixtures.ts';

const script = scriptOf(0, 0);
const utxo = (number: number, amountSat: bigint, rest: object = {}): Fake => ({
  txid: `${number}`.repeat(64),
  outputIndex: 0,
  chain: 0,
  index: 0,
  script,
  blockHeight: 1,
  amountSat,
  ...rest,
});
const sumOf = (utxos: Fake[]): bigint => utxos.reduce((sum, { amountSat }) => sum + amountSat, 0n);

/** The first UTXO is the one that the fee reserve keeps. */
function spenderOf(confirmed: Fake[], reserveSat = 0n, spendable = confirmed) {
  const without = (taken: Fake[]) => confirmed.filter((each) => !taken.includes(each));
  const spender = new Spender(
    fake({
      signer: signer.onchain,
      store: { tip: () => ({}) },
      reservations: { references: () => ['taken'], reserve() {} },
      utxos: { confirmed: () => confirmed, spendable: () => spendable, ownChange: () => [] },
      addresses: { next: (chain: 0 | 1) => ({ script: scriptOf(chain, 0), index: 0 }), scriptAt: () => script },
      children: { spendableChange: () => [] },
      reserve: {
        neededSat: () => reserveSat,
        worthSat: sumOf,
        keptUtxos: () => confirmed.slice(0, 1),
        singlesSat: () => [],
        leftSat: ({ utxos, changeSat }: Fake) => sumOf(without(utxos)) + changeSat,
        explained: (error: Error) => error,
      },
    }),
  );
  const request = { feeratePerKw: 1_000, reference: 'new' };
  return {
    fund: (amounts: bigint[], rest: object = {}) =>
      spender.fund({
        ...request,
        outputs: amounts.map((amountSat) => ({ script: foreignScript, amountSat })),
        ...rest,
      }),
    sendAll: (rest: object = {}) => spender.sendAll(foreignScript, { ...request, ...rest }),
    merge: (rest: object) => spender.merge(fake({ ...request, ...rest })),
  };
}

describe('a payment of the wallet', () => {
  it('leaves the UTXOs that only a sweep may spend', () => {
    const [kept, free] = [utxo(1, 90_000n), utxo(2, 9_000n)];
    const set = new UtxoSet(fake({}), { sweepsOnly: () => [kept] });
    set.confirmed = () => [kept, free];
    const { fund, sendAll } = spenderOf(set.confirmed(), 0n, set.spendable());
    expect([thrownBy(() => fund([20_000n]))?.code, sendAll().transaction.ins.length]).toEqual([
      'insufficient_funds',
      1,
    ]);
  });

  it('may be as small as the dust limit, and gives equal outputs their own indexes', () => {
    const { fund } = spenderOf([utxo(1, 9_000n)]);
    const { outputIndexes, changeIndex, transaction } = fund([294n, 294n]);
    expect([outputIndexes, changeIndex, transaction.locktime]).toEqual([[0, 1], 2, 0]);
    expect(transaction.outs[2]?.script).toEqual(scriptOf(1, 0));
    expect(thrownBy(() => fund([293n]))?.code).toBe('dust_output');
  });

  it.each([
    [{ reference: 'taken' }, 'reservation_exists'],
    [{ feeratePerKw: 0 }, 'invalid_feerate'],
  ])('of any kind is refused with %o', (rest, code) => {
    const { fund, sendAll, merge } = spenderOf([utxo(1, 9_000n), utxo(2, 9_000n)]);
    expect(
      [() => fund([500n], rest), () => sendAll(rest), () => merge(rest)].map((work) => thrownBy(work)?.code),
    ).toEqual([code, code, code]);
  });

  it('of everything keeps a fee reserve below dust as the smallest change', () => {
    expect([0n, 1n].map((reserveSat) => spenderOf([utxo(1, 9_000n)], reserveSat).sendAll().changeSat)).toEqual([
      0n,
      294n,
    ]);
  });

  it('of everything names the fee reserve only if that is what stands in the way', () => {
    const codes = [9_000n, 500n].map((amountSat) => thrownBy(spenderOf([utxo(1, amountSat)], 9_000n).sendAll)?.code);
    expect(codes).toEqual(['fee_reserve', 'insufficient_funds']);
  });

  it("spends the fee reserve's UTXO only if the others would not do", () => {
    const spent = (amountSat: bigint) =>
      spenderOf([utxo(1, 50_000n), utxo(2, 9_000n), utxo(3, 9_000n)], 20_000n)
        .fund([amountSat])
        .transaction.ins.map(({ hash }) => hash[0]);
    expect([spent(12_000n), spent(30_000n)]).toEqual([[0x22, 0x33], [0x11]]);
  });

  it('orders its outputs by amount, and then by script (BIP 69)', () => {
    const outputs = [
      [2, 1],
      [1, 3],
      [1, 2],
      [3, 0],
    ].map(([sat, byte]) => ({ amountSat: BigInt(sat!), script: Uint8Array.of(byte!) }));
    const { outs } = buildTransaction([utxo(1, 9n)], outputs, 0, signer.onchain);
    expect(outs.map(({ script }) => script[0])).toEqual([2, 3, 1, 0]);
  });

  it('orders its inputs by BIP 69, and takes no wrong signature from the signer', () => {
    const utxos = [utxo(2, 1n), utxo(1, 1n, { outputIndex: 1 }), utxo(1, 1n), utxo(3, 1n)];
    const { ins } = buildTransaction(utxos, [], 0, signer.onchain);
    expect(ins.map(({ hash, index }) => [hash[0], index])).toEqual([
      [0x11, 0],
      [0x11, 1],
      [0x22, 0],
      [0x33, 0],
    ]);
    const wrongHash = fake({ signInput: (_: Fake, path: Fake) => signer.onchain.signInput(filled(1), path) });
    expect(() => buildTransaction([utxo(1, 1n)], [], 0, wrongHash)).toThrow('not valid');
    expect(() => buildTransaction([utxo(1, 1n, { index: 1 })], [], 0, signer.onchain)).toThrow('not valid');
  });
});

describe('the split of the fee reserve into three UTXOs, which costs 248 sat,', () => {
  const paid = (reserveSat: bigint) => spenderOf([utxo(1, 100_000n)], reserveSat).fund([9_000n]);
  const shapeOf = ({ transaction: { outs }, feeSat }: Fake) => ({
    outputs: outs.length,
    totalSat: outs.reduce((sum: bigint, { value }: Fake) => sum + value, feeSat),
  });

  it('is paid only from change that the reserve does not need', () => {
    const { changeSat, feeSat } = paid(0n);
    const payments = [248n, 247n, 0n].map((spareSat) => paid(changeSat - spareSat));
    expect(payments.map(shapeOf)).toEqual([4, 2, 2].map((outputs) => ({ outputs, totalSat: 100_000n })));
    expect(payments.map((each) => each.feeSat - feeSat)).toEqual([248n, 0n, 0n]);
    expect(thrownBy(() => paid(changeSat + 1n))).toMatchObject({
      code: 'fee_reserve',
      details: { sendableSat: 8_999n },
    });
  });

  it('is left out where it would push a payment of everything below the dust limit', () => {
    const sent = (amountSat: bigint) => spenderOf([utxo(1, amountSat)], 30_000n).sendAll();
    const minSat = 30_000n + sent(100_000n).feeSat + 294n;
    expect([minSat, minSat - 1n].map((amountSat) => shapeOf(sent(amountSat)))).toEqual([
      { outputs: 4, totalSat: minSat },
      { outputs: 2, totalSat: minSat - 1n },
    ]);
  });
});

it('change is spendable only if it is ours alone, uncontested, and fewer than 25 transactions deep', () => {
  const ancestries = [{ count: 24 }, { count: 25 }, { count: 1, isOwn: false }, { count: 1 }];
  const all = ancestries.map((_, number) => utxo(number, 1n, { blockHeight: undefined }));
  const store = fake({
    utxos: () => all,
    unconfirmedSpenders: () => [all[3].txid],
    unconfirmedAncestry: (txid: string) => ({ isOwn: true, ...ancestries[Number(txid[0])] }),
  });
  expect(new UtxoSet(store, { contestedUtxos: () => [utxo(9, 1n)] }).ownChange()).toEqual([all[0]]);
});

it.each([
  ['version 0 with 21 bytes', address.toBech32(filled(1, 21), 0, 'bc'), false],
  ['version 1 with 20 bytes', address.toBech32(filled(1, 20), 1, 'bc'), false],
  ['version 2', address.toBech32(signer.node.nodeId.slice(1), 2, 'bc'), false],
  ['a wrong checksum', 'bc1qcr8te4kr609gcawutmrza0j4xv80jy8z306fyq', true],
  ["another network's prefix and a wrong checksum", 'tb1qq', false],
])('an address of %s is refused, and called mistyped only if it is', (_, text, isMistyped) => {
  const { code, message } = thrownBy(() => addressToScript(text, networks.bitcoin));
  expect([code, message.includes('mistyped')]).toEqual(['invalid_address', isMistyped]);
});
