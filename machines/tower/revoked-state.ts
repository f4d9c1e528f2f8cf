/**
 * A third-party watchtower needs a signed justice transaction for each revoked commitment. These functions choose the
 * justice transaction's feerate, and extract the data that we need to sign the transaction later.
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
import { onFundingsToRevoke } from './covered-outputs.ts';
import { justiceFee, justicePayout, justiceToSign, type JusticePolicy } from './lnd-justice.ts';

/**
 * The feerates at which we open watchtower sessions: 100, 30 and 10 sat/vB. All justice transactions in a session pay
 * the session's feerate, and the tower cannot raise that rate.
 */
export const SESSION_FEERATES_PER_KW = [25_000, 7_500, 2_500] as const;

/**
 * We choose the highest session feerate at which the justice transaction's fee is at most a tenth of the recovered
 * amount. If all session feerates cost more than that, we use the lowest feerate.
 */
const FEE_DIVISOR = 10n;

/**
 * A dummy payout script for computing fees, where only the script's length matters. It has the length of P2WPKH, the
 * only script type that the node's wallet uses.
 */
const ANY_PAYOUT_SCRIPT = new Uint8Array(22);

/** The data that we keep about a revoked commitment until our watchtowers have its justice transaction. */
export interface RevokedState {
  readonly commitmentNumber: number;
  readonly txid: Txid;
  /** The index and amount of `to_local`, the only output that a third-party watchtower sweeps for us. */
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly feeratePerKw: number;
}

export interface StateAtStake extends RevokedState {
  /**
   * The most that the peer could get by broadcasting this commitment: the peer's balance plus all HTLCs. The net amount
   * that the peer has spliced in is subtracted, so that values from before and after a splice are comparable.
   */
  readonly worthSat: Sat;
}

const policyAt = (feeratePerKw: number): JusticePolicy => ({ blobType: BLOB_TYPES.anchors, feeratePerKw });

/**
 * Chooses the feerate of the justice transaction for a `to_local` output of `amountSat`. Returns undefined if even the
 * lowest session feerate would leave only dust.
 */
export function penaltyFeerate(amountSat: Sat): number | undefined {
  const affordable = SESSION_FEERATES_PER_KW.find(
    (feerate) => FEE_DIVISOR * justiceFee(policyAt(feerate), ANY_PAYOUT_SCRIPT) <= amountSat,
  );
  const feerate = affordable ?? Math.min(...SESSION_FEERATES_PER_KW);
  return justicePayout(policyAt(feerate), amountSat, ANY_PAYOUT_SCRIPT) === undefined ? undefined : feerate;
}

/**
 * Returns the commitment transactions that the peer's next `revoke_and_ack` will revoke. Must be called before the
 * channel processes that message.
 *
 * There is normally one transaction per funding output. There are more if the peer rejected a feerate and we signed the
 * same commitment number again at another feerate. A transaction is left out if its `to_local` output is missing or too
 * small for a watchtower to sweep.
 */
export function statesToRevoke(data: ChannelData, htlcs: HtlcRows): StateAtStake[] {
  if (!isAwaitingRevocation(data)) return [];
  return onFundingsToRevoke(negotiated(data)).flatMap((channel) => statesOn(channel, htlcs));
}

function statesOn(data: NegotiatedChannel, htlcs: HtlcRows): StateAtStake[] {
  const { parameters, commitmentNumber, keys, spec } = previousRemoteCommitment(data, htlcs);
  // After a splice is locked, a balance can come out negative when we compute it for the old funding output. We never
  // signed such a commitment, so there is nothing to punish.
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

/**
 * Returns the net amount that the peer has spliced in. We subtract this amount from the peer's balance, so that
 * balances from before and after a splice can be compared.
 */
const splicedInSat = ({ formerFundings = [] }: ChannelData): Sat =>
  sumOf(formerFundings.map(({ remoteContributionSat }) => remoteContributionSat));

/**
 * Returns the amount that the peer can get without cheating: its balance in its oldest unrevoked commitment. As in
 * `worthSat`, the net amount that the peer has spliced in is subtracted.
 */
export const honestSat = (data: ChannelData, htlcs: HtlcRows): Sat =>
  toSatFloor(commitmentSpec(data, htlcs, 'remote', isAwaitingRevocation(data) ? 'previous' : 'latest').toLocalMsat) -
  splicedInSat(data);

/**
 * Returns the signed justice kit for a revoked state. The kit omits the `to_remote` output, since that output is ours
 * anyway. Including the output would also reveal our static `to_remote` key, and the watchtower could use that key to
 * link the channel's states.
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
