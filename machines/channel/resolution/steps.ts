import { localCommitment } from '../commitments/requests.ts';
import { negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelFailure } from '../data.ts';
import type { FundingSpent } from '../events.ts';
import { errorMessage, failureOf, FORCED } from '../failures.ts';
import { isDualFundingPending } from '../splice/attempts.ts';
import { confirmedSplice } from '../splice/funding-views.ts';
import { always, step, tell } from '../stepping.ts';
import { asFundingSpent, forgetFoundSplice, noteFoundSplice, ruleOutOutput, SPLICED_UNSEEN } from './found-splices.ts';
import { learnPreimage, repeatOutcomes, stepOutputs, tellPreimage, watchOutputs } from './resolving.ts';
import { deadlineIn } from './rules.ts';
import { kindOfSpend } from './spending.ts';

/**
 * Broadcasts our latest commitment, if we have the peer's signature for it (BOLT 5, "Failing a Channel"). The broadcast
 * is postponed in two cases:
 * - A splice has confirmed, but the `funding` region has not switched to the new funding output yet.
 * - The channel is dual-funded, and the funding transaction is unconfirmed. A different RBF attempt may still confirm.
 *   We may also want to reclaim our inputs with a double spend, which costs more if our commitment is in the mempool.
 */
function broadcastCommitment({ data, htlcs, environment }: ChannelContext): Step {
  if (data.localSignatures === undefined || confirmedSplice(data) !== undefined) return {};
  if (isDualFundingPending(data) && data.confirmation === undefined) return {};
  const commitment = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
  return { effects: [{ type: 'broadcastCommitment', commitment, remoteSignature: data.localSignatures.signature }] };
}

/**
 * Records a unilateral close. We send the peer an error, and ignore any further messages from the peer for this channel
 * (BOLT 5, "General Nomenclature").
 */
function noteUnilateralClose(context: ChannelContext, event: FundingSpent): Step {
  if (context.data.failure !== undefined) return {};
  const by = kindOfSpend(context, event) === 'local' ? 'local' : 'remote';
  const failure: ChannelFailure = {
    code: 'funding_spent',
    reason: 'the funding output was spent without a mutual close',
    by,
  };
  return {
    data: { failure },
    effects: [{ type: 'channelFailed', failure }, ...(errorMessage(context, failure).effects ?? [])],
  };
}

export const resolutionActions = {
  sendError: step(
    ['fail', 'fundingUnavailable', 'openingTimedOut', 'fallBehind', 'fundingDepth', 'fundingDoubleSpent'],
    (context, event) => {
      const failure = failureOf(event);
      const text = 'peerText' in event ? event.peerText : undefined;
      return failure.by === 'local' ? errorMessage(context, failure, text) : {};
    },
  ),
  repeatError: always((context) => (context.data.failure ? errorMessage(context, context.data.failure) : {})),
  noteOutdated: always((_context, event) => ({ data: { failure: failureOf(event) } })),
  noteFailure: step(['fail', 'fallBehind'], (_context, event) => ({
    data: { failure: event.failure },
    effects: [{ type: 'channelFailed', failure: event.failure }],
  })),
  noteSpend: step('fundingSpent', (_context, { transaction, blockHeight, depth }) => ({
    data: { fundingSpend: depth === 0 ? undefined : { transaction, blockHeight } },
  })),
  noteFoundSplice: step('spliceFound', noteFoundSplice),
  forgetFoundSplice: always(forgetFoundSplice),
  tellSplicedUnseen: tell(() => ({ type: 'fallBehind', failure: SPLICED_UNSEEN })),
  ruleOutOutput: step('outputRuledOut', ruleOutOutput),
  tellFundingSpent: tell(({ context }) => asFundingSpent(context.data)),
  watchOutputs: step('fundingSpent', watchOutputs),
  endOnChain: step('fundingSpent', (context, event) => {
    const { data = {}, effects = [] } = noteUnilateralClose(context, event);
    const watched = watchOutputs(context, event);
    return {
      data: { ...data, ...watched.data },
      effects: [...effects, ...(watched.effects ?? []), { type: 'channelUnusable' }],
    };
  }),
  broadcastSpend: step('fundingSpent', (_context, { transaction }) => ({
    effects: [{ type: 'broadcastTransaction', transaction }],
  })),
  broadcastCommitment: always(broadcastCommitment),
  failPastDeadline: tell(({ context, event }) => {
    const failure = deadlineIn(context, event);
    if (failure === undefined) throw new RangeError(`no deadline has passed at ${event.type}`);
    return { type: 'fail', failure };
  }),
  failOnRequest: tell(() => ({
    type: 'fail',
    failure: { code: FORCED, reason: 'this node was told to close the channel without its peer', by: 'local' },
  })),
  stepOutputs: step(['blockConnected', 'blockDisconnected'], stepOutputs),
  tellPreimage: step('removeHtlc', (context, { id, removal: end }) =>
    end.kind === 'fulfilled' ? tellPreimage(context, id, end.paymentPreimage) : {},
  ),
  learnPreimage: step('preimageSeen', (context, event) => learnPreimage(context, event.paymentPreimage)),
  repeatOutcomes: always(repeatOutcomes),
};
