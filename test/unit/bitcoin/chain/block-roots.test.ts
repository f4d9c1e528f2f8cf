import { Block, Transaction } from 'bitcoinjs-lib';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { fetchBlock } from '../../../../src/bitcoin/chain/answers.ts';
import { provenTransactions } from '../../../../src/bitcoin/chain/block-roots.ts';
import { ChainAnswerError } from '../../../../src/bitcoin/chain/errors.ts';
import { WITNESS_COMMITMENT_PREFIX } from '../../../../src/bitcoin/chain/witness-commitment.ts';

const SEED = 23;
const HEADER_BYTES = 80;

/** Returns a transaction that its number tells from others. */
function transactionOf(number: number, witness: readonly Uint8Array[]): Transaction {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(1), number);
  transaction.addOutput(Uint8Array.of(0x51), 1_000n);
  transaction.setWitness(0, [...witness]);
  transaction.locktime = number;
  return transaction;
}

/** Returns a block with a transaction for each witness. The library computes its roots. */
function blockOf(witnesses: readonly (readonly Uint8Array[])[], hasCommitment = true): Block {
  const coinbase = new Transaction();
  coinbase.addInput(new Uint8Array(32), 0xffffffff);
  coinbase.addOutput(Uint8Array.of(0x51), 50n);
  const transactions = [coinbase, ...witnesses.map((witness, number) => transactionOf(number, witness))];
  if (hasCommitment) {
    coinbase.setWitness(0, [new Uint8Array(32)]);
    coinbase.addOutput(Buffer.concat([WITNESS_COMMITMENT_PREFIX, Block.calculateMerkleRoot(transactions, true)]), 0n);
  }
  const merkleRoot = Block.calculateMerkleRoot(transactions);
  return Object.assign(new Block(), { prevHash: new Uint8Array(32), merkleRoot, transactions });
}

const passes = (raw: Uint8Array): boolean => provenTransactions(raw) !== undefined;

const witnesses = fc.array(fc.array(fc.uint8Array({ minLength: 1, maxLength: 300 }), { maxLength: 3 }), {
  maxLength: 20,
});
const item = [Uint8Array.of(7)];

describe('the roots of a block', () => {
  it('are right if the library made them', async () => {
    await fc.assert(
      fc.property(witnesses, (each) => passes(blockOf(each).toBuffer())),
      { seed: SEED },
    );
    expect(passes(blockOf(Array.from({ length: 300 }, () => item)).toBuffer())).toBe(true);
  });

  it('need a commitment to witnesses only if there are any', () => {
    expect(passes(blockOf([[], []], false).toBuffer())).toBe(true);
    expect(passes(blockOf([[], item], false).toBuffer())).toBe(false);
  });

  it('are wrong once any bit after the header differs', () => {
    const raw = blockOf([item, [], item, item]).toBuffer();
    for (let bit = HEADER_BYTES * 8; bit < raw.length * 8; bit++) {
      const changed = raw.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
      expect(passes(changed), `bit ${bit}`).toBe(false);
    }
  });

  it.each([0, 1])(
    'are judged before transaction %d is parsed, whose empty witness items would fill the memory',
    (index) => {
      const block = blockOf([item]);
      block.transactions![index]!.setWitness(
        0,
        Array.from({ length: 1_000 }, () => new Uint8Array()),
      );
      const parse = vi.spyOn(Transaction, 'fromBuffer');
      onTestFinished(() => parse.mockRestore());
      expect(passes(block.toBuffer())).toBe(false);
      expect(parse).toHaveBeenCalledTimes(index);
    },
  );

  it('are wrong without a coinbase, as when the two hashes below the root read as a transaction', () => {
    const transactions = [transactionOf(0, [])];
    const block = Object.assign(blockOf([]), { transactions, merkleRoot: Block.calculateMerkleRoot(transactions) });
    expect(passes(block.toBuffer())).toBe(false);
  });

  it('are wrong if the last transaction is repeated, although the header stays the same', () => {
    const block = blockOf([item, item]);
    const { transactions = [], merkleRoot } = block;
    transactions.push(transactionOf(1, item));
    expect(Block.calculateMerkleRoot(transactions)).toEqual(merkleRoot);
    expect(passes(block.toBuffer())).toBe(false);
  });

  it('are right if an output that is too short for a commitment follows the true one', () => {
    const block = blockOf([item]);
    const { transactions = [] } = block;
    transactions[0]?.addOutput(WITNESS_COMMITMENT_PREFIX, 0n);
    block.merkleRoot = Block.calculateMerkleRoot(transactions);
    expect(passes(block.toBuffer())).toBe(true);
  });

  it('are wrong if a padded length in the witness of the coinbase shifts its lock time', () => {
    const zeros = '00'.repeat(32);
    const hex = hexOf(blockOf([item]).toBuffer());
    const raw = bytesOf(hex.replace(`0120${zeros}00000000`, `01fd2000${zeros}0000`));
    expect(Block.fromBuffer(raw).transactions?.[0]?.locktime).not.toBe(0);
    expect(passes(raw)).toBe(false);
  });

  it('are wrong for a header alone, and with bytes after the last transaction', () => {
    const raw = blockOf([item]).toBuffer();
    expect(passes(raw.subarray(0, HEADER_BYTES))).toBe(false);
    expect(passes(Buffer.concat([raw, bytesOf('00')]))).toBe(false);
  });

  it('decide whether the node takes a block from its backend', async () => {
    const block = blockOf([item]);
    const fetch = () => fetchBlock({ call: async () => hexOf(block.toBuffer()) }, block.getId(), 1);
    expect((await fetch()).transactions).toHaveLength(2);
    block.transactions?.[1]?.setWitness(0, [Uint8Array.of(8)]);
    await expect(fetch()).rejects.toBeInstanceOf(ChainAnswerError);
  });
});
