import { equals } from 'uint8arrays/equals';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import type { Fault } from '../../interactive/rules.ts';
import { decodeWitness, signsAll } from '../../interactive/witnesses.ts';
import { remoteCommitment } from '../commitments/requests.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { fundedBy, onAttempt } from '../dual-funding/funding-views.ts';
import type { ChannelEffect } from '../effects.ts';
import { always, step, type Guards, type Rules } from '../stepping.ts';
import { ChannelViolation, type Verdict } from '../violation.ts';
import { attemptWithTxid, attemptsOf, isDualFundingPending, withAttempt } from './attempts.ts';
import { isUndecided } from './funding-views.ts';
import type { Splice } from './splice-data.ts';
import { inputsOf, signingOf } from './transaction.ts';

/** Returns the latest splice or dual-funding transaction. During signing, this is the transaction being signed. */
export function lastSplice(data: ChannelData): Splice {
  const last = attemptsOf(data).at(-1);
  if (last === undefined) throw new RangeError('expected a splice');
  return last;
}

/** Signs the peer's commitment for a new splice. The commitment number stays the same, and nothing is revoked. */
export const signedOnSplice = (data: ChannelData, htlcs: HtlcRows, splice: Splice): ChannelEffect => ({
  type: 'sendSigned',
  message: 'commitment_signed',
  commitment: remoteCommitment(onAttempt(data, splice), htlcs),
});

export const spliceSignatures = (data: ChannelData, splice: Splice): ChannelEffect => ({
  type: 'sendSpliceSignatures',
  signing: signingOf(data, splice),
});

/** Stores the peer's signatures for our commitment on the new funding output. A guard has already verified them. */
const receiveSpliceCommitment = (
  { data }: ChannelContext,
  { signature, htlcSignatures }: MessageOf<'commitment_signed'>,
): Step => ({ data: withAttempt(data, lastSplice(data), { localSignatures: { signature, htlcSignatures } }) });

/** Stores the peer's tx_signatures, which a guard has checked. */
function receiveSignatures({ data }: ChannelContext, message: MessageOf<'tx_signatures'>): Step {
  const { witnesses, sharedInputSignature: sharedInput = new Uint8Array() } = message;
  return { data: withAttempt(data, lastSplice(data), { remoteSignatures: { witnesses, sharedInput } }) };
}

/**
 * Sends our tx_signatures. In a dual-funded open, also records the transaction as the channel's current funding
 * transaction, because the transaction can confirm as soon as we have signed it.
 */
function signSplice({ data }: ChannelContext): Step {
  const splice = lastSplice(data);
  return {
    ...(isDualFundingPending(data) && { data: fundedBy(data, splice) }),
    effects: [spliceSignatures(data, splice)],
  };
}

/**
 * Broadcasts the latest fully signed splice or dual-funding transaction. Does nothing once any version of that
 * transaction has confirmed, or once the channel has closed on chain.
 */
function broadcastSplice({ data }: ChannelContext): Step {
  const splice = attemptsOf(data).findLast(({ remoteSignatures }) => remoteSignatures !== undefined);
  return splice === undefined || !isUndecided(data, splice)
    ? {}
    : { effects: [{ type: 'broadcastSplice', signing: signingOf(data, splice) }] };
}

/**
 * Returns whether to ignore this tx_signatures as a possible retransmission. We ignore the message in these cases:
 * - It refers to a pending attempt.
 * - The channel has completed a splice. The message may refer to that splice, or to a competing RBF attempt.
 * - The channel is dual-funded. This applies even after channel_ready
 *   (BOLT 2, "Sharing funding signatures: tx_signatures").
 */
const repeatsSignatures = (data: ChannelData, { txid }: MessageOf<'tx_signatures'>): boolean =>
  attemptWithTxid(data, txid) !== undefined || data.formerFundings !== undefined || data.dualFunding !== undefined;

/** Checks the witnesses of the peer's own inputs (BOLT 2, "The tx_signatures Message"). */
function witnessesFault(data: ChannelData, { txid, witnesses }: MessageOf<'tx_signatures'>): Fault {
  const splice = lastSplice(data);
  if (!equals(txid, splice.funding.txid)) return peerText`tx_signatures names another transaction`;
  const { length } = inputsOf(signingOf(data, splice)).remoteIndexes;
  if (witnesses.length !== length) return peerText`expected ${length} witnesses, got ${witnesses.length}`;
  const stacks = witnesses.map(decodeWitness);
  if (!stacks.every((items) => items !== undefined)) return peerText`a witness is empty or malformed`;
  return stacks.every(signsAll) ? undefined : peerText`expected SIGHASH_ALL in each signature`;
}

/**
 * Validates the peer's tx_signatures. If the signature for the shared input is invalid, we fail the channel
 * (BOLT 2, "The tx_signatures Message", in "Channel Splicing").
 */
function signaturesViolation({ data }: ChannelContext, message: MessageOf<'tx_signatures'>): Verdict {
  const fault = witnessesFault(data, message);
  if (fault !== undefined) return new ChannelViolation('splice_witnesses', fault);
  const signing = signingOf(data, lastSplice(data));
  const { sharedInputSignature: signature } = message;
  const { sharedSighash } = inputsOf(signing);
  if (!sharedSighash || (signature && secp256k1.verify(signature, sharedSighash, signing.remoteFundingPubkey)))
    return undefined;
  return new ChannelViolation('splice_signature', peerText`expected a valid signature for the shared input`, 'error');
}

export const signingRules = {
  tx_signatures: signaturesViolation,
} satisfies Partial<Rules>;

export const signingGuards = {
  signsFirst: ({ context }) => lastSplice(context.data).signsFirst,
  hasSpliceCommitment: ({ context }) => lastSplice(context.data).localSignatures !== undefined,
  hasFaultyWitnesses: ({ context, event }) =>
    event.type === 'tx_signatures' && witnessesFault(context.data, event) !== undefined,
  lacksSignatures: ({ context: { data } }) =>
    attemptsOf(data).length > 0 && lastSplice(data).remoteSignatures === undefined,
  repeatsSignatures: ({ context, event }) => event.type === 'tx_signatures' && repeatsSignatures(context.data, event),
  isLastSpliceConfirmed: ({ context }) => lastSplice(context.data).confirmation !== undefined,
} satisfies Guards;

export const signingActions = {
  receiveSpliceCommitment: step('commitment_signed', receiveSpliceCommitment),
  signSplice: always(signSplice),
  receiveSpliceSignatures: step('tx_signatures', receiveSignatures),
  broadcastSplice: always(broadcastSplice),
};
