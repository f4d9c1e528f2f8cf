/** Checks the witnesses that spend a commitment's outputs against BOLT 3's scripts. */
import { opcodes, script as scripts, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { scriptCodeOf } from '../../../../machines/commitment/scripts.ts';
import type { InputSighashes } from '../../../../machines/onchain/input-sighashes.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { usesRevocationKey } from '../../../../machines/onchain/spend.ts';
import { hash160 } from '../../../../protocols/crypto/hash.ts';
import { SIGHASH_ALL } from '../../../../protocols/crypto/witness-signature.ts';
import { verifyEcdsa } from '../../../bitcoin/script/signature.ts';

/** The branch of a script that a witness takes. `key` is the ordinary spend of a balance by its owner. */
export type SpendPath = 'key' | 'revocation' | 'preimage' | 'timeout';

export interface SpendingInput {
  readonly transaction: Transaction;
  readonly index: number;
  readonly sighashes: InputSighashes;
}

const KEY_BYTES = 33;
const HASH160_BYTES = 20;
const PREIMAGE_BYTES = 32;
/** BIP 68: a sequence with this bit enforces no delay, and only its low 16 bits count blocks. */
const NO_DELAY = 0x8000_0000;
const DELAY_MASK = 0xffff;

/**
 * Returns the path that an input takes, or undefined if its witness does not satisfy the output's script. A miner may
 * confirm any witness that consensus allows, so this applies no relay policy.
 */
export function pathOf({ kind, witnessScript, amountSat }: OutputRow, input: SpendingInput): SpendPath | undefined {
  const { transaction, index, sighashes } = input;
  const { witness = [], sequence = 0 } = transaction.ins[index] ?? {};
  if (!equals(witness.at(-1) ?? new Uint8Array(), witnessScript)) return undefined;
  const code = witnessScript.length === KEY_BYTES ? [witnessScript] : (scripts.decompile(witnessScript) ?? []);
  const pushed = (length: number): Uint8Array[] =>
    code.flatMap((chunk) => (typeof chunk !== 'number' && chunk.length === length ? [chunk] : []));
  const [firstKey, secondKey] = pushed(KEY_BYTES);
  const isSigned = (place: number, key: Uint8Array | undefined): boolean => {
    const signature = witness[place] ?? new Uint8Array();
    const type = signature.at(-1) ?? 0;
    const scriptCode = scriptCodeOf(witnessScript);
    const hash =
      type === SIGHASH_ALL
        ? sighashes(index, scriptCode, amountSat)
        : transaction.hashForWitnessV0(index, scriptCode, amountSat, type);
    return key !== undefined && verifyEcdsa(signature.subarray(0, -1), key, hash);
  };
  const delay = numberBefore(code, opcodes.OP_CHECKSEQUENCEVERIFY);
  const hasWaited = delay === undefined || (sequence < NO_DELAY && (sequence & DELAY_MASK) >= delay);
  const pathIf = (holds: boolean, path: SpendPath): SpendPath | undefined => (holds ? path : undefined);

  if (kind === 'to_remote') return pathIf(witness.length === 2 && hasWaited && isSigned(0, firstKey), 'key');
  if (kind !== 'htlc' && kind !== 'revoked_htlc') {
    if (witness.length !== 3) return undefined;
    return usesRevocationKey(witness)
      ? pathIf(isSigned(0, firstKey), 'revocation')
      : pathIf(hasWaited && isSigned(0, secondKey), 'key');
  }
  const [revocationHash = new Uint8Array(), paymentHash = new Uint8Array()] = pushed(HASH160_BYTES);
  const selector = witness.at(-2) ?? new Uint8Array();
  if (equals(hash160(selector), revocationHash))
    return pathIf(witness.length === 3 && isSigned(0, selector), 'revocation');
  const hasPreimage = selector.length === PREIMAGE_BYTES;
  if (!hasWaited || (hasPreimage && !equals(hash160(selector), paymentHash))) return undefined;
  // Only the script of a received HTLC has an expiry. Its owner needs both signatures to succeed, and the owner of an
  // offered HTLC needs both to time it out.
  const expiry = numberBefore(code, opcodes.OP_CHECKLOCKTIMEVERIFY);
  const isValid =
    hasPreimage === (expiry !== undefined)
      ? witness.length === 5 && isSigned(1, firstKey) && isSigned(2, secondKey)
      : witness.length === 3 && isSigned(0, firstKey) && transaction.locktime >= (expiry ?? 0);
  return pathIf(isValid, hasPreimage ? 'preimage' : 'timeout');
}

/** Returns the operand of a timelock, or undefined if the script has no such lock. */
function numberBefore(code: readonly (number | Uint8Array)[], opcode: number): number | undefined {
  const operand = code[code.indexOf(opcode) - 1];
  if (typeof operand === 'number') return operand === opcodes.OP_0 ? 0 : operand - opcodes.OP_1 + 1;
  return operand && scripts.number.decode(operand, 5);
}
