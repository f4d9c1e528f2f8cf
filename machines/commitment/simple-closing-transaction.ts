import { opcodes } from 'bitcoinjs-lib';
import { toSatFloor, type Sat } from '../../protocols/units.ts';
import {
  assembleClosing,
  closingRelayFee,
  isValidShutdownScript,
  type BuiltClosing,
  type ClosingFunds,
} from './closing-transaction.ts';
import { CommitmentError } from './errors.ts';

/**
 * The variants of a closing transaction, which differ in the outputs that they include. Each variant has its own
 * signature record in `closing_tlvs`.
 */
export const closingVariants = ['closerOutputOnly', 'closeeOutputOnly', 'closerAndCloseeOutputs'] as const;
export type ClosingVariant = (typeof closingVariants)[number];

/**
 * The terms of a `closing_complete` message. The sender is called the closer, and pays the fee. The recipient is called
 * the closee.
 */
export interface CloseTerms {
  readonly closer: 'local' | 'remote';
  readonly closerScriptpubkey: Uint8Array;
  readonly closeeScriptpubkey: Uint8Array;
  readonly feeSatoshis: Sat;
  readonly locktime: number;
}

/** The sequence of the closing transaction's input. This value signals RBF (BOLT 3, "Closing Transaction"). */
export const SIMPLE_CLOSE_SEQUENCE = 0xfffffffd;

type Output = Omit<BuiltClosing['outputs'][number], 'index'>;

/**
 * Returns the outputs of both the closer and the closee, without removing dust outputs (BOLT 3, "Closing Transaction").
 * Throws `CommitmentError` with the code `close_fee_exceeds_balance` when the closer cannot pay the fee.
 */
export function simpleOutputs(
  { localMsat, remoteMsat }: Pick<ClosingFunds, 'localMsat' | 'remoteMsat'>,
  { closer, closerScriptpubkey, closeeScriptpubkey, feeSatoshis }: CloseTerms,
): { readonly closer: Output; readonly closee: Output } {
  const balances = { local: toSatFloor(localMsat), remote: toSatFloor(remoteMsat) };
  if (feeSatoshis > balances[closer]) {
    throw new CommitmentError(
      'close_fee_exceeds_balance',
      `expected a fee from 0 to the closer's ${balances[closer]} sat, got ${feeSatoshis} sat`,
      { feeSatoshis, closerSatoshis: balances[closer] },
    );
  }
  const output = (payee: Output['payee'], scriptPubkey: Uint8Array, paysSat: Sat): Output => ({
    payee,
    scriptPubkey,
    amountSat: scriptPubkey[0] === opcodes.OP_RETURN ? 0n : balances[payee] - paysSat,
  });
  return {
    closer: output(closer, closerScriptpubkey, feeSatoshis),
    closee: output(closer === 'local' ? 'remote' : 'local', closeeScriptpubkey, 0n),
  };
}

/**
 * Builds the closing transaction for `closing_complete` and `closing_sig`. Throws `CommitmentError` if the closer
 * cannot pay the fee.
 */
export function buildSimpleClosing(funds: ClosingFunds, terms: CloseTerms, variant: ClosingVariant): BuiltClosing {
  const { closer, closee } = simpleOutputs(funds, terms);
  const outputs = { closerOutputOnly: [closer], closeeOutputOnly: [closee], closerAndCloseeOutputs: [closer, closee] };
  return assembleClosing(funds, outputs[variant], SIMPLE_CLOSE_SEQUENCE, terms.locktime);
}

/**
 * Returns the dust threshold for `script`. Bitcoin nodes do not relay a transaction that pays a smaller amount to that
 * script (BOLT 3, "Dust Limits").
 */
export function dustThreshold(script: Uint8Array): Sat {
  const [first, second, third, fourth] = script;
  if (first === opcodes.OP_RETURN) return 0n;
  if (!isValidShutdownScript(script, { anySegwit: true })) return first === opcodes.OP_HASH160 ? 540n : 546n;
  if (first === opcodes.OP_0) return second === 20 ? 294n : 330n;
  const isAnchor = first === opcodes.OP_1 && second === 2 && third === 0x4e && fourth === 0x73;
  return isAnchor ? 240n : 354n;
}

export const isDust = ({ amountSat, scriptPubkey }: Output): boolean => amountSat < dustThreshold(scriptPubkey);

/**
 * Returns the minimum relay fee of a closing transaction. This amount is also the minimum fee increase if the
 * transaction replaces an earlier one by RBF.
 */
export const relayFeeOf = ({ outputs }: BuiltClosing): Sat =>
  closingRelayFee(outputs.map(({ scriptPubkey }) => scriptPubkey));

/**
 * Returns whether Bitcoin nodes would relay the closing transaction. Note that the closee must sign even a transaction
 * that would not be relayed.
 */
export const isRelayed = (built: BuiltClosing): boolean =>
  built.feeSatoshis >= relayFeeOf(built) && !built.outputs.some(isDust);

/**
 * Returns whether a script is an `OP_RETURN` with one push of 6 to 80 bytes. A side uses such a script to give its
 * balance to the miners (BOLT 2, "Closing Initiation: shutdown").
 */
export function isOpReturnScript(script: Uint8Array): boolean {
  const [first, push = 0, length = 0] = script;
  if (first !== opcodes.OP_RETURN) return false;
  if (push === opcodes.OP_PUSHDATA1) return length >= 76 && length <= 80 && script.length === length + 3;
  return push >= 6 && push <= 75 && script.length === push + 2;
}
