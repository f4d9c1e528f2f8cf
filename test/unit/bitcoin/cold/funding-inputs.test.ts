import { opcodes, Psbt, Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import {
  minSignedWeight,
  readUnsigned,
  signedTransaction,
  transactionIn,
  withFundingOutputs,
} from '../../../../src/bitcoin/cold/funding-psbt.ts';
import { filled, type Fake } from '../../../harness/fakes.ts';

const program = (version: number, length: number, push = length) => Uint8Array.of(version, push, ...filled(1, length));
const [P2WPKH, P2WSH, P2TR] = [program(0, 20), program(0, 32), program(0x51, 32)];
const KEY = Uint8Array.of(2, ...filled(1));
const CSV = Uint8Array.of(opcodes.OP_1, opcodes.OP_CHECKSEQUENCEVERIFY);
const CHECKSIG = Uint8Array.of(33, ...KEY, opcodes.OP_CHECKSIG);
const leaf = (script: Uint8Array) => ({
  tapLeafScript: [{ script, leafVersion: 0xc0, controlBlock: filled(0xc0, 33) }],
});

/** Spends a UTXO of 1,000 sat with this script. */
function draftOf(
  script: Uint8Array,
  input: object = {},
  { sequence = 0, paidSat = 900n, hash = filled(3) } = {},
): Uint8Array {
  const psbt = new Psbt().addInput({ hash, index: 0, sequence }).addOutput({ script: P2WPKH, value: paidSat });
  Object.assign(psbt.data.inputs[0]!, { witnessUtxo: { script, value: 1_000n }, ...input });
  return psbt.toBuffer();
}

describe("an outside wallet's PSBT", () => {
  const parent = new Transaction();
  parent.addInput(filled(4), 0);
  parent.addOutput(P2WPKH, 2_000n);

  it.each([
    ['no input', new Psbt().addOutput({ script: P2WPKH, value: 1n }).toBuffer(), /no inputs|damaged/],
    ['a taproot signature', draftOf(P2TR, { tapKeySig: filled(1, 64) }), /is signed/],
    ['a final witness', draftOf(P2WPKH, { finalScriptWitness: Uint8Array.of(1, 1, 1) }), /is signed/],
    ['a final scriptSig', draftOf(P2WPKH, { finalScriptSig: Uint8Array.of(0) }), /is signed/],
    [
      'the wrong previous transaction',
      draftOf(P2WPKH, { nonWitnessUtxo: parent.toBuffer() }),
      /wrong previous transaction/,
    ],
    ['no UTXO', new Psbt().addInput({ hash: filled(3), index: 0 }).toBuffer(), /does not say what/],
    ['more out than in', draftOf(P2WPKH, {}, { paidSat: 1_001n }), /pays 1 sat more/],
    ['version 1 with 20 bytes', draftOf(program(0x51, 20)), /not native segwit/],
    ['version 0 with 21 bytes', draftOf(program(0, 21)), /not native segwit/],
    ['version 2', draftOf(program(0x52, 32)), /not native segwit/],
    ['a push of the wrong length', draftOf(program(0, 20, 19)), /not native segwit/],
  ])('is refused with %s', (_, bytes, cause) => {
    expect(() => readUnsigned(bytes)).toThrow(cause);
  });

  it('may pay no fee, and has its amounts from the previous transaction if it shows that', () => {
    expect(readUnsigned(draftOf(P2WPKH, {}, { paidSat: 1_000n })).feeSat).toBe(0n);
    expect(
      readUnsigned(draftOf(P2WPKH, { nonWitnessUtxo: parent.toBuffer() }, { hash: parent.getHash() })).feeSat,
    ).toBe(1_100n);
  });

  it.each([
    ['P2WPKH', P2WPKH, {}, [filled(1, 71), KEY]],
    ['P2TR', P2TR, {}, [filled(1, 64)]],
    ['P2WSH', P2WSH, { witnessScript: CHECKSIG }, [filled(1, 71), CHECKSIG]],
  ])('weighs with an input of %s what the signed funding transaction does', (_, script, input, witness) => {
    const draft = readUnsigned(draftOf(script, input));
    const { transaction } = withFundingOutputs(draft, new Map([[0, P2WSH]]));
    transaction.setWitness(0, witness);
    expect(minSignedWeight(draft, [0])).toBe(transaction.weight());
  });

  it.each([
    ['P2WPKH', 5, false, P2WPKH, {}],
    ['P2TR', 5, false, P2TR, {}],
    ['a hidden P2WSH script', 5, true, P2WSH, {}],
    ['a script without CSV', 5, false, P2WSH, { witnessScript: CHECKSIG }],
    ['a script with CSV', 0x7fff_ffff, true, P2WSH, { witnessScript: CSV }],
    ['a script with CSV', 0x8000_0000, false, P2WSH, { witnessScript: CSV }],
    ['an unreadable script', 5, true, P2WSH, { witnessScript: Uint8Array.of(9) }],
    ['a tapscript with CSV', 5, true, P2TR, leaf(CSV)],
    ['a tapscript without CSV', 5, false, P2TR, leaf(CHECKSIG)],
  ])('with %s keeps the sequence %i as a relative lock: %s', (_, sequence, isKept, script, input) => {
    const { transaction } = withFundingOutputs(readUnsigned(draftOf(script, input, { sequence })), new Map());
    expect(transaction.ins[0]?.sequence).toBe(isKept ? sequence : 0xffff_fffe);
  });

  describe('of a taproot wallet', () => {
    const unsigned = readUnsigned(draftOf(P2TR));
    const signedWith = (witness: Uint8Array[], change: (transaction: Fake) => unknown = () => {}) => {
      const transaction = transactionIn(unsigned.bytes);
      transaction.setWitness(0, witness);
      change(transaction);
      return () => signedTransaction(unsigned, transaction.toBuffer());
    };

    it("is completed by the key's signature alone", () => {
      const { ins } = signedTransaction(unsigned, draftOf(P2TR, { tapKeySig: filled(7, 64) }));
      expect(ins[0]?.witness.map((item) => [...item])).toEqual([[...filled(7, 64)]]);
    });

    it('is not completed by a transaction with another txid', () => {
      expect(signedWith([filled(7, 64)], (transaction) => (transaction.locktime = 1))).toThrow(/changed the txid/);
    });

    it("has the sighash type of each of a script's signatures checked, but not of the script or its control block", () => {
      const [all, none] = [filled(1, 65), filled(2, 65)];
      expect(signedWith([all, none, none])).not.toThrow();
      expect(signedWith([all, none, all, all])).toThrow(/sighash type other than ALL/);
    });
  });
});
