import { Transaction, type Psbt } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import {
  minSignedWeight,
  placesIn,
  readUnsigned,
  signedTransaction,
  withFundingOutputs,
  type UnsignedPsbt,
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
    ['', /the file is empty: save the PSBT again/],
    ['Dear Bob,', /got other text/],
    ['{"error":1}', /without a field/],
    [base64.slice(0, 100), /cut short/],
    [hex.slice(0, 101), /cut short/],
    ['70736274ff01fb040200000000', /PSBT_GLOBAL_TX_VERSION is missing/],
    [finished(base64).toBuffer(), /got a transaction/],
    [signed(base64).toBase64(), /is signed/],
  ])('is refused as a draft with its cause (%#)', (content, cause) => {
    expect(() => readUnsigned(read(content))).toThrow(cause);
  });
});

describe('a PSBT of version 2 (BIP 370)', () => {
  const sized = (value: Uint8Array): number[] => [value.length, ...value];
  const field = (type: number, value: Uint8Array): number[] => [1, type, ...sized(value)];
  const number = (type: number, value: number | bigint, length = 4): number[] =>
    field(
      type,
      Uint8Array.from({ length }, (_, at) => Number((BigInt(value) >> BigInt(8 * at)) & 0xffn)),
    );

  /** Writes a PSBT with one input anew, with more fields for that input. */
  function version2(psbt: Psbt, ...more: number[][]): Uint8Array {
    const { hash, index, sequence = 0 } = psbt.txInputs[0]!;
    const { witnessUtxo, nonWitnessUtxo, partialSig = [] } = psbt.data.inputs[0]!;
    const coin = witnessUtxo ?? Transaction.fromBuffer(nonWitnessUtxo!).outs[index]!;
    const global = [
      number(2, psbt.version),
      number(3, psbt.locktime),
      number(4, 1, 1),
      number(5, psbt.txOutputs.length, 1),
    ];
    const input = [
      field(1, Uint8Array.of(...number(0, coin.value, 8).slice(3), ...sized(coin.script))),
      ...partialSig.map(({ pubkey, signature }) => [...sized(Uint8Array.of(2, ...pubkey)), ...sized(signature)]),
      field(0x0e, hash),
      number(0x0f, index),
      number(0x10, sequence),
    ];
    const outputs = psbt.txOutputs.map(({ value, script }) => [number(3, value, 8), field(4, script)]);
    const maps = [[...global, number(6, 3, 1), number(0xfb, 2)], [...input, ...more], ...outputs];
    return Uint8Array.from([...psbt.toBuffer().subarray(0, 5), ...maps.flatMap((map) => [...map.flat(), 0])]);
  }
  const [time, height] = [number(0x11, 1_657_048_460), number(0x12, 10_000)];

  it('gives the same funding as version 0, and completes it when it is signed', () => {
    const [funding, usual] = [version2(draft), draft.toBuffer()].map((bytes) =>
      withFundingOutputs(readUnsigned(bytes), new Map([[1, FUNDING]])),
    ) as [UnsignedPsbt, UnsignedPsbt];
    expect([funding.transaction.toHex(), funding.feeSat]).toEqual([usual.transaction.toHex(), usual.feeSat]);
    const text = Buffer.from(funding.bytes).toString('base64');
    expect(signedTransaction(funding, version2(signed(text))).toHex()).toBe(finished(text).toHex());
  });

  it.each([
    [[time], 1_657_048_460],
    [[height], 10_000],
    [[time, height], 10_000],
  ])('has the lock time that its input requires (%#)', (fields, locktime) => {
    expect(readUnsigned(version2(draft, ...fields)).transaction.locktime).toBe(locktime);
  });

  it.each([
    [version2(signed(base64)), /is signed/],
    [version2(draft, number(3, 0x81)), /a sighash type other than ALL/],
    [version2(draftOf(coinAt(Uint8Array.of(0xa9, 20, ...new Uint8Array(20), 0x87)), payments)), /not native segwit/],
    [version2(draft, number(0x0f, 1)), /appears twice/],
    [version2(draft, number(0x12, 500_000_000)), /out of range/],
    [version2(draft).subarray(0, -9), /cut short/],
    [Buffer.from('70736274ff01fb040300000000', 'hex'), /expected version 0 or 2, got 3/],
  ])('is refused as a draft with its cause (%#)', (bytes, cause) => {
    expect(() => readUnsigned(bytes)).toThrow(cause);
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
    expect(() => readUnsigned(open.toBuffer())).toThrow(/a sighash type other than ALL/);
  });

  it('is not completed by such a signature', () => {
    const ecdsa = finished(base64);
    const [signature, key] = ecdsa.ins[0]!.witness as [Uint8Array, Uint8Array];
    ecdsa.setWitness(0, [Uint8Array.of(...signature.slice(0, -1), 0x81), key]);
    expect(() => signedTransaction(unsigned, ecdsa.toBuffer())).toThrow(/a sighash type other than ALL/);

    const taproot = readUnsigned(draftOf(coinAt(Uint8Array.of(0x51, ...FUNDING.slice(1))), payments).toBuffer());
    const signedWith = (...sighash: number[]) => {
      const transaction = taproot.transaction.clone();
      transaction.setWitness(0, [Uint8Array.of(...new Uint8Array(64).fill(9), ...sighash)]);
      return () => signedTransaction(taproot, transaction.toBuffer());
    };
    for (const complete of [signedWith(), signedWith(1)]) expect(complete).not.toThrow();
    for (const open of [signedWith(2), signedWith(0x81)]) expect(open).toThrow(/a sighash type other than ALL/);
  });

  describe('with a coin of a multisig wallet', () => {
    const multisig = readUnsigned(draftOf(coinAt(MULTISIG_SCRIPT), payments).toBuffer());
    const funding = withFundingOutputs(multisig, new Map([[3, FUNDING]]));
    const signedBy = (numKeys: number): Transaction =>
      signedTransaction(funding, cosigned(Buffer.from(funding.bytes).toString('base64'), numKeys).toBuffer());

    it('is weighed with all the signatures that it needs', () => {
      expect([0, 1, 2]).toContain(signedBy(2).weight() - minSignedWeight(multisig, [3]));
    });

    it('is completed by enough signatures, or by more', () => {
      expect(() => signedBy(1)).toThrow(/lacks a signature/);
      // The witness has an empty item, two signatures and the script.
      for (const numKeys of [2, 3]) expect(signedBy(numKeys).ins[0]?.witness).toHaveLength(4);
    });
  });

  it('needs an output of its own for each channel', () => {
    expect(placesIn(unsigned, [300_000n, 300_000n], isOwn)).toEqual([1, 3]);
    expect(() => placesIn(unsigned, [50_000n, 50_000n], isOwn)).toThrow(
      /pays 300\u202f000 sat and 50\u202f000 sat and 300\u202f000 sat/,
    );
    expect(() => placesIn(unsigned, [249_000n], isOwn)).toThrow(/none for 249\u202f000 sat/);
  });

  it('becomes a funding that signals no replacement, and is completed from any signed form', () => {
    const funding = withFundingOutputs(unsigned, new Map([[3, FUNDING]]));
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
