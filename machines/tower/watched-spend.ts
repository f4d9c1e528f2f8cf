/**
 * A watchtower can punish a breach without knowing the channel's balances or HTLCs. Everything that a cheater collects
 * from a revoked commitment has to pass through an output with the `to_local` script. This includes HTLCs, because
 * second-stage HTLC transactions pay to the same script (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). The
 * watchtower therefore tracks the commitment's outputs and their spends, and claims every output that has the
 * `to_local` script.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import type { Sat, Txid } from '../../protocols/units.ts';
import type { WatchTerms } from '../../protocols/watchtower/own-messages.ts';
import { revealCommitmentNumber } from '../commitment/commitment-number.ts';
import { ANCHOR_SAT } from '../commitment/fees.ts';
import { derivePublicKey, deriveRevocationPublicKey } from '../commitment/keys.ts';
import { p2wsh, toLocalScript } from '../commitment/scripts.ts';
import { REPLACEABLE, type Claim, type Outpoint } from '../onchain/claim.ts';
import { usesRevocationKey } from '../onchain/spend.ts';
import { secretOf, type Revocations } from './revocations.ts';

/** Searches a block for the transaction and input that spend an outpoint. */
export type SpendFinder = (
  outpoint: Outpoint,
) => { readonly transaction: Transaction; readonly inputIndex: number } | undefined;

/** An output of the commitment transaction, or of one of its second-stage HTLC transactions. */
export interface WatchedOutput {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
  readonly height: number;
  readonly spend?: { readonly txid: Txid; readonly height: number; readonly isPenalty: boolean };
}

/** A confirmed transaction that spends the funding output. */
export interface WatchedSpend {
  readonly txid: Txid;
  readonly height: number;
  /** Undefined for a mutual close or a splice. */
  readonly commitmentNumber: number | undefined;
  /**
   * Set if the transaction is a splice. The watchtower treats a transaction as a splice if the client node has
   * registered one of the transaction's outputs as a funding output to watch.
   */
  readonly isSplice?: true | undefined;
  /**
   * Set if the peer has revoked its commitment for `commitmentNumber`. This does not prove a breach, because the
   * confirmed transaction could be the client node's own commitment with the same number. In that case, no output of
   * the transaction matches `witnessScript`.
   */
  readonly revoked?: { readonly perCommitmentSecret: Uint8Array; readonly witnessScript: Uint8Array };
  readonly outputs: readonly WatchedOutput[];
}

export function watchedSpendOf(
  { obscuringFactor }: WatchTerms,
  transaction: Transaction,
  height: number,
): WatchedSpend {
  const commitmentNumber = revealCommitmentNumber(obscuringFactor, transaction);
  const indexes = commitmentNumber === undefined ? [] : [...transaction.outs.keys()];
  const outputs = indexes.flatMap((index) => outputAt(transaction, index, height) ?? []);
  return { txid: transaction.getHash(), height, commitmentNumber, outputs };
}

/**
 * Checks whether the peer has revoked its commitment for `ending.commitmentNumber`. If so, returns a copy of `ending`
 * that includes the per-commitment secret and the `to_local` script.
 */
export function withSecret(ending: WatchedSpend, terms: WatchTerms, revocations: Revocations): WatchedSpend {
  if (ending.revoked !== undefined || ending.commitmentNumber === undefined) return ending;
  const perCommitmentSecret = secretOf(revocations, ending.commitmentNumber);
  if (perCommitmentSecret === undefined) return ending;
  const point = secp256k1.publicKey(perCommitmentSecret);
  const keys = {
    revocationPubkey: deriveRevocationPublicKey(secp256k1.publicKey(terms.revocationBasepointSecret), point),
    localDelayedPubkey: derivePublicKey(terms.delayedPaymentBasepoint, point),
  };
  return { ...ending, revoked: { perCommitmentSecret, witnessScript: toLocalScript(keys, terms.toSelfDelay) } };
}

/**
 * Records which watched outputs are spent in a block. `follow` is recursive because the same block may contain both an
 * HTLC transaction and a spend of that transaction's output.
 */
export function withBlock(ending: WatchedSpend, height: number, spendOf: SpendFinder): WatchedSpend {
  const follow = (output: WatchedOutput): WatchedOutput[] => {
    const found = output.spend === undefined ? spendOf(output.outpoint) : undefined;
    if (found === undefined) return [output];
    const { transaction, inputIndex } = found;
    const isPenalty = usesRevocationKey(transaction.ins[inputIndex]?.witness ?? []);
    const spent = { ...output, spend: { txid: transaction.getHash(), height, isPenalty } };
    // HTLC transactions are signed with SIGHASH_SINGLE, so the second-stage output has the same index as the input that
    // spends the HTLC.
    const secondStage = isOfCommitment(output, ending) ? outputAt(transaction, inputIndex, height) : undefined;
    return secondStage === undefined ? [spent] : [spent, ...follow(secondStage)];
  };
  return { ...ending, outputs: ending.outputs.flatMap(follow) };
}

/**
 * Handles a reorg by undoing all blocks at or above `height`. Returns undefined if the spend of the funding output was
 * itself in one of those blocks.
 */
export function withoutBlock(ending: WatchedSpend, height: number): WatchedSpend | undefined {
  if (ending.height >= height) return undefined;
  const outputs = ending.outputs
    .filter((output) => output.height < height)
    .map(({ spend, ...output }) => (spend !== undefined && spend.height < height ? { ...output, spend } : output));
  return { ...ending, outputs };
}

/**
 * Returns all outputs with the revoked `to_local` script, including spent outputs. The cheating peer can spend such an
 * output after the CSV delay.
 */
export function cheatersOutputs({ revoked, outputs }: WatchedSpend): WatchedOutput[] {
  if (revoked === undefined) return [];
  const script = p2wsh(revoked.witnessScript);
  return outputs.filter((output) => equals(output.script, script));
}

/**
 * Returns claims for the outputs that the revocation key can spend now (BOLT 5, "Revoked Transaction Close Handling").
 */
export function penaltyClaims(ending: WatchedSpend, { toSelfDelay }: WatchTerms): Claim[] {
  const { revoked } = ending;
  if (revoked === undefined) return [];
  return cheatersOutputs(ending)
    .filter(({ spend }) => spend === undefined)
    .map(({ outpoint, amountSat, height }) => ({
      outpoint,
      amountSat,
      witnessScript: revoked.witnessScript,
      sequence: REPLACEABLE,
      lockTime: 0,
      witness: { kind: 'revoked_delayed', perCommitmentSecret: revoked.perCommitmentSecret },
      pairedOutput: undefined,
      isContested: false,
      deadline: height + toSelfDelay,
    }));
}

/**
 * Returns whether the watchtower can forget the channel, assuming that blocks up to `height` are final. For a revoked
 * commitment, we wait until all of its watched outputs are spent, because any unspent output could be an HTLC that the
 * cheater can still claim.
 */
export function isSettledAt(ending: WatchedSpend, height: number): boolean {
  if (ending.height > height) return false;
  if (ending.revoked === undefined) return true;
  const concerning = [...ending.outputs.filter((output) => isOfCommitment(output, ending)), ...cheatersOutputs(ending)];
  return concerning.every(({ spend }) => spend !== undefined && spend.height <= height);
}

const isOfCommitment = ({ outpoint }: WatchedOutput, { txid }: WatchedSpend): boolean => equals(outpoint.txid, txid);

/**
 * Returns the output at `outputIndex` if it needs watching. Only HTLC and `to_local` outputs matter, so the result is
 * undefined for an anchor or a non-P2WSH output.
 */
function outputAt(transaction: Transaction, outputIndex: number, height: number): WatchedOutput | undefined {
  const output = transaction.outs[outputIndex];
  if (output?.script.length !== 34 || output.script[0] !== 0 || output.value === ANCHOR_SAT) return undefined;
  const outpoint = { txid: transaction.getHash(), outputIndex };
  return { outpoint, amountSat: output.value, script: Uint8Array.from(output.script), height };
}
