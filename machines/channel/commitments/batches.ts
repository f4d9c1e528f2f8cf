/**
 * With a pending splice, each commitment is signed once for each funding output (BOLT 2, "Batching channel messages").
 */
import { equals } from 'uint8arrays/equals';
import { MESSAGE_TYPE_NUMBERS, type MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import { channelIdOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, CommitmentSignatures, Funding } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import { onEachFunding } from '../splice/funding-views.ts';
import { must, type Verdict } from '../violation.ts';
import { remoteCommitment } from './requests.ts';

type CommitmentSigned = MessageOf<'commitment_signed'>;

export const MAX_BATCH_SIZE = 20;

/**
 * Returns the effects that send our signatures for the peer's latest commitment. We send one commitment_signed per
 * funding output. If there are several funding outputs, we send start_batch first.
 */
export function commitmentMessages(data: ChannelData, htlcs: HtlcRows): ChannelEffect[] {
  const signed = onEachFunding(negotiated(data)).map((channel): ChannelEffect => ({
    type: 'sendSigned',
    message: 'commitment_signed',
    commitment: remoteCommitment(channel, htlcs),
  }));
  if (signed.length === 1) return signed;
  const messageType = MESSAGE_TYPE_NUMBERS.commitment_signed;
  const start = { type: 'start_batch', channelId: channelIdOf(data), batchSize: signed.length, messageType } as const;
  return [{ type: 'send', message: start }, ...signed];
}

export const batchViolation = ({ batchSize }: MessageOf<'start_batch'>): Verdict =>
  must(batchSize <= MAX_BATCH_SIZE, 'batch_size', peerText`a batch of at most ${MAX_BATCH_SIZE} messages`, batchSize);

/** A start_batch is ignored unless it announces two or more commitment_signed messages. */
export const startsBatch = ({ batchSize, messageType }: MessageOf<'start_batch'>): boolean =>
  batchSize > 1 && messageType === MESSAGE_TYPE_NUMBERS.commitment_signed;

/** Returns whether the batch needs more commitment_signed messages after the message that we are now processing. */
export const isBatchIncomplete = ({ commitmentBatch: batch }: ChannelData): boolean =>
  batch !== undefined && batch.received.length + 1 < batch.size;

export function collectCommitment(
  { data: { commitmentBatch: batch } }: ChannelContext,
  message: CommitmentSigned,
): Step {
  return batch === undefined ? {} : { data: { commitmentBatch: { ...batch, received: [...batch.received, message] } } };
}

/**
 * Returns the peer's signatures for the version of our next commitment that spends `funding`. `last` is the final
 * commitment_signed of the batch. The batch may also contain signatures for funding outputs made obsolete by
 * splice_locked. We ignore those signatures (BOLT 2, "Committing Updates So Far: commitment_signed").
 */
export function signaturesFor(
  { commitmentBatch: batch, splices }: ChannelData,
  last: CommitmentSigned,
  funding: Funding | undefined,
): CommitmentSignatures | undefined {
  const isForIt = ({ fundingTxid }: CommitmentSigned): boolean =>
    fundingTxid !== undefined && funding !== undefined && equals(fundingTxid, funding.txid);
  const isAlone = batch === undefined && splices === undefined;
  const message = isAlone ? last : [...(batch?.received ?? []), last].find(isForIt);
  return message && { signature: message.signature, htlcSignatures: message.htlcSignatures };
}

/**
 * Returns the changes to `data` that store the peer's signatures for each funding output. A guard has already checked
 * that the peer signed for every output.
 */
export const withSignatures = (data: ChannelData, last: CommitmentSigned): Partial<ChannelData> => ({
  localSignatures: signaturesFor(data, last, data.funding),
  ...(data.commitmentBatch && { commitmentBatch: undefined }),
  ...(data.splices && {
    splices: data.splices.map((each) => ({ ...each, localSignatures: signaturesFor(data, last, each.funding) })),
  }),
});
