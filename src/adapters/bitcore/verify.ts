import { concat, equals } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import type { ScriptError } from '../../bitcoin/script/errors.ts';
import { ScriptFlag } from '../../bitcoin/script/flags.ts';
import { type WitnessProgram, isPayToScriptHash, isPushOnly, witnessProgram } from '../../bitcoin/script/parse.ts';
import { verifyKeyPath } from '../../bitcoin/script/taproot.ts';
import type { ScriptInput } from '../../bitcoin/script/verifier.ts';
import { evaluateScript, isTrue } from './interpreter.ts';

const MAX_ELEMENT_SIZE = 520;

/**
 * Checks whether `input` may spend an output with script `scriptPubKey`, by running the input's scriptSig and witness
 * against it (Bitcoin Core's VerifyScript; BIPs 16, 141 and 341). Returns undefined if it may, and the reason if not.
 *
 * A Taproot spend by a script path always fails, so that the embedded chain mines no block that bitcoind would refuse.
 * Anyone can spend the witness programs that no soft fork has defined yet, unless the flags discourage it.
 */
export function verifyScript(scriptPubKey: Uint8Array, flags: number, input: ScriptInput): ScriptError | undefined {
  const spender = input.transaction.ins[input.index];
  if (spender === undefined) return 'UNKNOWN_ERROR';
  const { script: scriptSig, witness } = spender;
  if ((flags & ScriptFlag.SIGPUSHONLY) !== 0 && !isPushOnly(scriptSig)) return 'SIG_PUSHONLY';

  const pushed = evaluateScript(scriptSig, [], flags, input, 'base');
  if (!pushed.ok) return pushed.error;
  const result = evaluateScript(scriptPubKey, pushed.stack, flags, input, 'base');
  if (!result.ok) return result.error;
  if (!endsTrue(result.stack)) return 'EVAL_FALSE';
  let stack = result.stack;
  let hadWitness = false;

  const native = (flags & ScriptFlag.WITNESS) !== 0 ? witnessProgram(scriptPubKey) : undefined;
  if (native !== undefined) {
    hadWitness = true;
    if (scriptSig.length !== 0) return 'WITNESS_MALLEATED';
    const error = verifyNativeWitness(native, witness, flags, input);
    if (error !== undefined) return error;
    stack = stack.slice(0, 1);
  }

  if ((flags & ScriptFlag.P2SH) !== 0 && isPayToScriptHash(scriptPubKey)) {
    if (!isPushOnly(scriptSig)) return 'SIG_PUSHONLY';
    const redeemScript = pushed.stack.at(-1) ?? new Uint8Array(0);
    const redeemed = evaluateScript(redeemScript, pushed.stack.slice(0, -1), flags, input, 'base');
    if (!redeemed.ok) return redeemed.error;
    if (!endsTrue(redeemed.stack)) return 'EVAL_FALSE';
    stack = redeemed.stack;

    const nested = (flags & ScriptFlag.WITNESS) !== 0 ? witnessProgram(redeemScript) : undefined;
    if (nested !== undefined) {
      hadWitness = true;
      const onlyRedeemScript = concat([Uint8Array.of(redeemScript.length), redeemScript]);
      if (!equals(scriptSig, onlyRedeemScript)) return 'WITNESS_MALLEATED_P2SH';
      const error = verifyWitness(nested, witness, flags, input);
      if (error !== undefined) return error;
      stack = stack.slice(0, 1);
    }
  }

  if ((flags & ScriptFlag.CLEANSTACK) !== 0 && stack.length !== 1) return 'CLEANSTACK';
  if ((flags & ScriptFlag.WITNESS) !== 0 && !hadWitness && witness.length > 0) return 'WITNESS_UNEXPECTED';
  return undefined;
}

/** Taproot and pay-to-anchor exist only as native outputs. Inside P2SH, they are undefined witness programs. */
function verifyNativeWitness(
  native: WitnessProgram,
  witness: readonly Uint8Array[],
  flags: number,
  input: ScriptInput,
): ScriptError | undefined {
  if (isPayToAnchor(native)) return undefined;
  if (native.version !== 1 || native.program.length !== 32) return verifyWitness(native, witness, flags, input);
  if (input.keyPathSighashes === undefined) return 'UNKNOWN_ERROR';
  return verifyKeyPath(native.program, witness, input.index, input.keyPathSighashes);
}

/** Tells whether an output is a pay-to-anchor (version 1, program 4e73). Anyone can spend it to pay a fee. */
function isPayToAnchor({ version, program }: WitnessProgram): boolean {
  return version === 1 && program.length === 2 && program[0] === 0x4e && program[1] === 0x73;
}

function verifyWitness(
  { version, program }: WitnessProgram,
  witness: readonly Uint8Array[],
  flags: number,
  input: ScriptInput,
): ScriptError | undefined {
  if (version !== 0) {
    const discouraged = (flags & ScriptFlag.DISCOURAGE_UPGRADABLE_WITNESS_PROGRAM) !== 0;
    return discouraged ? 'DISCOURAGE_UPGRADABLE_WITNESS_PROGRAM' : undefined;
  }
  if (program.length === 32) {
    const witnessScript = witness.at(-1);
    if (witnessScript === undefined) return 'WITNESS_PROGRAM_WITNESS_EMPTY';
    if (!equals(sha256(witnessScript), program)) return 'WITNESS_PROGRAM_MISMATCH';
    return runWitnessScript(witnessScript, witness.slice(0, -1), flags, input);
  }
  if (program.length === 20) {
    if (witness.length !== 2) return 'WITNESS_PROGRAM_MISMATCH';
    const payToPubkeyHash = concat([Uint8Array.of(0x76, 0xa9, 0x14), program, Uint8Array.of(0x88, 0xac)]);
    return runWitnessScript(payToPubkeyHash, witness, flags, input);
  }
  return 'WITNESS_PROGRAM_WRONG_LENGTH';
}

function runWitnessScript(
  script: Uint8Array,
  stack: readonly Uint8Array[],
  flags: number,
  input: ScriptInput,
): ScriptError | undefined {
  if (stack.some(({ length }) => length > MAX_ELEMENT_SIZE)) return 'PUSH_SIZE';
  const result = evaluateScript(script, stack, flags, input, 'witness_v0');
  if (!result.ok) return result.error;
  if (result.stack.length !== 1) return 'CLEANSTACK';
  return endsTrue(result.stack) ? undefined : 'EVAL_FALSE';
}

function endsTrue(stack: readonly Uint8Array[]): boolean {
  const top = stack.at(-1);
  return top !== undefined && isTrue(top);
}
