import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { confirmedUtxos } from '../../../../src/bitcoin/sweep/sweep-wallet.ts';
import { outpointText, type Outpoint } from '../../../../src/bitcoin/wallet/records.ts';
import {
  failure,
  foreignScript,
  foreignTransaction,
  newWallet,
  scriptOf,
  TestChain,
} from '../../../harness/wallet/fixtures.ts';

const inputsOf = ({ ins }: Transaction): string[] =>
  ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`).sort();
const texts = (...utxos: Outpoint[]): string[] => utxos.map(outpointText).sort();

function setUp(amountsSat: readonly bigint[], reserveSat = 0n) {
  const [database, chain] = [openDatabase({ path: ':memory:' }), new TestChain()];
  const open = () => newWallet(database, 10, () => reserveSat);
  const wallet = open();
  const mine = (...transactions: Transaction[]): void => wallet.handleChainEvent(chain.mine(transactions));
  const deposit = foreignTransaction(amountsSat.map((amountSat, index) => ({ script: scriptOf(0, index), amountSat })));
  mine();
  mine(deposit);
  const utxos = amountsSat.map((_, outputIndex) => ({ txid: deposit.getId(), outputIndex })) as [
    Outpoint,
    Outpoint,
    Outpoint,
  ];
  let references = 0;
  const build = (amountSat: bigint | 'all', chosen?: Outpoint[]) => {
    const terms = {
      feeratePerKw: 1_000,
      reference: `${references++}`,
      choice: chosen && { utxos: chosen, isByOwner: true },
    };
    return amountSat === 'all'
      ? wallet.fundAll(foreignScript, terms)
      : wallet.fundTransaction({ outputs: [{ script: foreignScript, amountSat }], ...terms });
  };
  return { wallet, open, chain, mine, deposit, utxos, build };
}

describe('chosen UTXOs', () => {
  it('are all spent, and no others', () => {
    const { utxos, build } = setUp([50_000n, 60_000n, 900_000n]);
    expect(failure(() => build(110_000n, [utxos[0], utxos[1]])).message).toContain('the chosen UTXOs have 110');
    expect(inputsOf(build(1_000n, [utxos[0], utxos[1]]).transaction)).toEqual(texts(utxos[0], utxos[1]));
  });

  it('are refused by name', () => {
    const { wallet, chain, mine, deposit, utxos, build } = setUp([50_000n, 60_000n, 900_000n]);
    const problem = (...chosen: Outpoint[]) => {
      const { code, message, details } = failure(() => build(1_000n, chosen));
      expect([code, message]).toEqual(['utxo_unavailable', expect.stringContaining(outpointText(chosen.at(-1)!))]);
      return details.problem;
    };
    expect(problem({ ...utxos[0], outputIndex: 9 })).toBe('unknown');
    expect(problem(utxos[0], utxos[0])).toBe('duplicate');
    const { transaction } = build('all', [utxos[0]]);
    expect(problem(utxos[0])).toBe('reserved');
    wallet.recordTransaction(transaction);
    expect(problem(utxos[0])).toBe('spent');
    wallet.freeze([utxos[1]]);
    expect(problem(utxos[1])).toBe('frozen');
    wallet.handleChainEvent(chain.mine([], scriptOf(0, 4)));
    expect(problem({ txid: chain.blocks.at(-1)!.transactions[0]!.getId(), outputIndex: 0 })).toBe('immature');
    for (const _ of [0, 1]) wallet.handleChainEvent(chain.undo());
    expect(problem(utxos[2])).toBe('unconfirmed');
    mine(Object.assign(foreignTransaction([{ script: foreignScript, amountSat: 500n }]), { ins: deposit.ins }));
    expect(problem(utxos[2])).toBe('replaced');
  });

  it.each([
    [40_000n, 0n],
    [4_000n, 26_000n],
    [29_900n, 1_000n],
  ])('leave the fee reserve beside another UTXO of %s sat, with %s sat of change', (otherSat, changeSat) => {
    const { wallet, mine, utxos, build } = setUp([100_000n, otherSat], 30_000n);
    if (changeSat > 1_000n) expect(failure(() => build(90_000n, [utxos[0]])).code).toBe('fee_reserve');
    const { transaction, feeSat, outputIndexes } = build('all', [utxos[0]]);
    expect(inputsOf(transaction)).toEqual(texts(utxos[0]));
    expect(transaction.outs[outputIndexes[0]!]!.value).toBe(100_000n - feeSat - changeSat);
    mine(transaction);
    expect(wallet.feeReserve().availableSat).toBeGreaterThanOrEqual(30_000n);
  });

  it('cannot be spent if they are the fee reserve', () => {
    const { utxos, build } = setUp([20_000n, 10_000n], 30_000n);
    expect(failure(() => build('all', [utxos[0]])).code).toBe('fee_reserve');
  });

  it.each(['replacement', 'child'])('are joined by others in a %s only on request or in need', (kind) => {
    const { wallet, utxos, build } = setUp([50_000n, 900_000n]);
    const built = build(45_000n, [utxos[0]]);
    if (kind === 'child') wallet.recordTransaction(built.transaction);
    else wallet.recordWithdrawal(built, false);
    const { txid, transaction } = wallet.bumpTransaction(built.txid, 2_000);
    expect(transaction.ins).toHaveLength(1);
    expect(failure(() => wallet.bumpTransaction(txid, 20_000)).code).toBe('needs_other_utxos');
    const urgent = wallet.dryRun(() => wallet.bumpTransaction(txid, 20_000, { budgetSat: 99_000n }));
    for (const bump of [urgent, wallet.bumpTransaction(txid, 20_000, undefined, true)])
      expect([bump.addsToChosen, inputsOf(bump.transaction)]).toEqual([true, expect.arrayContaining(texts(utxos[1]))]);
  });
});

describe('a frozen UTXO', () => {
  it('is never spent, also after a restart, until it is unfrozen', () => {
    const { wallet, open, utxos, build } = setUp([20_000n, 30_000n, 900_000n]);
    wallet.freeze([utxos[2]]);
    expect(
      open()
        .listUnspent()
        .map(({ frozen }) => frozen),
    ).toEqual([undefined, undefined, true]);
    expect([wallet.balance().confirmedSat, wallet.frozenSat(), wallet.availableForFeesSat()]).toEqual([
      50_000n,
      900_000n,
      50_000n,
    ]);
    expect(confirmedUtxos(wallet)).toHaveLength(2);
    const free = texts(utxos[0], utxos[1]);
    expect(inputsOf(wallet.dryRun(() => build('all')).transaction)).toEqual(free);
    expect(inputsOf(wallet.dryRun(() => wallet.buildMerge({ feeratePerKw: 253, reference: 'm' })).transaction)).toEqual(
      free,
    );
    expect(failure(() => build(60_000n)).code).toBe('insufficient_funds');
    const sweep = { inputs: [], outputs: [], lockTime: 0, feeratePerKw: 253, extraFeeSat: 60_000n, keep: [utxos[2]] };
    expect(failure(() => wallet.addFunds(sweep)).code).toBe('insufficient_funds');
    const built = build(45_000n);
    wallet.recordWithdrawal(built, false);
    expect(failure(() => wallet.bumpTransaction(built.txid, 20_000)).code).toBe('insufficient_funds');
    wallet.unfreeze([utxos[2]]);
    expect(wallet.bumpTransaction(built.txid, 20_000).transaction.ins).toHaveLength(3);
  });

  it('cannot be one that the fee reserve needs, and a refusal freezes none', () => {
    const { wallet, utxos } = setUp([20_000n, 30_000n, 900_000n], 30_000n);
    expect(failure(() => wallet.freeze([utxos[2], utxos[1]])).code).toBe('fee_reserve');
    expect(failure(() => wallet.freeze([utxos[2], utxos[2]])).details.problem).toBe('duplicate');
    expect(wallet.frozenSat()).toBe(0n);
    wallet.freeze([utxos[2], utxos[0]]);
    expect(wallet.feeReserve()).toEqual({ neededSat: 30_000n, availableSat: 30_000n });
  });

  it('stays frozen through a reorg, in which no fee bump takes it', () => {
    const { wallet, chain, mine, build } = setUp([500_000n]);
    const built = build(45_000n);
    const change = { txid: built.txid, outputIndex: built.changeIndex! };
    wallet.recordWithdrawal(built, false);
    expect(failure(() => wallet.freeze([change])).details.problem).toBe('unconfirmed');
    mine(built.transaction);
    wallet.freeze([change]);
    wallet.handleChainEvent(chain.undo());
    expect(failure(() => build(1_000n)).code).toBe('insufficient_funds');
    expect(failure(() => wallet.bumpTransaction(built.txid, 5_000)).message).toContain('is frozen');
    mine(built.transaction);
    expect(wallet.listUnspent()).toMatchObject([{ ...change, frozen: true }]);
  });
});
