import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { Message, MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { printableText } from '../../../protocols/wire/text.ts';
import { lookupSecret, secretIndex } from '../../commitment/secrets.ts';
import { isAwaitingRevocation, type ChannelContext, type PerCommitmentPoint } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { isPeerMessage, type ChannelEvent } from '../events.ts';
import { hasNegotiated } from '../features.ts';
import { isFirstEdition, type ChannelPolicy } from '../policy.ts';
import { nextFundingViolation } from '../splice/reestablishing.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, type Verdict } from '../violation.ts';

type Reestablish = MessageOf<'channel_reestablish'>;

/**
 * Builds our channel_reestablish (BOLT 2, "Message Retransmission"). A channel restored from a backup sends a
 * `next_commitment_number` of 0, which makes the peer fail the channel and broadcast its commitment.
 */
export function reestablishMessage(
  data: ChannelData,
  channelId: Uint8Array,
  localPoint: PerCommitmentPoint,
): Reestablish {
  const received = data.remoteRevocations;
  const lastSecret = received === 0 ? undefined : lookupSecret(data.remoteSecrets, secretIndex(received - 1));
  return {
    type: 'channel_reestablish',
    channelId,
    nextCommitmentNumber: data.isRecovered ? 0 : data.localCommitmentNumber + 1,
    nextRevocationNumber: received,
    yourLastPerCommitmentSecret: lastSecret ?? new Uint8Array(32),
    myCurrentPerCommitmentPoint: localPoint(data.localCommitmentNumber),
  };
}

/** Returns whether the peer never got our last commitment_signed. */
export const missesCommitment = (data: ChannelData, message: Reestablish): boolean =>
  isAwaitingRevocation(data) && message.nextCommitmentNumber === data.remoteCommitmentNumber;

/** Returns whether the peer never got our last revoke_and_ack. */
export const missesRevocation = (data: ChannelData, message: Reestablish): boolean =>
  data.localCommitmentNumber > 0 && message.nextRevocationNumber === data.localCommitmentNumber - 1;

/**
 * Returns whether the peer's channel_reestablish proves that we have lost data. The proof is that the peer knows one of
 * our per-commitment secrets, although we have no record of revealing that secret. In that case our stored commitment
 * is already revoked and must not be broadcast (BOLT 2, "Message Retransmission").
 */
export function provesDataLoss(data: ChannelData, message: Reestablish, localPoint: PerCommitmentPoint): boolean {
  return (
    message.nextRevocationNumber > data.localCommitmentNumber &&
    opensPoint(message.yourLastPerCommitmentSecret, localPoint(message.nextRevocationNumber - 1))
  );
}

/**
 * Checks the commitment number, revocation number and secret in the peer's channel_reestablish. These values must match
 * our state, except that the peer may have missed our last commitment_signed or revoke_and_ack
 * (BOLT 2, "Message Retransmission").
 */
export function reestablishViolation(data: ChannelData, message: Reestablish, localPoint: PerCommitmentPoint): Verdict {
  const { nextCommitmentNumber: next, nextRevocationNumber: revocation } = message;
  const number = data.remoteCommitmentNumber;
  const known = next === number + 1 || missesCommitment(data, message);
  if (next === 0 || !known) {
    const expected = isAwaitingRevocation(data) ? peerText`${number} or ${number + 1}` : number + 1;
    return new ChannelViolation(
      'reestablish_commitment_number',
      peerText`expected next_commitment_number ${expected}, got ${next}`,
      'error',
    );
  }
  const local = data.localCommitmentNumber;
  if (revocation !== local && !missesRevocation(data, message)) {
    const expected = local === 0 ? 0 : peerText`${local - 1} or ${local}`;
    return new ChannelViolation(
      'reestablish_revocation_number',
      peerText`expected next_revocation_number ${expected}, got ${revocation}`,
      'error',
    );
  }
  const secret = message.yourLastPerCommitmentSecret;
  const right = revocation === 0 ? secret.every((byte) => byte === 0) : opensPoint(secret, localPoint(revocation - 1));
  if (right) return undefined;
  return new ChannelViolation(
    'reestablish_secret',
    peerText`expected the secret of our commitment ${revocation - 1}, got another`,
    'error',
  );
}

function opensPoint(secret: Uint8Array, point: Uint8Array): boolean {
  return secp256k1.isSecretKey(secret) && equals(secp256k1.publicKey(secret), point);
}

/**
 * Returns whether we accept a message of this type before the peer's channel_reestablish. BOLT 7 messages may arrive at
 * any time (BOLT 2, "Message Retransmission"). We also accept `channel_ready`, because lnd sends a redundant
 * `channel_ready` before its channel_reestablish.
 */
const mayPrecedeReestablish = (type: Message['type'], policy: ChannelPolicy): boolean =>
  ['channel_reestablish', 'announcement_signatures', 'error', 'warning'].includes(type) ||
  (type === 'channel_ready' && !isFirstEdition(policy));

/**
 * Returns whether the event is an `error` whose message is exactly `text`. Callers use this function to recognize
 * errors that lnd sends without closing the channel. The result is always false until the peer has signed our first
 * commitment.
 */
const keepsChannel = ({ data, environment }: ChannelContext, event: ChannelEvent, text: string): boolean =>
  event.type === 'error' &&
  printableText(event.data) === text &&
  data.localSignatures !== undefined &&
  !isFirstEdition(environment.policy);

/**
 * Returns whether the event is lnd's "unable to disable channel" error. lnd rejects our `shutdown` with this error if
 * the channel is missing from its graph, for example in the first second after `channel_ready`. lnd keeps the channel
 * open and waits for us to resend `shutdown` (see `sendShutdownEvents` in lnwallet/chancloser/rbf_coop_transitions.go).
 */
const cannotDisableChannel = ({ data }: ChannelContext, event: ChannelEvent): boolean =>
  event.type === 'error' &&
  hasNegotiated(data, 'option_simple_close') &&
  data.localSignatures !== undefined &&
  printableText(event.data).startsWith('unable to disable channel: ');

export const connectionRules = {
  channel_reestablish: ({ data, environment }, message) =>
    reestablishViolation(data, message, environment.localPoint) ?? nextFundingViolation(data, message),
} satisfies Partial<Rules>;

export const connectionGuards = {
  isPeerMessage: ({ event }) => isPeerMessage(event),
  isUnexpected: ({ event }) => isPeerMessage(event) && event.type !== 'error' && event.type !== 'warning',
  mayPrecedeReestablish: ({ context, event }) =>
    event.type === 'message' && mayPrecedeReestablish(event.message.type, context.environment.policy),
  provesDataLoss: ({ context, event }) =>
    event.type === 'channel_reestablish' && provesDataLoss(context.data, event, context.environment.localPoint),
  saysInternalError: ({ context, event }) => keepsChannel(context, event, 'internal error'),
  cannotShutDownYet: ({ context, event }) =>
    ['link failed to shutdown', 'cannot co-op close channel w/ active htlcs'].some((text) =>
      keepsChannel(context, event, text),
    ) || cannotDisableChannel(context, event),
  isReestablish: ({ event }) => event.type === 'message' && event.message.type === 'channel_reestablish',
  isFunded: ({ context }) => context.data.localSignatures !== undefined,
  hasChannelId: ({ context }) => context.data.channelId !== undefined,
} satisfies Guards;
