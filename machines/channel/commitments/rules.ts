import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { buildCommitment } from '../../commitment/commitment-transaction.ts';
import { insertSecret, secretIndex } from '../../commitment/secrets.ts';
import { verifyCommitmentSignatures } from '../../commitment/signatures.ts';
import { isUncommitted, isUnsigned } from '../../htlc/htlc-states.ts';
import { isAwaitingRevocation, negotiated, type ChannelContext } from '../context.ts';
import type { NegotiatedChannel } from '../data.ts';
import { onAttempt } from '../dual-funding/funding-views.ts';
import { isFirstEdition } from '../policy.ts';
import { attemptsOf, isDualFundingPending } from '../splice/attempts.ts';
import { hasDeferredLock, lockedSplice, violationOnAnyFunding } from '../splice/funding-views.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, firstViolation, must, refused, type Verdict } from '../violation.ts';
import { batchViolation, isBatchIncomplete, signaturesFor, startsBatch } from './batches.ts';
import { localCommitment, type CommitmentRequest } from './requests.ts';

/** Checks all signatures for our next commitment (BOLT 2, "Committing Updates So Far: commitment_signed"). */
function commitmentViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'commitment_signed'>,
): Verdict {
  const attempt = attemptsOf(data).at(-1);
  const isFirst = attempt !== undefined && attempt.localSignatures === undefined;
  // We reject commitment updates before channel_ready. Until then, a dual-funded channel's funding transaction may have
  // several RBF attempts, and the new commitment would be signed for only one of them. If a different attempt
  // confirmed, we would have no valid commitment.
  if (isDualFundingPending(data) ? !isFirst : data.remoteNextPoint === undefined) {
    return new ChannelViolation(
      'commitment_before_ready',
      peerText`expected channel_ready before the first commitment_signed`,
    );
  }
  // Reject commitment_signed if both sides have locked a splice, but we have not switched to its funding output yet.
  // The switch is delayed while we wait for the peer to answer our tx_abort. Until the switch, we need signatures for
  // every stored funding output, whereas the peer signs only for the locked splice.
  //
  // The rejection sends a warning and disconnects. Disconnecting ends our wait for the peer's tx_abort, so we can then
  // complete the splice.
  if (lockedSplice(data) !== undefined)
    return new ChannelViolation(
      'splice_abort_unanswered',
      peerText`expected tx_abort before a signature on the locked splice`,
    );
  if (isFirst) {
    // The first commitment_signed for a splice or dual-funding attempt uses our current commitment number (BOLT 2, "The
    // commitment_signed Message").
    const request = localCommitment(onAttempt(data, attempt), htlcs, environment.localPoint, 'latest');
    return signatureViolation(request, message.signature, message.htlcSignatures, 'warning');
  }
  if (data.commitmentBatch !== undefined && message.fundingTxid === undefined)
    return new ChannelViolation(
      'batch_funding_txid',
      peerText`expected funding_txid in each message of a batch`,
      'error',
    );
  // Limit the number of HTLC signatures in a batched commitment_signed, so that the peer cannot make us store oversized
  // messages. We cannot rely on signature verification to reject such messages. We store each message of a batch before
  // verifying it, and if a message is for an obsolete funding output, we never verify it at all.
  const { length } = message.htlcSignatures;
  if (data.commitmentBatch !== undefined && length > htlcs.size)
    return new ChannelViolation(
      'batch_signatures',
      peerText`expected at most ${htlcs.size} HTLC signatures, got ${length}`,
    );
  if (isBatchIncomplete(data)) return undefined;
  return violationOnAnyFunding(data, (channel) => {
    const signed = signaturesFor(data, message, channel.funding);
    // Signatures can be missing if the peer has sent splice_locked, and a reorg has since undone the splice's
    // confirmations. The peer then signs only for that splice, while we still need signatures for the other funding
    // outputs. The peer is not at fault, so we send a warning instead of failing the channel. The peer will retransmit
    // its commitment_signed after reconnecting.
    if (signed === undefined && hasDeferredLock(data))
      return new ChannelViolation(
        'splice_removed',
        peerText`a reorg has removed the locked splice: wait until it is deep again`,
      );
    if (signed === undefined)
      return new ChannelViolation('batch_incomplete', peerText`expected a commitment_signed for each funding`, 'error');
    const request = localCommitment(channel, htlcs, environment.localPoint, 'next');
    return signatureViolation(request, signed.signature, signed.htlcSignatures, 'warning');
  });
}

export function signatureViolation(
  request: CommitmentRequest,
  signature: Uint8Array,
  htlcSignatures: readonly Uint8Array[],
  answer: 'warning' | 'error',
): Verdict {
  const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
  const wrong = verifyCommitmentSignatures(built, signature, htlcSignatures);
  if (wrong === undefined) return undefined;
  return new ChannelViolation(
    wrong.code,
    peerText`commitment ${request.commitmentNumber}: expected a valid signature for it and for each of its HTLCs`,
    answer,
    wrong.details,
    `commitment ${request.commitmentNumber}: ${wrong.message}`,
  );
}

/**
 * Checks that the revealed secret matches the per-commitment point of the commitment being revoked. A mismatch fails
 * the channel (BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack").
 */
function revocationViolation(channel: NegotiatedChannel, message: MessageOf<'revoke_and_ack'>): Verdict {
  const secret = message.perCommitmentSecret;
  const opens =
    secp256k1.isSecretKey(secret) &&
    channel.remoteCurrentPoint !== undefined &&
    equals(secp256k1.publicKey(secret), channel.remoteCurrentPoint);
  return firstViolation(
    () =>
      must(
        opens,
        'revocation_secret',
        peerText`the secret of the peer's commitment ${channel.remoteRevocations}`,
        'one that does not open its point',
        'error',
      ),
    () =>
      must(
        secp256k1.isPublicKey(message.nextPerCommitmentPoint),
        'revocation_next_point',
        'next_per_commitment_point on the curve',
        'another',
        'error',
      ),
  );
}

/**
 * Checks that the revealed secret derives from the same seed as the peer's earlier secrets
 * (BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack").
 */
function secretChainViolation(data: ChannelContext['data'], message: MessageOf<'revoke_and_ack'>): Verdict {
  return refused('error', peerText`expected a secret from the same seed as the earlier secrets`, () =>
    insertSecret(data.remoteSecrets, secretIndex(data.remoteRevocations), message.perCommitmentSecret),
  );
}

/** Returns whether any update still needs a commitment_signed from us. */
const hasUpdatesToSign = ({ data, htlcs }: ChannelContext): boolean =>
  htlcs.hasUnsigned || data.feeUpdates.some(({ state }) => isUnsigned(state));

/** Returns whether any update still needs a commitment_signed from the peer. */
const hasUpdatesToReceive = ({ data, htlcs }: ChannelContext): boolean =>
  htlcs.hasUncommitted || data.feeUpdates.some(({ state }) => isUncommitted(state));

/** Returns whether the channel has no pending HTLCs or fee updates that could still change a commitment. */
const isDrained = ({ data, htlcs }: ChannelContext): boolean => htlcs.size === 0 && data.feeUpdates.length === 0;

/**
 * Returns whether both of these conditions hold:
 * - The only pending update is the peer's update_fee.
 * - That update will be complete as soon as we receive the peer's revoke_and_ack.
 */
const lacksOnlyFeerate = (context: ChannelContext): boolean =>
  !context.data.isOpener &&
  context.htlcs.size === 0 &&
  isAwaitingRevocation(context.data) &&
  !hasUpdatesToReceive(context);

export const commitmentRules = {
  commitment_signed: commitmentViolation,
  revoke_and_ack: ({ data }, message) =>
    revocationViolation(negotiated(data), message) ?? secretChainViolation(data, message),
  start_batch: (_context, message) => batchViolation(message),
} satisfies Partial<Rules>;

export const commitmentGuards = {
  hasUpdatesToSign: ({ context }) => hasUpdatesToSign(context),
  hasUpdatesToReceive: ({ context }) => hasUpdatesToReceive(context),
  hasNothingToReceive: ({ context }) => !hasUpdatesToReceive(context),
  hasNothingToSign: ({ context }) => !hasUpdatesToSign(context),
  isDrained: ({ context }) => isDrained(context) && !isAwaitingRevocation(context.data),
  lacksOnlyFeerate: ({ context }) => lacksOnlyFeerate(context) && !isFirstEdition(context.environment.policy),
  startsBatch: ({ event }) => event.type === 'start_batch' && startsBatch(event),
  isBatchIncomplete: ({ context }) => isBatchIncomplete(context.data),
  isNoSignature: ({ event }) =>
    event.type === 'message' && !['commitment_signed', 'warning', 'error'].includes(event.message.type),
} satisfies Guards;
