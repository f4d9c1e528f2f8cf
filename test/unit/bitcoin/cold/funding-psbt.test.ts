import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import {
  leastWeight,
  placesIn,
  readUnsigned,
  signedTransaction,
  withFundings,
} from '../../../../src/bitcoin/cold/funding-psbt.ts';
import { psbtBytes, psbtText } from '../../../../src/common/input/psbt-text.ts';
import {
  cosigned,
  draftOf,
  finished,
  MULTISIG_SCRIPT,
  OUTSIDE_SCRIPT,
  signed,
} from '../../../harness/cold/cold-wallet.ts';

const HOT = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(1));
const FUNDING = Uint8Array.of(0, 32, ...new Uint8Array(32).fill(2));

function coinAt(script: Uint8Array): Transaction {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(3), 0);
  transaction.addOutput(script, 900_000n);
  return transaction;
}

const payments = [300_000n, 50_000n, 300_000n].map((amountSat) => ({ script: HOT, amountSat }));
const draft = draftOf(coinAt(OUTSIDE_SCRIPT), payments);
const [base64, hex] = [draft.toBase64(), draft.toHex()];
const read = (content: Uint8Array | string): Buffer =>
  Buffer.from(psbtBytes(psbtText(Buffer.from(content), 'the file')));

describe('a saved PSBT', () => {
  it.each([
    ['binary', draft.toBuffer()],
    ['base64 with a newline', `${base64}\n`],
    ['base64 in lines, from Notepad', `\ufeff${base64.replace(/.{64}/g, '$&\r\n')}`],
    ['base64 without padding', base64.replace(/=+$/, '')],
    ['base64 from PowerShell', Buffer.from(`\ufeff${base64}\r\n`, 'utf16le')],
    ['base64 in quotes', `"${base64}"`],
    ['hex in capitals', hex.toUpperCase()],
    ['the answer of bitcoin-cli', JSON.stringify({ psbt: base64, fee: 0.00001, changepos: 0 }, null, 2)],
  ])('is read as %s', (_, content) => {
    expect(read(content).toString('hex')).toBe(hex);
  });

  it.each([
    ['', /got nothing/],
    ['Dear Bob,', /got other text/],
    ['{"error":1}', /without a field/],
    [base64.slice(0, 100), /cut short/],
    [hex.slice(0, 101), /cut short/],
    ['70736274ff01fb040200000000', /got version 2/],
    [finished(base64).toBuffer(), /got a transaction/],
    [signed(base64).toBase64(), /is signed/],
  ])('is refused as a draft with its cause (%#)', (content, cause) => {
    expect(() => readUnsigned(read(content))).toThrow(cause);
  });
});

describe('a draft', () => {
  const unsigned = readUnsigned(draft.toBuffer());
  const isOwn = (script: Uint8Array): boolean => Buffer.from(HOT).equals(script);

  it.each([
    ['P2PKH', [0x76, 0xa9, 20, ...new Uint8Array(20), 0x88, 0xac]],
    ['P2SH, which may wrap segwit', [0xa9, 20, ...new Uint8Array(20), 0x87]],
  ])('is refused with an input of %s', (_, script) => {
    const legacy = draftOf(coinAt(Uint8Array.from(script)), payments);
    expect(() => readUnsigned(legacy.toBuffer())).toThrow(/not native segwit/);
  });

  it('is refused if it asks for a signature that lets others change the txid', () => {
    const sighashType = Transaction.SIGHASH_ALL | Transaction.SIGHASH_ANYONECANPAY;
    const open = draft.clone().updateInput(0, { sighashType });
    expect(() => readUnsigned(open.toBuffer())).toThrow(/another sighash type than ALL/);
  });

  it('is not completed by such a signature', () => {
    const ecdsa = finished(base64);
    const [signature, key] = ecdsa.ins[0]!.witness as [Uint8Array, Uint8Array];
    ecdsa.setWitness(0, [Uint8Array.of(...signature.slice(0, -1), 0x81), key]);
    expect(() => signedTransaction(unsigned, ecdsa.toBuffer())).toThrow(/another sighash type than ALL/);

    const taproot = readUnsigned(draftOf(coinAt(Uint8Array.of(0x51, ...FUNDING.slice(1))), payments).toBuffer());
    const signedWith = (...sighash: number[]) => {
      const transaction = taproot.transaction.clone();
      transaction.setWitness(0, [Uint8Array.of(...new Uint8Array(64).fill(9), ...sighash)]);
      return () => signedTransaction(taproot, transaction.toBuffer());
    };
    for (const complete of [signedWith(), signedWith(1)]) expect(complete).not.toThrow();
    for (const open of [signedWith(2), signedWith(0x81)]) expect(open).toThrow(/another sighash type than ALL/);
  });

  describe('with a coin of a multisig wallet', () => {
    const multisig = readUnsigned(draftOf(coinAt(MULTISIG_SCRIPT), payments).toBuffer());
    const funding = withFundings(multisig, new Map([[3, FUNDING]]));
    const signedBy = (numKeys: number): Transaction =>
      signedTransaction(funding, cosigned(Buffer.from(funding.bytes).toString('base64'), numKeys).toBuffer());

    it('is weighed with all the signatures that it needs', () => {
      expect([0, 1, 2]).toContain(signedBy(2).weight() - leastWeight(multisig, [3]));
    });

    it('is completed by enough signatures, or by more', () => {
      expect(() => signedBy(1)).toThrow(/lacks a signature/);
      // The witness has an empty item, two signatures and the script.
      for (const numKeys of [2, 3]) expect(signedBy(numKeys).ins[0]?.witness).toHaveLength(4);
    });
  });

  it('needs an output of its own for each channel', () => {
    expect(placesIn(unsigned, [300_000n, 300_000n], isOwn)).toEqual([1, 3]);
    expect(() => placesIn(unsigned, [50_000n, 50_000n], isOwn)).toThrow(/pays 300000 and 50000 and 300000 sat/);
    expect(() => placesIn(unsigned, [249_000n], isOwn)).toThrow(/none for 249000 sat/);
  });

  it('becomes a funding that signals no replacement, and is completed from any signed form', () => {
    const funding = withFundings(unsigned, new Map([[3, FUNDING]]));
    const { ins, outs } = funding.transaction;
    expect(outs.map(({ script }) => Uint8Array.from(script))).toEqual(
      [OUTSIDE_SCRIPT, HOT, HOT, FUNDING].map((each) => Uint8Array.from(each)),
    );
    expect([ins[0]?.sequence, funding.feeSat]).toEqual([0xffff_fffe, 1_000n]);
    const text = Buffer.from(funding.bytes).toString('base64');
    const stripped = signed(text);
    delete stripped.data.inputs[0]!.witnessUtxo;
    for (const form of [signed(text), stripped, signed(text).finalizeAllInputs(), finished(text)])
      expect(signedTransaction(funding, form.toBuffer()).toHex()).toBe(finished(text).toHex());
    for (const form of [funding.bytes, funding.transaction.toBuffer()])
      expect(() => signedTransaction(funding, form)).toThrow(/lacks a signature/);
  });
});
