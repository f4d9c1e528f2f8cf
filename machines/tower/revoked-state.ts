/**
 * A tower of somebody else gets a signed penalty for each revoked commitment. These functions say what a node must keep
 * of a commitment to sign that later, and at which feerate.
 */
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { sumOf, toSatFloor, type Sat, type Txid } from '../../protocols/units.ts';
import type { JusticeKit } from '../../protocols/watchtower/lnd-blob.ts';
import { BLOB_TYPES } from '../../protocols/watchtower/lnd-messages.ts';
import { commitmentSpec } from '../channel/commitments/balances.ts';
import { previousRemoteCommitment } from '../channel/commitments/requests.ts';
import { isAwaitingRevocation, negotiated } from '../channel/context.ts';
import type { ChannelData, NegotiatedChannel } from '../channel/data.ts';
import { formatOf } from '../channel/opening/channel-type.ts';
import { buildCommitment } from '../commitment/commitment-transaction.ts';
import { deriveCommitmentKeys } from '../commitment/keys.ts';
import { toLocalScript } from '../commitment/scripts.ts';
import { lookupSecret, secretIndex } from '../commitment/secrets.ts';
import type { HtlcRows } from '../htlc/htlc-table.ts';
import { onFundingsToRevoke } from './covered-fundings.ts';
import { justiceFee, justicePayout, justiceToSign, type JusticePolicy } from './lnd-justice.ts';

/** A session fixes the feerate of its penalties, and the tower cannot raise it. These are 100, 30 and 10 sat/vB. */
export const SESSION_FEERATES_PER_KW = [25_000, 7_500, 2_500] as const;

/** A penalty may cost up to this part of what it saves, unless the cheapest one costs more. */
const FEE_DIVISOR = 10n;

/** The fee depends only on the length of the payout script, and all scripts of a node's wallet are P2WPKH. */
const ANY_PAYOUT_SCRIPT = new Uint8Array(22);

/** A node keeps this much of a revoked commitment of its peer, until its towers have the penalty. */
export interface RevokedState {
  readonly commitmentNumber: number;
  readonly txid: Txid;
  /** These describe `to_local`, the only output that such a tower takes. */
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly feeratePerKw: number;
}

export interface StateAtStake extends RevokedState {
  /** The peer could get at most this much by the commitment: its balance and all HTLCs, less what it has spliced in. */
  readonly worthSat: Sat;
}

const policyAt = (feeratePerKw: number): JusticePolicy => ({ blobType: BLOB_TYPES.anchors, feeratePerKw });

/** Returns the feerate of the penalty for a `to_local` of this amount, or undefined if any fee would leave dust. */
export function penaltyFeerate(amountSat: Sat): number | undefined {
  const affordable = SESSION_FEERATES_PER_KW.find(
    (feerate) => FEE_DIVISOR * justiceFee(policyAt(feerate), ANY_PAYOUT_SCRIPT) <= amountSat,
  );
  const feerate = affordable ?? Math.min(...SESSION_FEERATES_PER_KW);
  return justicePayout(policyAt(feerate), amountSat, ANY_PAYOUT_SCRIPT) === undefined ? undefined : feerate;
}

/**
 * Returns what the peer's next `revoke_and_ack` revokes, as far as a tower could punish it. A commitment has a txid for
 * each funding, and more if it was signed again after a refused feerate. Must be called before the channel takes that
 * message.
 */
export function statesToRevoke(data: ChannelData, htlcs: HtlcRows): StateAtStake[] {
  if (!isAwaitingRevocation(data)) return [];
  return onFundingsToRevoke(negotiated(data)).flatMap((channel) => statesOn(channel, htlcs));
}

function statesOn(data: NegotiatedChannel, htlcs: HtlcRows): StateAtStake[] {
  const { parameters, commitmentNumber, keys, spec } = previousRemoteCommitment(data, htlcs);
  // Once both sides have locked a splice, nobody signs for the other fundings, where a balance may be too small.
  if (spec.toLocalMsat < 0n || spec.toRemoteMsat < 0n) return [];
  const replaced = (data.replacedCommitments ?? []).filter((each) => each.commitmentNumber === commitmentNumber);
  const worthSat = data.fundingSatoshis - toSatFloor(spec.toRemoteMsat) - splicedInSat(data);
  return [spec, ...replaced].flatMap(({ feeratePerKw: signedAt }) => {
    const { txid, outputs } = buildCommitment(parameters, commitmentNumber, keys, { ...spec, feeratePerKw: signedAt });
    const toLocal = outputs.find(({ kind }) => kind === 'to_local');
    const feeratePerKw = toLocal && penaltyFeerate(toLocal.amountSat);
    if (toLocal === undefined || feeratePerKw === undefined) return [];
    return { commitmentNumber, txid, outputIndex: toLocal.index, amountSat: toLocal.amountSat, feeratePerKw, worthSat };
  });
}

/** Balances on different fundings can be compared without this amount, which is negative if the peer took money out. */
const splicedInSat = ({ formerFundings = [] }: ChannelData): Sat =>
  sumOf(formerFundings.map(({ remoteContributionSat }) => remoteContributionSat));

/** Returns the peer's balance in its oldest valid commitment, as `worthSat` counts. It has that without cheating. */
export const honestSat = (data: ChannelData, htlcs: HtlcRows): Sat =>
  toSatFloor(commitmentSpec(data, htlcs, 'remote', isAwaitingRevocation(data) ? 'previous' : 'latest').toLocalMsat) -
  splicedInSat(data);

/**
 * Returns the kit by which a tower punishes a revoked state. It leaves out `to_remote`: that output is the node's
 * anyway, and its key would link all states of the channel.
 */
export function signedKit(
  data: ChannelData,
  state: RevokedState,
  payoutScript: Uint8Array,
  sign: (sighash: Uint8Array, perCommitmentSecret: Uint8Array) => Uint8Array,
): JusticeKit {
  const { local, remote, remoteSecrets } = negotiated(data);
  const secret = lookupSecret(remoteSecrets, secretIndex(state.commitmentNumber));
  if (secret === undefined) throw new Error(`expected the secret of the revoked commitment ${state.commitmentNumber}`);
  const keys = deriveCommitmentKeys(formatOf(data), secp256k1.publicKey(secret), remote, local);
  const { toSelfDelay } = local;
  const toLocal = { witnessScript: toLocalScript(keys, toSelfDelay), ...state };
  const { sighash } = justiceToSign(policyAt(state.feeratePerKw), toLocal, payoutScript);
  const { revocationPubkey, localDelayedPubkey } = keys;
  return { payoutScript, revocationPubkey, localDelayedPubkey, toSelfDelay, toLocalSignature: sign(sighash, secret) };
}
