/**
 * In lnd's watchtower protocol, the client uploads signatures rather than a complete justice transaction, and the tower
 * rebuilds the transaction. The signatures are valid only if client and tower build exactly the same transaction. This
 * code must therefore match lnd to the satoshi (lnd's `watchtower/wtclient/backup_task.go` and
 * `watchtower/lookout/justice_descriptor.go`).
 */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../protocols/crypto/witness-signature.ts';
import { RunnelError } from '../../protocols/errors.ts';
import { lowerSignatures } from '../../protocols/gossip/low-s.ts';
import { hexOf } from '../../protocols/hex.ts';
import { sumOf, type Sat, type Txid } from '../../protocols/units.ts';
import type { JusticeKit } from '../../protocols/watchtower/lnd-blob.ts';
import { BLOB_TYPES, type BlobType } from '../../protocols/watchtower/lnd-messages.ts';
import { feeOfWeight } from '../commitment/fees.ts';
import { p2wpkh, p2wsh, scriptCodeOf, toLocalScript, toRemoteAnchorsScript } from '../commitment/scripts.ts';
import { witnessSighash } from '../commitment/transaction-hash.ts';
import { outputWeight } from '../onchain/claim-transaction.ts';
import type { Outpoint } from '../onchain/claim.ts';
import { inputSighashes } from '../onchain/input-sighashes.ts';

/** The parameters shared by all justice transactions of a watchtower session. */
export interface JusticePolicy {
  readonly blobType: BlobType;
  readonly feeratePerKw: number;
}

/** What a watchtower client needs to know about the `to_local` output of a revoked commitment. */
export interface RevokedToLocal extends Outpoint {
  readonly amountSat: Sat;
  readonly witnessScript: Uint8Array;
}

/**
 * Thrown when a justice transaction cannot be built. The code gives the reason:
 *
 * - `justice_bad_payout_script`: lnd does not support this type of payout script
 * - `justice_dust`: the amount left after the fee is below the dust limit
 * - `justice_output_missing`: no output of the commitment matches the keys in the justice kit
 * - `justice_bad_signature`: the client's signature is not valid for the justice transaction
 */
export class JusticeError extends RunnelError {
  declare readonly code:
    | 'justice_bad_payout_script'
    | 'justice_dust'
    | 'justice_output_missing'
    | 'justice_bad_signature';
}

/** The fixed weight of a transaction: version, locktime, input and output counts, and the segwit marker and flag. */
const FRAME_WEIGHT = 4 * (4 + 4 + 1 + 1) + 2;
/** The weight of an input without its witness: outpoint, empty script and sequence. */
const INPUT_WEIGHT = 4 * (32 + 4 + 1 + 4);

/**
 * lnd's estimates of the witness sizes. The estimates are constants, although the real size depends on how many bytes
 * the CSV delay takes. The legacy `toLocal` estimate is one byte too low, because lnd preserves an old off-by-one
 * error.
 */
const WITNESS_WEIGHTS = {
  [BLOB_TYPES.legacy]: { toLocal: 156, toRemote: 109 },
  [BLOB_TYPES.anchors]: { toLocal: 157, toRemote: 113 },
} as const;

/**
 * Maps the length of a payout script to its dust limit: 22 bytes is P2WPKH, and 34 bytes is P2WSH or P2TR. We go by the
 * length alone because lnd's watchtower does the same.
 */
const DUST_LIMITS_SAT = new Map<number, Sat>([
  [22, 294n],
  [34, 330n],
]);

/** An input of the justice transaction. `outputScript` identifies the commitment output that the input spends. */
interface Spend {
  readonly name: 'to_local' | 'to_remote';
  readonly outputScript: Uint8Array;
  /** The script that the signature covers (BIP 143). */
  readonly scriptCode: Uint8Array;
  readonly sequence: number;
  readonly pubkey: Uint8Array;
  readonly signature: Uint8Array;
  readonly witnessAfterSignature: readonly Uint8Array[];
}

/** Returns the fee of a justice transaction, computed from the same weight estimate that lnd uses. */
export function justiceFee(policy: JusticePolicy, payoutScript: Uint8Array, withToRemote = false): Sat {
  const { toLocal, toRemote } = WITNESS_WEIGHTS[policy.blobType];
  const inputs = INPUT_WEIGHT + toLocal + (withToRemote ? INPUT_WEIGHT + toRemote : 0);
  return feeOfWeight(policy.feeratePerKw, FRAME_WEIGHT + inputs + outputWeight(payoutScript));
}

/**
 * Returns the output amount of a justice transaction, which is the sum of the inputs (`totalSat`) minus the fee.
 * Returns undefined if the output would be dust. Throws `JusticeError` if lnd's tower would refuse `payoutScript`.
 */
export function justicePayout(
  policy: JusticePolicy,
  totalSat: Sat,
  payoutScript: Uint8Array,
  withToRemote = false,
): Sat | undefined {
  const dustLimitSat = DUST_LIMITS_SAT.get(payoutScript.length);
  if (dustLimitSat === undefined) throw badPayoutScript(payoutScript);
  const payoutSat = totalSat - justiceFee(policy, payoutScript, withToRemote);
  return payoutSat < dustLimitSat ? undefined : payoutSat;
}

/**
 * Returns the unsigned justice transaction that spends only `to_local`, and the hash that the client signs with the
 * revocation key. Throws `JusticeError`.
 */
export function justiceToSign(
  policy: JusticePolicy,
  toLocal: RevokedToLocal,
  payoutScript: Uint8Array,
): { readonly transaction: Transaction; readonly sighash: Uint8Array } {
  if (!/^(0014.{40}|0020.{64}|5120.{64})$/.test(hexOf(payoutScript))) throw badPayoutScript(payoutScript);
  const transaction = unsignedJustice(policy, toLocal.txid, [{ sequence: 0, ...toLocal }], payoutScript);
  return { transaction, sighash: witnessSighash(transaction, toLocal.witnessScript, toLocal.amountSat, SIGHASH_ALL) };
}

/**
 * Returns the complete justice transaction for a revoked commitment. We verify the signatures in `kit`, because the kit
 * comes from an untrusted client. Throws `JusticeError`.
 */
export function completeJustice(policy: JusticePolicy, kit: JusticeKit, breach: Transaction): Transaction {
  const spends = [toLocalSpend(kit), ...(kit.toRemote ? [toRemoteSpend(policy.blobType, kit.toRemote)] : [])];
  // All inputs spend the same commitment, so sorting them by output index gives the BIP 69 order.
  const inputs = spends.map((spend) => locate(spend, breach)).sort((a, b) => a.outputIndex - b.outputIndex);
  const transaction = unsignedJustice(policy, breach.getHash(), inputs, kit.payoutScript);
  const sighashes = inputSighashes(transaction);
  for (const [index, input] of inputs.entries()) {
    // Like lnd's watchtower, we accept high-S signatures. Convert them to low-S, because Bitcoin nodes do not relay a
    // transaction with a high-S signature.
    const signature = Uint8Array.from(input.signature);
    lowerSignatures(signature);
    if (!secp256k1.verify(signature, sighashes(index, input.scriptCode, input.amountSat), input.pubkey)) {
      throw new JusticeError(
        'justice_bad_signature',
        `the kit's signature for ${input.name} does not fit the justice transaction at ${policy.feeratePerKw} sat/kw`,
      );
    }
    transaction.setWitness(index, [toWitnessSignature(signature, SIGHASH_ALL), ...input.witnessAfterSignature]);
  }
  return transaction;
}

function unsignedJustice(
  policy: JusticePolicy,
  breachTxid: Txid,
  inputs: readonly { readonly outputIndex: number; readonly amountSat: Sat; readonly sequence: number }[],
  payoutScript: Uint8Array,
): Transaction {
  const totalSat = sumOf(inputs.map(({ amountSat }) => amountSat));
  const payoutSat = justicePayout(policy, totalSat, payoutScript, inputs.length > 1);
  if (payoutSat === undefined) {
    throw new JusticeError(
      'justice_dust',
      `the fee at ${policy.feeratePerKw} sat/kw leaves only dust of ${totalSat} sat`,
    );
  }
  const transaction = new Transaction();
  transaction.version = 2;
  for (const { outputIndex, sequence } of inputs) transaction.addInput(breachTxid, outputIndex, sequence);
  transaction.addOutput(payoutScript, payoutSat);
  return transaction;
}

function toLocalSpend(kit: JusticeKit): Spend {
  const witnessScript = toLocalScript(kit, kit.toSelfDelay);
  return {
    name: 'to_local',
    outputScript: p2wsh(witnessScript),
    scriptCode: witnessScript,
    sequence: 0,
    pubkey: kit.revocationPubkey,
    signature: kit.toLocalSignature,
    witnessAfterSignature: [Uint8Array.of(1), witnessScript],
  };
}

function toRemoteSpend(blobType: BlobType, { pubkey, signature }: NonNullable<JusticeKit['toRemote']>): Spend {
  const signed = { name: 'to_remote', pubkey, signature } as const;
  if (blobType === BLOB_TYPES.anchors) {
    const scriptCode = toRemoteAnchorsScript(pubkey);
    return { outputScript: p2wsh(scriptCode), scriptCode, sequence: 1, witnessAfterSignature: [scriptCode], ...signed };
  }
  const scriptCode = scriptCodeOf(pubkey);
  return { outputScript: p2wpkh(pubkey), scriptCode, sequence: 0, witnessAfterSignature: [pubkey], ...signed };
}

function locate(spend: Spend, breach: Transaction): Spend & { readonly outputIndex: number; readonly amountSat: Sat } {
  const outputIndex = breach.outs.findIndex((output) => equals(output.script, spend.outputScript));
  const output = breach.outs[outputIndex];
  if (output === undefined) {
    throw new JusticeError('justice_output_missing', `the commitment has no ${spend.name} output for the kit's keys`);
  }
  return { outputIndex, amountSat: output.value, ...spend };
}

function badPayoutScript(payoutScript: Uint8Array): JusticeError {
  return new JusticeError(
    'justice_bad_payout_script',
    `expected a P2WPKH, P2WSH or P2TR payout script, got ${hexOf(payoutScript)}`,
  );
}
