import { describe, expect, it } from 'vitest';
import { isP2tr, p2tr } from '../../../../protocols/crypto/taproot.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { feeFor } from '../../../../src/bitcoin/wallet/coin-selection.ts';
import { walletMigrations } from '../../../../src/bitcoin/wallet/schema.ts';
import { buildTransaction, REPLACEABLE } from '../../../../src/bitcoin/wallet/transaction-builder.ts';
import type { AddressType, FundedTransaction } from '../../../../src/bitcoin/wallet/wallet.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { WalletChain } from '../../../harness/wallet/chain.ts';
import { foreignTransaction, newWallet, signer, TestChain } from '../../../harness/wallet/fixtures.ts';

const payee = new Key(50);
const FEERATE = 2_500;
const taprootScript = (chain: 0 | 1, index: number) =>
  p2tr(signer.onchain.publicKey({ chain, index, isTaproot: true }));

function rigWith(addressType: AddressType, ...amountsSat: bigint[]): WalletChain {
  const rig = new WalletChain({ addressType });
  rig.depositTo('p2tr', ...amountsSat);
  return rig;
}

const send = ({ wallet }: WalletChain, amountSat: bigint | 'all') =>
  wallet.buildSend({ address: payee.address, amountSat, feeratePerKw: FEERATE, reference: 'send' });

/** A Schnorr signature has a fixed size, so the fee is known to the satoshi. */
const expectExactFee = ({ transaction, feeSat }: Pick<FundedTransaction, 'transaction' | 'feeSat'>, perKw = FEERATE) =>
  expect(feeSat).toBe(feeFor(transaction.weight(), perKw));

describe.each(['p2wpkh', 'p2tr'] as const)('Taproot UTXOs of a wallet whose default is %s', (type) => {
  it('pay the exact fee of a withdrawal and of its RBF attempt, with change of the default type', () => {
    const rig = rigWith(type, 60_000n, 60_000n, 50_000n);
    const sent = send(rig, 117_000n);
    expectExactFee(sent);
    expect(isP2tr(sent.transaction.outs[sent.changeIndex!]!.script)).toBe(type === 'p2tr');
    rig.wallet.recordWithdrawal(sent, false);
    rig.chain.send(sent.transaction);
    const bump = rig.wallet.bumpTransaction(sent.txid, 10_000);
    expect([bump.kind, bump.transaction.ins.length]).toEqual(['replacement', 3]);
    expectExactFee(bump, 10_000);
    rig.chain.send(bump.transaction);
  });

  it('are sent whole, and bumped from the payment', () => {
    const rig = rigWith(type, 60_000n, 600n);
    const sent = send(rig, 'all');
    // The small UTXO would not be worth the fee of a P2WPKH input.
    expect(sent.transaction.ins).toHaveLength(2);
    expectExactFee(sent);
    rig.wallet.recordWithdrawal(sent, true);
    expectExactFee(rig.wallet.bumpTransaction(sent.txid, 5_000), 5_000);
  });

  it('leave no change below the dust limit of its type', () => {
    const rig = rigWith(type, 60_000n);
    const changeOf = (amountSat: bigint): bigint => rig.wallet.dryRun(() => send(rig, amountSat)).changeSat;
    const dustSat = type === 'p2tr' ? 330n : 294n;
    const edgeSat = 10_000n + changeOf(10_000n) - dustSat;
    expect([changeOf(edgeSat), changeOf(edgeSat + 1n)]).toEqual([dustSat, 0n]);
    rig.send(send(rig, edgeSat).transaction);
  });

  it('fund a transaction that CPFP bumps to the feerate', () => {
    const rig = rigWith(type, 60_000n);
    const parent = send(rig, 20_000n);
    rig.send(parent.transaction);
    const { kind, transaction, feeSat } = rig.wallet.bumpTransaction(parent.txid, 10_000);
    const spareSat = parent.feeSat + feeSat - feeFor(parent.transaction.weight() + transaction.weight(), 10_000);
    // An ECDSA signature may be a byte shorter than was paid for.
    expect([kind, spareSat]).toEqual(['child', type === 'p2tr' ? 0n : expect.toBeOneOf([0n, 10n])]);
    rig.chain.send(transaction);
  });

  it('are consolidated with P2WPKH ones, and a restore finds all', () => {
    const rig = rigWith(type, 60_000n, 50_000n);
    rig.depositTo('p2wpkh', 40_000n);
    rig.send(rig.wallet.buildMerge({ feeratePerKw: FEERATE, reference: 'merge' }).transaction);
    rig.depositTo('p2wpkh', 1_000n);
    rig.depositTo('p2tr', 2_000n);
    rig.restart();
    expect(rig.wallet.listUnspent()).toHaveLength(3);
    expect(rig.restored().listUnspent()).toEqual(rig.wallet.listUnspent());
  });
});

it('pays for a P2WPKH input in an interactive transaction, as the peer may expect', () => {
  const { wallet } = rigWith('p2wpkh', 60_000n);
  const request = { outputs: [{ script: payee.script, amountSat: 9_000n }], feeratePerKw: 1_000, reference: 'splice' };
  const { transaction, feeSat } = wallet.fundTransaction({ ...request, isInteractive: true });
  expect(feeSat).toBe(BigInt(transaction.weight() + 272 - 230));
});

it('takes the change address of a released transaction again', () => {
  const rig = rigWith('p2tr', 60_000n);
  const { txid } = send(rig, 9_000n);
  rig.wallet.release('send');
  expect(send(rig, 9_000n).txid).toBe(txid);
});

it('signs nothing without the output that a foreign input spends', () => {
  const { wallet } = rigWith('p2tr', 60_000n);
  const foreign = { txid: '11'.repeat(32), outputIndex: 0, sequence: REPLACEABLE, amountSat: 330n, weight: 280 };
  const terms = { outputs: [], lockTime: 0, feeratePerKw: FEERATE, extraFeeSat: 0n, keep: [] };
  const { transaction } = wallet.addFunds({ inputs: [foreign], ...terms });
  expect(() => wallet.signInputs(transaction)).toThrow('expected 2 spent outputs, got 1');
});

it('uses no signature that does not fit the UTXO', () => {
  const path = { chain: 0, index: 0, isTaproot: true } as const;
  const utxo = { ...path, txid: '11'.repeat(32), outputIndex: 0, amountSat: 1_000n, script: taprootScript(0, 0) };
  const wrongHash = { ...signer.onchain, signInput: () => signer.onchain.signInput(new Uint8Array(32), path) };
  expect(() => buildTransaction([utxo], [], 0, wrongHash)).toThrow('not valid');
  for (const keys of [signer.onchain, { ...signer.onchain, isRemote: true } as const])
    expect(() => buildTransaction([{ ...utxo, index: 1 }], [], 0, keys)).toThrow('not valid');
});

describe('the watched addresses', () => {
  it('of a wallet from before Taproot cover both types, but no Taproot gap of its earlier restore', () => {
    const database = openDatabase({ path: ':memory:' });
    const before = walletMigrations.findIndex(({ name }) => name === 'Taproot addresses');
    database.migrate('wallet', walletMigrations.slice(0, before));
    database.run('UPDATE wallet_state SET restore_gap = 10');
    const wallet = newWallet(database);
    expect(wallet.watchedScripts()?.filter(isP2tr)).toHaveLength(6);
    expect(wallet.watchedScripts()).toHaveLength(19);
  });

  it('of a restore reach as far for Taproot, and move on with each payment', () => {
    const wallet = newWallet();
    wallet.watchForRestore(40);
    const scripts = [taprootScript(0, 79), taprootScript(0, 39), taprootScript(1, 3)];
    wallet.handleChainEvent(
      new TestChain().mine([foreignTransaction(scripts.map((script) => ({ script, amountSat: 1_000n })))]),
    );
    expect(wallet.balance().confirmedSat).toBe(3_000n);
    expect([wallet.newAddress('p2tr').index, wallet.newAddress().index]).toEqual([80, 0]);
  });
});
