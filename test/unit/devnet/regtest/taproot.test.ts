import { Transaction, opcodes } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { nodeCrypto } from '../../../../protocols/platform.ts';
import { ScriptChecker } from '../../../../src/devnet/regtest/consensus/script-checker.ts';
import { describeTransaction, sigopsCost } from '../../../../src/devnet/regtest/consensus/transaction.ts';
import { TestChain, spend } from '../../../harness/chain/fixtures.ts';
import { TAPROOT_OUTPUTS, taprootSpends } from '../../../harness/chain/taproot-spends.ts';

const chain = TestChain.funded();
const funding = spend([chain.fund()], { outputs: TAPROOT_OUTPUTS });
chain.call('generateblock', chain.miner.address, [funding.toHex()]);
const spends = taprootSpends(funding);
const named = (name: string): Transaction => spends.find((each) => each.name === name)!.transaction.clone();
const { script } = TAPROOT_OUTPUTS[0]!;

describe('a Taproot spend', () => {
  // All cases share one chain, and many share a txid. So a verdict that is remembered for the wrong witness shows here.
  it.each(spends)('is judged by BIP 341: $name', ({ transaction, mempool, block }) => {
    expect(chain.verdict(transaction)).toContain(mempool);
    expect(chain.blockVerdict(transaction)).toContain(block);
  });

  it.each([
    ['a script and a control block', [Uint8Array.of(opcodes.OP_1), new Uint8Array(33).fill(0xc0)]],
    ['an empty last element', [new Uint8Array(64), new Uint8Array(0)]],
  ])('is refused if it has %s', (_, witness) => {
    const transaction = named('no witness');
    transaction.setWitness(0, witness);
    expect(chain.verdict(transaction)).toContain('cannot verify Taproot script-path spends');
    expect(chain.blockVerdict(transaction)).toContain('cannot verify Taproot script-path spends');
    transaction.setWitness(0, [...witness, Uint8Array.of(0x50)]);
    expect(chain.blockVerdict(transaction)).toContain('cannot verify Taproot script-path spends');
  });

  it('counts no signature operations, whatever its witness looks like', () => {
    const transaction = named('no witness');
    transaction.setWitness(0, [new Uint8Array(64).fill(opcodes.OP_CHECKSIG)]);
    expect(sigopsCost(describeTransaction(transaction), [script])).toBe(0);
  });

  it('is hashed in linear time', () => {
    function bytesHashed(inputs: number): number {
      const transaction = new Transaction();
      for (let index = 0; index < inputs; index++) {
        transaction.setWitness(transaction.addInput(funding.getHash(), index), [new Uint8Array(64)]);
        transaction.addOutput(script, 1_000n);
      }
      const coins = transaction.ins.map(() => ({ script, amountSat: 2_000n, height: 1, isCoinbase: false }));
      const described = describeTransaction(transaction);
      using verify = vi.spyOn(secp256k1, 'verifySchnorr').mockReturnValue(true);
      using hash = vi.spyOn(nodeCrypto!, 'hash');
      new ScriptChecker().checkConsensus(described, coins);
      expect(verify).toHaveBeenCalledTimes(inputs);
      return hash.mock.calls.reduce((sum, [, data]) => sum + (data as Uint8Array).length, 0);
    }
    const few = bytesHashed(100);
    expect(few).toBeGreaterThan(0);
    expect(bytesHashed(400)).toBeLessThanOrEqual(4 * few);
  });
});
