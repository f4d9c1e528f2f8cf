/** Valid and invalid Taproot spends. bitcoinjs-lib hashes them, so that they share no mistake with the verifier. */
import { Transaction, type TxOutput, opcodes, payments } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { Key, derSignature } from './fixtures.ts';

/** `allowed` and `valid`, or a part of the reject reason. */
export interface Verdicts {
  readonly mempool: string;
  readonly block: string;
}

export interface TaprootSpend extends Verdicts {
  readonly name: string;
  readonly transaction: Transaction;
}

const COIN_SAT = 100_000n;
const { SIGHASH_DEFAULT, SIGHASH_ALL, SIGHASH_NONE, SIGHASH_SINGLE, SIGHASH_ANYONECANPAY } = Transaction;
const HASH_TYPES = [0x00, 0x01, 0x02, 0x03, 0x81, 0x82, 0x83];

const witnessV1 = (program: Uint8Array): Uint8Array => concat([Uint8Array.of(opcodes.OP_1, program.length), program]);
export const p2tr = (key: Key): Uint8Array => witnessV1(key.publicKey.subarray(1));

const keyWithPrefix = (prefix: number): Key =>
  [1, 2, 3, 4, 5, 6].map((seed) => new Key(seed)).find(({ publicKey }) => publicKey[0] === prefix)!;
const [even, odd] = [keyWithPrefix(2), keyWithPrefix(3)];

const SCRIPTS = {
  even: p2tr(even),
  odd: p2tr(odd),
  p2wpkh: even.script,
  wrapped: payments.p2sh({ redeem: { output: p2tr(even) } }).output!,
  offCurve: witnessV1(new Uint8Array(32).fill(5, 31)),
  short: witnessV1(new Uint8Array(31).fill(1)),
  version2: concat([Uint8Array.of(opcodes.OP_2), p2tr(even).subarray(1)]),
};
type Kind = keyof typeof SCRIPTS;

/** The first outputs of the transaction that `taprootSpends` takes. */
export const TAPROOT_OUTPUTS: TxOutput[] = Object.values(SCRIPTS).map((script) => ({ script, value: COIN_SAT }));

interface Signing {
  readonly hashType?: number;
  readonly annex?: Uint8Array;
  readonly key?: Key;
  /** What the signer takes the spent outputs for. */
  readonly spent?: readonly TxOutput[];
}

const VALID: Verdicts = { mempool: 'allowed', block: 'valid' };
const invalid = (reason: string): Verdicts => ({ mempool: `(${reason})`, block: `(${reason})` });
const nonstandard = (mempool: string): Verdicts => ({ mempool, block: 'valid' });
const BAD_SIGNATURE = invalid('Invalid Schnorr signature');
const BAD_TYPE = invalid('Invalid Schnorr signature hash type');
const BAD_SIZE = invalid('Invalid Schnorr signature size');
const ANNEX = Uint8Array.of(0x50, 1, 2, 3);

export function taprootSpends(funding: Transaction): TaprootSpend[] {
  const spends: TaprootSpend[] = [];
  const add = (name: string, verdicts: Verdicts, transaction: Transaction) =>
    spends.push({ name, ...verdicts, transaction });
  const spentBy = ({ ins }: Transaction) => ins.map(({ index }) => funding.outs[index]!);

  function unsigned(kinds: readonly Kind[], outputs = 2): Transaction {
    const transaction = new Transaction();
    transaction.version = 2;
    for (const kind of kinds) transaction.addInput(funding.getHash(), Object.keys(SCRIPTS).indexOf(kind), 0xfffffffd);
    for (let i = 0; i < outputs; i++) transaction.addOutput(SCRIPTS.odd, 10_000n + BigInt(i));
    return transaction;
  }

  function sign(transaction: Transaction, index: number, signing: Signing = {}): Transaction {
    const { hashType = SIGHASH_DEFAULT, annex, key = even, spent = spentBy(transaction) } = signing;
    const [scripts, amounts] = [spent.map(({ script }) => script), spent.map(({ value }) => value)];
    const hash = transaction.hashForWitnessV1(index, scripts, amounts, hashType, undefined, annex);
    const signature = Uint8Array.of(...secp256k1.signSchnorr(hash, key.secret), ...(hashType === 0 ? [] : [hashType]));
    transaction.setWitness(index, annex === undefined ? [signature] : [signature, annex]);
    return transaction;
  }

  /** Signs input 0, which spends P2WPKH. */
  function signPeer(transaction: Transaction): Transaction {
    const scriptCode = payments.p2pkh({ pubkey: even.publicKey }).output!;
    const hash = transaction.hashForWitnessV0(0, scriptCode, COIN_SAT, SIGHASH_ALL);
    transaction.setWitness(0, [derSignature(secp256k1.sign(hash, even.secret)), even.publicKey]);
    return transaction;
  }

  function withWitness(change: (signature: Uint8Array) => Uint8Array[], signing?: Signing): Transaction {
    const transaction = sign(unsigned(['even']), 0, signing);
    transaction.setWitness(0, change(transaction.ins[0]!.witness[0]!));
    return transaction;
  }

  for (const hashType of HASH_TYPES) {
    const type = `type 0x${hashType.toString(16)}`;
    const coversOthers = (hashType & SIGHASH_ANYONECANPAY) === 0;
    const outputsMode = hashType & 3;
    const changes: [string, isCovered: boolean, (transaction: Transaction) => unknown][] = [
      ['nothing', false, () => undefined],
      ['the version', true, (changed) => (changed.version = 1)],
      ['the lock time', true, (changed) => (changed.locktime = 1)],
      ['its sequence', true, ({ ins }) => (ins[1]!.sequence -= 1)],
      ['another sequence', coversOthers, ({ ins }) => (ins[0]!.sequence -= 1)],
      ['its output', outputsMode !== SIGHASH_NONE, ({ outs }) => (outs[1]!.value += 1n)],
      ['another output', outputsMode <= SIGHASH_ALL, ({ outs }) => (outs[0]!.value += 1n)],
    ];
    for (const [what, isCovered, change] of changes) {
      const transaction = sign(unsigned(['p2wpkh', 'even']), 1, { hashType });
      change(transaction);
      add(`${type}, ${what} changed`, isCovered ? BAD_SIGNATURE : VALID, signPeer(transaction));
    }
    for (const index of [0, 1]) {
      for (const [field, wrong] of Object.entries({ value: COIN_SAT + 1n, script: SCRIPTS.odd })) {
        const transaction = unsigned(['p2wpkh', 'even']);
        const spent = spentBy(transaction).map((output, i) => (i === index ? { ...output, [field]: wrong } : output));
        const verdicts = index === 1 || coversOthers ? BAD_SIGNATURE : VALID;
        add(`${type}, wrong ${field} of input ${index}`, verdicts, signPeer(sign(transaction, 1, { hashType, spent })));
      }
    }
    const annexed = sign(unsigned(['even']), 0, { hashType, annex: ANNEX });
    add(`${type}, an annex`, nonstandard('bad-witness-nonstandard'), annexed);
    const [oneOutput, twoOutputs] = [unsigned(['p2wpkh', 'even'], 1), unsigned(['p2wpkh', 'even'])];
    const isSingle = outputsMode === SIGHASH_SINGLE;
    oneOutput.setWitness(1, sign(isSingle ? twoOutputs : oneOutput, 1, { hashType }).ins[1]!.witness);
    add(`${type}, no output at its index`, isSingle ? BAD_TYPE : VALID, signPeer(oneOutput));
  }

  add('two Taproot inputs, one with an odd key', VALID, sign(sign(unsigned(['even', 'odd']), 0), 1, { key: odd }));
  add('the second of two inputs by a wrong key', BAD_SIGNATURE, sign(sign(unsigned(['even', 'odd']), 0), 1));
  add('a key that is not on the curve', BAD_SIGNATURE, sign(unsigned(['offCurve']), 0));
  add('no witness', invalid('Witness program was passed an empty witness'), unsigned(['even']));
  for (const hashType of [0x00, 0x04, 0x41, 0x80, 0x84, 0xff]) {
    const appended = withWitness((signature) => [Uint8Array.of(...signature, hashType)]);
    add(`0x${hashType.toString(16)} appended`, BAD_TYPE, appended);
  }
  const appendAll = (signature: Uint8Array) => [Uint8Array.of(...signature, SIGHASH_ALL)];
  add('SIGHASH_ALL appended', BAD_SIGNATURE, withWitness(appendAll));
  for (const length of [0, 63, 66]) {
    const resized = withWitness((signature) => [Uint8Array.of(...signature, 1, 1).subarray(0, length)]);
    add(`a signature of ${length} bytes`, BAD_SIZE, resized);
  }
  const cut = (signature: Uint8Array) => [signature.subarray(0, 64)];
  add('SIGHASH_ALL cut off', BAD_SIGNATURE, withWitness(cut, { hashType: SIGHASH_ALL }));
  const allOnes = () => [new Uint8Array(64).fill(0xff)];
  add('a signature beyond the field', BAD_SIGNATURE, withWitness(allOnes));

  const badAnnex = { ...BAD_SIGNATURE, mempool: 'bad-witness-nonstandard' };
  const addAnnex = (signature: Uint8Array) => [signature, ANNEX];
  add('an annex that is not signed', badAnnex, withWitness(addAnnex));
  add('another annex than was signed', badAnnex, withWitness(addAnnex, { annex: Uint8Array.of(0x50) }));
  add('a signed annex removed', BAD_SIGNATURE, withWitness(cut, { annex: ANNEX }));
  const longAnnex = sign(unsigned(['even']), 0, { annex: new Uint8Array(600).fill(0x50) });
  add('an annex of 600 bytes', nonstandard('bad-witness-nonstandard'), longAnnex);
  const lookalike = () => [new Uint8Array(64).fill(0x50)];
  add('a lone element that starts like an annex', BAD_SIGNATURE, withWitness(lookalike));

  const withScriptSig = sign(unsigned(['even']), 0);
  withScriptSig.setInputScript(0, Uint8Array.of(opcodes.OP_1));
  add('a scriptSig', invalid('Witness requires empty scriptSig'), withScriptSig);
  for (const witness of [[], [Uint8Array.of(1), ANNEX]]) {
    const wrapped = unsigned(['wrapped']);
    wrapped.setInputScript(0, concat([Uint8Array.of(SCRIPTS.even.length), SCRIPTS.even]));
    wrapped.setWitness(0, witness);
    add(`P2SH, ${witness.length} elements`, nonstandard('(Witness version reserved for soft-fork upgrades)'), wrapped);
  }
  for (const kind of ['short', 'version2'] as const) {
    add(`not Taproot: ${kind}`, nonstandard('bad-txns-nonstandard-inputs'), unsigned([kind]));
  }
  return spends;
}
