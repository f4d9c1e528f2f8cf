/**
 * A watchtower does not need to know a channel's balances or HTLCs. A cheater can collect funds from a revoked
 * commitment only through its `to_local` script, which is used both in the commitment and in its HTLC transactions
 * (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). So the watchtower follows the commitment's outputs on chain,
 * and claims every output with that script.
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

/** An output of the commitment, or of an HTLC transaction that spends one. */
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
   * The transaction is a splice: the watchtower watches one of its outputs as another funding output of the same node.
   */
  readonly isSplice?: true | undefined;
  /**
   * Set if the peer has revoked this commitment number. The transaction could still be the node's own commitment with
   * the same number, in which case no output matches the script.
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

/** Adds the commitment's secret and script, if the peer has revoked it. */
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
 * Records a block's spends of the watched outputs. One block may contain both an HTLC transaction and the spend of its
 * output.
 */
export function withBlock(ending: WatchedSpend, height: number, spendOf: SpendFinder): WatchedSpend {
  const follow = (output: WatchedOutput): WatchedOutput[] => {
    const found = output.spend === undefined ? spendOf(output.outpoint) : undefined;
    if (found === undefined) return [output];
    const { transaction, inputIndex } = found;
    const isPenalty = usesRevocationKey(transaction.ins[inputIndex]?.witness ?? []);
    const spent = { ...output, spend: { txid: transaction.getHash(), height, isPenalty } };
    // An HTLC transaction has its output at the index of its input, since it is signed with SIGHASH_SINGLE.
    const secondStage = isOfCommitment(output, ending) ? outputAt(transaction, inputIndex, height) : undefined;
    return secondStage === undefined ? [spent] : [spent, ...follow(secondStage)];
  };
  return { ...ending, outputs: ending.outputs.flatMap(follow) };
}

/**
 * Undoes the blocks from this height on after a reorg. Returns undefined if they contained the spend of the funding
 * output itself.
 */
export function withoutBlock(ending: WatchedSpend, height: number): WatchedSpend | undefined {
  if (ending.height >= height) return undefined;
  const outputs = ending.outputs
    .filter((output) => output.height < height)
    .map(({ spend, ...output }) => (spend !== undefined && spend.height < height ? { ...output, spend } : output));
  return { ...ending, outputs };
}

/** Returns the outputs that pay the cheater after its delay, spent or not. */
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
 * Returns whether the watchtower can forget the channel, assuming that blocks up to `height` are final. Every watched
 * output of a revoked commitment must be spent, since it could be an HTLC that the cheater can still claim.
 */
export function isSettledAt(ending: WatchedSpend, height: number): boolean {
  if (ending.height > height) return false;
  if (ending.revoked === undefined) return true;
  const concerning = [...ending.outputs.filter((output) => isOfCommitment(output, ending)), ...cheatersOutputs(ending)];
  return concerning.every(({ spend }) => spend !== undefined && spend.height <= height);
}

const isOfCommitment = ({ outpoint }: WatchedOutput, { txid }: WatchedSpend): boolean => equals(outpoint.txid, txid);

/**
 * Returns the output to watch. Returns undefined for anchors and non-P2WSH outputs, which can be neither HTLCs nor
 * `to_local`.
 */
function outputAt(transaction: Transaction, outputIndex: number, height: number): WatchedOutput | undefined {
  const output = transaction.outs[outputIndex];
  if (output?.script.length !== 34 || output.script[0] !== 0 || output.value === ANCHOR_SAT) return undefined;
  const outpoint = { txid: transaction.getHash(), outputIndex };
  return { outpoint, amountSat: output.value, script: Uint8Array.from(output.script), height };
}
