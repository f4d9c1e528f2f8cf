/** Checks the signature of a signet block (BIP 325). Anybody can afford a signet's work, so only this proves a block. */
import { opcodes, script as scripts, Transaction } from 'bitcoinjs-lib';
import { BufferReader } from 'bitcoinjs-lib/src/bufferutils';
import { fastMerkleRoot } from 'bitcoinjs-lib/src/merkle';
import { concat, equals } from 'uint8arrays';
import type { Header } from '../../../protocols/bitcoin/header.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { witnessCommitmentIndex } from '../chain/witness-commitment.ts';
import { parseScript, pushedElement } from '../script/parse.ts';
import { signatureHash } from '../script/sighash.ts';
import { verifyEcdsa } from '../script/signature.ts';

/** The push that holds the solution begins with these bytes. */
const SIGNET_HEADER = bytesOf('ecc7daa2');

/**
 * Tells whether the block is signed as the challenge demands. The caller must have checked that the header commits to
 * the transactions. The first block of a signet has no solution, and must not be checked.
 *
 * The challenge must be a bare multisig, as that of the default signet is, and the solution must only push data, as
 * those of Bitcoin Core's miner do. Anything else is refused.
 */
export function hasSignetSolution(
  challenge: Uint8Array,
  header: Header,
  transactions: readonly Transaction[],
): boolean {
  const [coinbase, ...others] = transactions;
  const multisig = readMultisig(challenge);
  const parts = coinbase && splitCoinbase(coinbase);
  if (multisig === undefined || parts === undefined) return false;
  // OP_CHECKMULTISIG takes one more element than it has signatures, and BIP 147 demands that it is empty.
  const [dummy, ...signatures] = readSolution(parts.solution)?.slice(-multisig.required - 1) ?? [];
  if (dummy?.length !== 0 || signatures.length !== multisig.required) return false;
  const txids = [parts.unsigned, ...others].map((each) => each.getHash());
  const spending = spendOfChallenge(challenge, header, fastMerkleRoot(txids, hash256));
  // The signatures are in the order of their keys.
  let signed = 0;
  for (const key of multisig.keys) {
    const hashType = signatures[signed]?.at(-1);
    if (hashType === undefined) break;
    const hash = signatureHash(spending, 0, challenge, hashType, 'base', 0n);
    if (verifyEcdsa((signatures[signed] as Uint8Array).subarray(0, -1), key, hash)) signed++;
  }
  return signed === multisig.required;
}

/** Tells whether `hasSignetSolution` can check the blocks of this challenge. */
export const isCheckable = (challenge: Uint8Array): boolean => readMultisig(challenge) !== undefined;

function readMultisig(challenge: Uint8Array): { required: number; keys: Uint8Array[] } | undefined {
  const { instructions } = parseScript(challenge);
  const keys = instructions.slice(1, -2).flatMap(({ data }) => (data === undefined ? [] : [data]));
  const required = (challenge[0] ?? 0) - opcodes.OP_1 + 1;
  if (required < 1 || required > keys.length || keys.length > 16) return undefined;
  const [m, n] = [opcodes.OP_1 + required - 1, opcodes.OP_1 + keys.length - 1];
  return equals(challenge, scripts.compile([m, ...keys, n, opcodes.OP_CHECKMULTISIG])) ? { required, keys } : undefined;
}

/** Takes the solution out of the witness commitment. The signature covers the coinbase that remains. */
function splitCoinbase(coinbase: Transaction): { solution: Uint8Array; unsigned: Transaction } | undefined {
  const unsigned = coinbase.clone();
  const output = unsigned.outs[witnessCommitmentIndex(coinbase)];
  if (output === undefined) return undefined;
  const { instructions } = parseScript(output.script);
  const { length } = SIGNET_HEADER;
  const found = instructions.find(
    ({ data }) => data !== undefined && data.length > length && equals(data.subarray(0, length), SIGNET_HEADER),
  );
  if (found?.data === undefined) return undefined;
  output.script = concat(
    instructions.map((each) => {
      if (each === found) return pushOf(SIGNET_HEADER);
      return each.data === undefined || each.data.length === 0 ? Uint8Array.of(each.opcode) : pushOf(each.data);
    }),
  );
  return { solution: found.data.subarray(length), unsigned };
}

/** Bitcoin Core writes each push again with the shortest length, but never as a number's opcode. */
const pushOf = (data: Uint8Array): Uint8Array =>
  data.length === 1 ? Uint8Array.of(1, ...data) : scripts.compile([data]);

/** Returns the stack that a solution leaves. A solution is a scriptSig and a witness, which a bare script must not have. */
function readSolution(solution: Uint8Array): Uint8Array[] | undefined {
  try {
    const reader = new BufferReader(solution);
    const scriptSig = reader.readVarSlice();
    const { instructions, end } = parseScript(scriptSig);
    const stack = instructions.map(pushedElement);
    const hasNoWitness = equals(solution.subarray(reader.offset), Uint8Array.of(0));
    return hasNoWitness && end === scriptSig.length && stack.every((each) => each !== undefined) ? stack : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the transaction that BIP 325 calls `to_sign`. It commits to all of the header but the bits and the nonce. */
function spendOfChallenge(challenge: Uint8Array, { bytes }: Header, merkleRoot: Uint8Array): Transaction {
  const blockData = concat([bytes.subarray(0, 36), merkleRoot, bytes.subarray(68, 72)]);
  const [toSpend, toSign] = [new Transaction(), new Transaction()];
  toSpend.version = toSign.version = 0;
  toSpend.addInput(new Uint8Array(32), 0xffff_ffff, 0, scripts.compile([opcodes.OP_0, blockData]));
  toSpend.addOutput(challenge, 0n);
  toSign.addInput(toSpend.getHash(), 0, 0);
  toSign.addOutput(Uint8Array.of(opcodes.OP_RETURN), 0n);
  return toSign;
}
