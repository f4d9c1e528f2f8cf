/**
 * Makes the funding transaction of channels from the PSBT of an outside wallet (BIP 174).
 *
 * The owner's *draft* pays each channel's capacity to an address of the node's wallet. The node puts the funding outputs
 * in the place of those. So the owner sees no funding address before the peers have signed, and a draft that is
 * broadcast by mistake is only a deposit.
 */
import { Psbt, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { RunnelError } from '../../../protocols/errors.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { isPsbt } from '../../common/input/psbt-text.ts';
import type { Payment } from '../wallet/coin-selection.ts';

/** A coin of the outside wallet. */
export interface OutsideCoin extends Payment {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
}

export interface UnsignedPsbt {
  readonly bytes: Uint8Array;
  readonly transaction: Transaction;
  readonly coins: readonly OutsideCoin[];
  readonly feeSat: Sat;
}

/** Wallets signal by this sequence that they may replace a transaction (BIP 125). The next one does not signal it. */
const REPLACEABLE = 0xffff_fffd;
const FUNDING_SCRIPT_LENGTH = 34;
/** The witness of a taproot key is the smallest, and the others have a signature and a key at least. */
const LEAST_WITNESS_WEIGHT = { taproot: 66, other: 107 };

export const psbtError = (message: string): RunnelError => new RunnelError('invalid_psbt', message);

/** Reads a PSBT whose txid no signature can change. Throws `RunnelError` `invalid_psbt` for any other. */
export function readUnsigned(bytes: Uint8Array): UnsignedPsbt {
  if (!isPsbt(bytes))
    throw psbtError('expected an unsigned PSBT, got a transaction, which does not say what its coins are: save a PSBT');
  const { data } = parse(bytes);
  const transaction = Transaction.fromBuffer(data.getTransaction());
  if (transaction.ins.length === 0)
    throw psbtError('the PSBT has no inputs: let the wallet choose coins, as `walletcreatefundedpsbt` does');
  const coins = transaction.ins.map(({ hash, index: outputIndex }, place): OutsideCoin => {
    const input = data.inputs[place] ?? {};
    const txid = displayTxid(hash);
    const name = `input ${txid}:${outputIndex}`;
    if (input.partialSig ?? input.tapKeySig ?? input.tapScriptSig ?? input.finalScriptWitness ?? input.finalScriptSig)
      throw psbtError(`expected an unsigned PSBT, but ${name} is signed: sign only the PSBT that this node returns`);
    const parent = input.nonWitnessUtxo && transactionOf(input.nonWitnessUtxo);
    if (parent && parent.getId() !== txid) throw psbtError(`the PSBT shows another transaction for ${name}`);
    const output = parent ? parent.outs[outputIndex] : input.witnessUtxo;
    if (output === undefined)
      throw psbtError(`the PSBT does not say what ${name} spends: make it in the wallet that has the coin`);
    if (!isNativeSegwit(output.script))
      throw psbtError(`${name} is not native segwit, so its signature would change the txid: choose other coins`);
    return { txid, outputIndex, script: output.script, amountSat: output.value };
  });
  const feeSat = sumOf(coins.map(({ amountSat }) => amountSat)) - sumOf(transaction.outs.map(({ value }) => value));
  if (feeSat < 0n) throw psbtError(`the PSBT pays ${-feeSat} sat more than its inputs have`);
  return { bytes, transaction, coins, feeSat };
}

/** Returns for each capacity the index of an output of the draft that pays it to the node's wallet. */
export function placesIn(
  { transaction }: UnsignedPsbt,
  capacitiesSat: readonly Sat[],
  isOwn: (script: Uint8Array) => boolean,
): number[] {
  const own = [...transaction.outs.entries()].filter(([, { script }]) => isOwn(script));
  const paid = own.length === 0 ? 'nothing' : `${own.map(([, { value }]) => value).join(' and ')} sat`;
  return capacitiesSat.map((amountSat) => {
    const at = own.findIndex(([, { value }]) => value === amountSat);
    const [[place] = []] = at === -1 ? [] : own.splice(at, 1);
    if (place !== undefined) return place;
    throw psbtError(
      `expected for each channel an output with its capacity to an address of \`runnel newaddress\`, and found none ` +
        `for ${amountSat} sat: the PSBT pays ${paid} to this node`,
    );
  });
}

/** Returns the least weight of the signed funding transaction that has its funding outputs at these places. */
export function leastWeight({ transaction, coins }: UnsignedPsbt, places: readonly number[]): number {
  const grown = places.map((place) => 4 * (FUNDING_SCRIPT_LENGTH - (transaction.outs[place]?.script.length ?? 0)));
  const witnesses = coins.map(({ script }) => LEAST_WITNESS_WEIGHT[script[0] === 0 ? 'other' : 'taproot']);
  // The segwit marker and flag weigh 2.
  return [...grown, ...witnesses].reduce((sum, weight) => sum + weight, transaction.weight() + 2);
}

/**
 * Returns the draft with these scripts at their places. The result does not signal replacement, so that wallets do not
 * offer one: no commitment would spend its funding outputs.
 */
export function withFundings(draft: UnsignedPsbt, scripts: ReadonlyMap<number, Uint8Array>): UnsignedPsbt {
  const { data } = parse(draft.bytes);
  // `Psbt` has no method that changes an output, but it writes this transaction.
  const { tx } = data.globalMap.unsignedTx as unknown as { readonly tx: Transaction };
  for (const input of tx.ins) if (input.sequence === REPLACEABLE) input.sequence = REPLACEABLE + 1;
  for (const [place, output] of tx.outs.entries()) {
    const script = scripts.get(place);
    if (script === undefined) continue;
    output.script = script;
    data.outputs[place] = {};
  }
  return readUnsigned(data.toBuffer());
}

/** Returns the transaction of a PSBT without its signatures, or the transaction that the bytes are. */
export const transactionIn = (bytes: Uint8Array): Transaction =>
  transactionOf(isPsbt(bytes) ? parse(bytes).data.getTransaction() : bytes);

/** Returns the complete transaction from the signed form of a PSBT, which must have the same txid. */
export function signedTransaction(unsigned: UnsignedPsbt, signed: Uint8Array): Transaction {
  const transaction = isPsbt(signed) ? finalized(unsigned, signed) : transactionOf(signed);
  const lacking = transaction.ins.findIndex(({ witness }) => witness.length === 0);
  if (lacking !== -1) throw notSigned(unsigned, lacking);
  if (!equals(transaction.getHash(), unsigned.transaction.getHash()))
    throw psbtError('the signatures have changed the txid: do not broadcast this transaction, and cancel the opening');
  return transaction;
}

function finalized(unsigned: UnsignedPsbt, signed: Uint8Array): Transaction {
  // Some hardware wallets return the signatures without the rest.
  const psbt = parse(unsigned.bytes);
  const { inputs } = parse(signed).data;
  for (const [place, input] of psbt.data.inputs.entries()) {
    const { finalScriptWitness, finalScriptSig, tapKeySig } = Object.assign(input, inputs[place]);
    if (finalScriptWitness !== undefined || finalScriptSig !== undefined) continue;
    try {
      // The library would need a curve to finalize a taproot key's signature, which is the whole witness.
      if (tapKeySig === undefined) psbt.finalizeInput(place);
      else input.finalScriptWitness = Uint8Array.of(1, tapKeySig.length, ...tapKeySig);
    } catch {
      throw notSigned(unsigned, place);
    }
  }
  try {
    return psbt.extractTransaction(true);
  } catch (error) {
    throw unreadable('PSBT', error);
  }
}

function notSigned({ coins }: UnsignedPsbt, place: number): RunnelError {
  const name = `${coins[place]?.txid}:${coins[place]?.outputIndex}`;
  return psbtError(`input ${name} lacks a signature: sign the PSBT with each key that it needs, and finalize it`);
}

/** P2WPKH, P2WSH and P2TR have their signatures outside the txid (BIP 141, "Transaction ID"). */
const isNativeSegwit = (script: Uint8Array): boolean =>
  script[1] === script.length - 2 &&
  ((script[0] === 0 && script.length === 22) || ((script[0] === 0 || script[0] === 0x51) && script.length === 34));

function parse(bytes: Uint8Array): Psbt {
  try {
    return Psbt.fromBuffer(bytes);
  } catch (error) {
    // Version 2 (BIP 370) has no unsigned transaction.
    if (String(error).includes('UNSIGNED_TX')) throw psbtError('expected a PSBT of version 0: export it as that');
    throw unreadable('PSBT', error);
  }
}

function transactionOf(bytes: Uint8Array): Transaction {
  try {
    return Transaction.fromBuffer(bytes);
  } catch (error) {
    throw unreadable('transaction', error);
  }
}

const unreadable = (what: string, error: unknown): RunnelError =>
  psbtError(`the ${what} is damaged or cut short: save it again (${error instanceof Error ? error.message : error})`);
