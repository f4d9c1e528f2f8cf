import { opcodes, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { hash256 } from '../../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayHash } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import {
  type Instruction,
  isPayToScriptHash,
  isPushOnly,
  lastPush,
  parseScript,
  witnessProgram,
} from '../../../bitcoin/script/parse.ts';
import { RejectedError } from '../rejection.ts';
import { MAX_BLOCK_WEIGHT, MAX_MONEY_SAT, WITNESS_SCALE_FACTOR } from './params.ts';

/** Holds a transaction with the facts about it that are needed often. Ids are hex in display order. */
export interface ChainTransaction {
  readonly transaction: Transaction;
  readonly raw: Uint8Array;
  readonly txid: DisplayTxid;
  readonly wtxid: string;
  readonly isCoinbase: boolean;
  readonly strippedSize: number;
  readonly weight: number;
  /** The key of the output that each input spends, in the form of `outpointKey`. */
  readonly spends: readonly string[];
}

/** Thrown when bytes are not a transaction in Bitcoin's serialization. */
export class TransactionDecodeError extends RunnelError {
  constructor(reason: string, options?: ErrorOptions) {
    super('transaction_decode', `expected a serialized Bitcoin transaction: ${reason}`, {}, options);
  }
}

/** Names one output: `<txid>:<index>`. */
export function outpointKey(txid: DisplayTxid, index: number): string {
  return `${txid}:${index}`;
}

/**
 * Parses exactly one transaction. Throws `TransactionDecodeError` for anything that Bitcoin would not serialize in the
 * same bytes.
 */
export function decodeTransaction(raw: Uint8Array): ChainTransaction {
  let transaction: Transaction;
  try {
    transaction = Transaction.fromBuffer(raw);
  } catch (cause) {
    throw new TransactionDecodeError(cause instanceof Error ? cause.message : 'unreadable', { cause });
  }
  return describeTransaction(transaction, raw);
}

/** Describes a transaction that is already parsed. If `raw` is given, it must be the transaction's serialization. */
export function describeTransaction(transaction: Transaction, raw?: Uint8Array): ChainTransaction {
  const serialized = transaction.toBuffer();
  if (raw !== undefined && !equals(serialized, raw)) {
    throw new TransactionDecodeError('its lengths are not encoded in their shortest form');
  }
  const txid = transaction.getId();
  const strippedSize = transaction.byteLength(false);
  return {
    transaction,
    raw: serialized,
    txid,
    wtxid: transaction.hasWitnesses() ? displayHash(hash256(serialized)) : txid,
    isCoinbase: isCoinbase(transaction),
    strippedSize,
    weight: strippedSize * (WITNESS_SCALE_FACTOR - 1) + serialized.length,
    spends: transaction.ins.map(({ hash, index }) => outpointKey(displayHash(hash), index)),
  };
}

/** Checks a transaction by itself, without the coins that it spends. Throws `RejectedError`. */
export function checkTransaction({ transaction, isCoinbase: coinbase, strippedSize, spends }: ChainTransaction): void {
  const { ins, outs } = transaction;
  if (ins.length === 0) throw new RejectedError('consensus', 'bad-txns-vin-empty');
  if (outs.length === 0) throw new RejectedError('consensus', 'bad-txns-vout-empty');
  if (strippedSize * WITNESS_SCALE_FACTOR > MAX_BLOCK_WEIGHT) throw new RejectedError('consensus', 'bad-txns-oversize');
  let totalSat = 0n;
  for (const { value } of outs) {
    if (value < 0n) throw new RejectedError('consensus', 'bad-txns-vout-negative');
    if (value > MAX_MONEY_SAT) throw new RejectedError('consensus', 'bad-txns-vout-toolarge');
    totalSat += value;
    if (totalSat > MAX_MONEY_SAT) throw new RejectedError('consensus', 'bad-txns-txouttotal-toolarge');
  }
  if (new Set(spends).size !== spends.length) throw new RejectedError('consensus', 'bad-txns-inputs-duplicate');
  if (coinbase) {
    const length = ins[0]?.script.length ?? 0;
    if (length < 2 || length > 100) throw new RejectedError('consensus', 'bad-cb-length');
  } else if (ins.some(isNullInput)) {
    throw new RejectedError('consensus', 'bad-txns-prevout-null');
  }
}

/** Tells whether the only input spends nothing. bitcoinjs-lib's own `isCoinbase` ignores the output index. */
function isCoinbase({ ins }: Transaction): boolean {
  const [input] = ins;
  return ins.length === 1 && input !== undefined && isNullInput(input);
}

function isNullInput({ hash, index }: { hash: Uint8Array; index: number }): boolean {
  return index === 0xffffffff && hash.every((byte) => byte === 0);
}

const MULTISIG_SIGOPS = 20;

/**
 * Returns the number of signature checks in a script. With `accurate`, a multisig counts as the number of keys in front
 * of it, as in P2SH and witness scripts. Otherwise it counts as 20.
 */
export function countSigops(script: Uint8Array, accurate: boolean): number {
  let count = 0;
  let previous: Instruction | undefined;
  for (const instruction of parseScript(script).instructions) {
    const { opcode } = instruction;
    if (opcode === opcodes.OP_CHECKSIG || opcode === opcodes.OP_CHECKSIGVERIFY) count++;
    if (opcode === opcodes.OP_CHECKMULTISIG || opcode === opcodes.OP_CHECKMULTISIGVERIFY) {
      const keys = previous === undefined ? 0 : previous.opcode - opcodes.OP_1 + 1;
      count += accurate && keys >= 1 && keys <= 16 ? keys : MULTISIG_SIGOPS;
    }
    previous = instruction;
  }
  return count;
}

/**
 * Returns the signature checks in the transaction's own scripts, without those that it spends, in BIP 141's weighted
 * cost.
 */
export function legacySigopsCost({ transaction }: ChainTransaction): number {
  const scripts = [...transaction.ins, ...transaction.outs].map(({ script }) => countSigops(script, false));
  return scripts.reduce((sum, count) => sum + count, 0) * WITNESS_SCALE_FACTOR;
}

/**
 * Returns all signature checks of a transaction, in BIP 141's weighted cost. `spentScripts[i]` is the script that input
 * i spends.
 */
export function sigopsCost(transaction: ChainTransaction, spentScripts: readonly Uint8Array[]): number {
  let cost = legacySigopsCost(transaction);
  if (transaction.isCoinbase) return cost;
  for (const [i, { script: scriptSig, witness }] of transaction.transaction.ins.entries()) {
    let spent = spentScripts[i] ?? new Uint8Array(0);
    if (isPayToScriptHash(spent) && isPushOnly(scriptSig)) {
      const redeemScript = lastPush(scriptSig) ?? new Uint8Array(0);
      cost += countSigops(redeemScript, true) * WITNESS_SCALE_FACTOR;
      spent = redeemScript;
    }
    cost += witnessSigops(spent, witness);
  }
  return cost;
}

function witnessSigops(script: Uint8Array, witness: readonly Uint8Array[]): number {
  const program = witnessProgram(script);
  if (program?.version !== 0) return 0;
  if (program.program.length === 20) return 1;
  const witnessScript = witness.at(-1);
  return program.program.length === 32 && witnessScript !== undefined ? countSigops(witnessScript, true) : 0;
}
