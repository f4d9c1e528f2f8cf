/**
 * Builds a funding transaction for one or more channels from an external wallet's PSBT (BIP 174 and BIP 370).
 *
 * The node's owner first creates a *draft*: a PSBT that pays each channel's capacity to an address in the node's
 * wallet. The node then replaces those outputs with the funding outputs. This has two benefits:
 * - The owner never sees a funding address before the peers have signed.
 * - If the draft is broadcast by mistake, it merely deposits the funds in the node's wallet.
 */
import { opcodes, payments, Psbt, script as bitcoinScript, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { REPLACEABLE } from '../../../machines/onchain/claim.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { isPsbt } from '../../common/input/psbt-text.ts';
import type { Payment } from '../wallet/coin-selection.ts';
import { asVersion0 } from './psbt-version-2.ts';

/** A UTXO of the external wallet. */
export interface ExternalUtxo extends Payment {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly minWitnessWeight: number;
}

export interface UnsignedPsbt {
  readonly bytes: Uint8Array;
  readonly transaction: Transaction;
  readonly utxos: readonly ExternalUtxo[];
  readonly feeSat: Sat;
}

const FUNDING_SCRIPT_LENGTH = 34;
/**
 * The weights of witness data, including the length prefixes. We treat `SIGNATURE_WEIGHT` as the minimum weight of an
 * ECDSA signature, because fewer than 1 in 100 signatures weigh less.
 */
const TAPROOT_WITNESS_WEIGHT = 66;
const SIGNATURE_WEIGHT = 72;
const KEY_WEIGHT = 34;
/** The only sighash types that cover all inputs and outputs (BIP 143 and BIP 341). */
const COMPLETE_SIGHASHES = [Transaction.SIGHASH_DEFAULT, Transaction.SIGHASH_ALL];
/** If this bit is set in an input's sequence, the input has no relative lock time (BIP 68). */
const NO_RELATIVE_LOCK = 0x8000_0000;
const MALLEABLE = 'a sighash type other than ALL, so others could change the txid';

export const psbtError = (message: string): RunnelError => new RunnelError('invalid_psbt', message);

/**
 * Parses an unsigned PSBT. Throws `RunnelError` `invalid_psbt` if the PSBT is invalid, or if signing could change the
 * txid.
 */
export function readUnsigned(bytes: Uint8Array): UnsignedPsbt {
  if (!isPsbt(bytes))
    throw psbtError(
      'expected an unsigned PSBT, got a transaction, which does not describe the UTXOs that it spends: save a PSBT',
    );
  const { data } = parse(bytes);
  const transaction = Transaction.fromBuffer(data.getTransaction());
  if (transaction.ins.length === 0)
    throw psbtError('the PSBT has no inputs: let the wallet select UTXOs, as `walletcreatefundedpsbt` does');
  const utxos = transaction.ins.map(({ hash, index: outputIndex }, place): ExternalUtxo => {
    const input = data.inputs[place] ?? {};
    const txid = displayTxid(hash);
    const name = `input ${txid}:${outputIndex}`;
    if (input.partialSig ?? input.tapKeySig ?? input.tapScriptSig ?? input.finalScriptWitness ?? input.finalScriptSig)
      throw psbtError(`expected an unsigned PSBT, but ${name} is signed: sign only the PSBT that this node returns`);
    if (!COMPLETE_SIGHASHES.includes(input.sighashType ?? Transaction.SIGHASH_ALL))
      throw psbtError(`${name} asks for ${MALLEABLE}: make the PSBT with SIGHASH_ALL`);
    const parent = input.nonWitnessUtxo && transactionOf(input.nonWitnessUtxo);
    if (parent && parent.getId() !== txid) throw psbtError(`the PSBT has the wrong previous transaction for ${name}`);
    const output = parent ? parent.outs[outputIndex] : input.witnessUtxo;
    if (output === undefined)
      throw psbtError(`the PSBT does not say what ${name} spends: make it in the wallet that owns the UTXO`);
    if (!isNativeSegwit(output.script))
      throw psbtError(`${name} is not native segwit, so its signature would change the txid: choose other UTXOs`);
    const minWitnessWeight = output.script[0] === 0 ? witnessWeight(input.witnessScript) : TAPROOT_WITNESS_WEIGHT;
    return { txid, outputIndex, script: output.script, amountSat: output.value, minWitnessWeight };
  });
  const feeSat = sumOf(utxos.map(({ amountSat }) => amountSat)) - sumOf(transaction.outs.map(({ value }) => value));
  if (feeSat < 0n) throw psbtError(`the PSBT pays ${formatSat(-feeSat)} more than its inputs have`);
  return { bytes, transaction, utxos, feeSat };
}

/**
 * For each amount in `capacitiesSat`, finds a PSBT output that pays exactly that amount to the node's wallet. Returns
 * the indexes of those outputs.
 */
export function placesIn(
  { transaction }: UnsignedPsbt,
  capacitiesSat: readonly Sat[],
  isOwn: (script: Uint8Array) => boolean,
): number[] {
  const own = [...transaction.outs.entries()].filter(([, { script }]) => isOwn(script));
  const paid = own.length === 0 ? 'nothing' : own.map(([, { value }]) => formatSat(value)).join(' and ');
  return capacitiesSat.map((amountSat) => {
    const at = own.findIndex(([, { value }]) => value === amountSat);
    const [[place] = []] = at === -1 ? [] : own.splice(at, 1);
    if (place !== undefined) return place;
    throw psbtError(
      `expected one output per channel that pays its capacity to an address from \`runnel newaddress\`, and found none ` +
        `for ${formatSat(amountSat)}: the PSBT pays ${paid} to this node`,
    );
  });
}

/**
 * Returns the minimum weight that the funding transaction will have once signed. `places` holds the indexes of the
 * outputs that will become funding outputs.
 */
export function minSignedWeight({ transaction, utxos }: UnsignedPsbt, places: readonly number[]): number {
  const grown = places.map((place) => 4 * (FUNDING_SCRIPT_LENGTH - (transaction.outs[place]?.script.length ?? 0)));
  const witnesses = utxos.map(({ minWitnessWeight }) => minWitnessWeight);
  // The segwit marker and flag add 2 weight units.
  return [...grown, ...witnesses].reduce((sum, weight) => sum + weight, transaction.weight() + 2);
}

/** Returns the minimum weight of a segwit v0 witness. A script other than multisig is assumed to need one signature. */
function witnessWeight(witnessScript: Uint8Array | undefined): number {
  if (witnessScript === undefined) return 1 + SIGNATURE_WEIGHT + KEY_WEIGHT;
  const needed = multisigThreshold(witnessScript);
  // `OP_CHECKMULTISIG` also consumes an empty dummy item.
  return 2 + witnessScript.length + (needed === undefined ? SIGNATURE_WEIGHT : 1 + needed * SIGNATURE_WEIGHT);
}

function multisigThreshold(witnessScript: Uint8Array | undefined): number | undefined {
  try {
    return witnessScript && payments.p2ms({ output: witnessScript }).m;
  } catch {
    return undefined;
  }
}

/**
 * Returns a copy of `draft` that pays to the funding outputs. `scripts` maps each output index to its funding script.
 *
 * RBF signalling is turned off so that wallets do not offer to replace the transaction. A replacement would have a
 * different txid, which would invalidate the signed commitments. An input's relative lock time is kept only if the
 * input's script may require a relative lock time.
 */
export function withFundingOutputs(draft: UnsignedPsbt, scripts: ReadonlyMap<number, Uint8Array>): UnsignedPsbt {
  const { data } = parse(draft.bytes);
  // `Psbt` has no method to change an output, so we edit the internal transaction that it serializes.
  const { tx } = data.globalMap.unsignedTx as unknown as { readonly tx: Transaction };
  for (const [place, input] of tx.ins.entries()) {
    const isLock = input.sequence < NO_RELATIVE_LOCK && mayCheckSequence(data.inputs[place], draft.utxos[place]);
    // Turn off RBF signalling, unless the input may need its sequence as a relative lock time. Any sequence up to
    // `REPLACEABLE` signals RBF (BIP 125), including the anti-fee-sniping sequences of BIP 326.
    if (input.sequence <= REPLACEABLE && !isLock) input.sequence = REPLACEABLE + 1;
  }
  for (const [place, output] of tx.outs.entries()) {
    const script = scripts.get(place);
    if (script === undefined) continue;
    output.script = script;
    data.outputs[place] = {};
  }
  return readUnsigned(data.toBuffer());
}

/**
 * Returns true if the input's script contains `OP_CHECKSEQUENCEVERIFY` (BIP 112). Also returns true if we cannot tell,
 * because the input is P2WSH and the PSBT omits its script.
 */
function mayCheckSequence(input: Psbt['data']['inputs'][number] | undefined, utxo: ExternalUtxo | undefined): boolean {
  const { witnessScript, tapLeafScript = [] } = input ?? {};
  if (witnessScript === undefined && utxo?.script[0] === 0) return utxo.script.length === FUNDING_SCRIPT_LENGTH;
  const scripts = witnessScript === undefined ? tapLeafScript.map(({ script }) => script) : [witnessScript];
  return scripts.some((script) => bitcoinScript.decompile(script)?.includes(opcodes.OP_CHECKSEQUENCEVERIFY) ?? true);
}

/** Parses either a raw transaction or a PSBT. For a PSBT, returns its unsigned transaction. */
export const transactionIn = (bytes: Uint8Array): Transaction =>
  transactionOf(isPsbt(bytes) ? parse(bytes).data.getTransaction() : bytes);

/**
 * Extracts the fully signed transaction from `signed`, which is a PSBT or a raw transaction. Throws if the txid differs
 * from the txid of `unsigned`.
 */
export function signedTransaction(unsigned: UnsignedPsbt, signed: Uint8Array): Transaction {
  const transaction = isPsbt(signed) ? finalized(unsigned, signed) : transactionOf(signed);
  const lacking = transaction.ins.findIndex(({ witness }) => witness.length === 0);
  if (lacking !== -1) throw notSigned(unsigned, lacking);
  if (!equals(transaction.getHash(), unsigned.transaction.getHash()))
    throw psbtError('the signatures have changed the txid: do not broadcast this transaction, and cancel the opening');
  const sighashes = transaction.ins.flatMap(({ witness }, place) => sighashesIn(witness, unsigned.utxos[place]));
  if (!sighashes.every((sighash) => COMPLETE_SIGHASHES.includes(sighash)))
    throw psbtError(`a signature has ${MALLEABLE}: do not broadcast this transaction, and sign with SIGHASH_ALL`);
  return transaction;
}

/**
 * Returns the sighash types in a witness. The type is the last byte of each signature. We skip 64-byte taproot
 * signatures, which have no such byte and use the default type.
 */
function sighashesIn(witness: readonly Uint8Array[], utxo: ExternalUtxo | undefined): number[] {
  // If the witness has several items, skip the trailing ones, which are not signatures. A segwit v0 witness ends with a
  // key or a script. A taproot witness ends with a script and a control block.
  const signatures =
    utxo?.script[0] === 0
      ? witness.slice(0, -1).filter((item) => bitcoinScript.isCanonicalScriptSignature(item))
      : witness.slice(0, Math.max(1, witness.length - 2)).filter(({ length }) => length === 65);
  return signatures.flatMap((signature) => signature.at(-1) ?? []);
}

function finalized(unsigned: UnsignedPsbt, signed: Uint8Array): Transaction {
  // Start from the unsigned PSBT, since some hardware wallets return only the signatures.
  const psbt = parse(unsigned.bytes);
  const { inputs } = parse(signed).data;
  for (const [place, input] of psbt.data.inputs.entries()) {
    const { finalScriptWitness, finalScriptSig, tapKeySig } = Object.assign(input, inputs[place]);
    if (finalScriptWitness !== undefined || finalScriptSig !== undefined) continue;
    // Drop surplus multisig signatures, which bitcoinjs-lib would reject.
    input.partialSig?.splice(multisigThreshold(input.witnessScript) ?? Infinity);
    try {
      // Finalize a taproot key spend by hand, since bitcoinjs-lib would need an ECC library. The witness is just the
      // signature.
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

function notSigned({ utxos }: UnsignedPsbt, place: number): RunnelError {
  const name = `${utxos[place]?.txid}:${utxos[place]?.outputIndex}`;
  return psbtError(`input ${name} lacks a signature: sign the PSBT with each key that it needs, and finalize it`);
}

/**
 * Returns true for P2WPKH, P2WSH and P2TR. Signing such an input does not change the txid (BIP 141, "Transaction ID").
 */
const isNativeSegwit = (script: Uint8Array): boolean =>
  script[1] === script.length - 2 &&
  ((script[0] === 0 && script.length === 22) || ((script[0] === 0 || script[0] === 0x51) && script.length === 34));

function parse(bytes: Uint8Array): Psbt {
  try {
    return Psbt.fromBuffer(asVersion0(bytes));
  } catch (error) {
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

/** Advice on fee-bumping a funding transaction that an external wallet has signed. */
export const RAISE_FEE_ADVICE =
  'spend its change with a higher fee in the wallet that signed it (CPFP), and never replace it';
