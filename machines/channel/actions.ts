import { assertEvent } from 'xstate';
import { announcementViolation } from './announcement/announcing.ts';
import * as negotiating from './closing/negotiating.ts';
import * as simple from './closing/simple-closing.ts';
import { receiveCommitment, receiveRevocation, signCommitment } from './commitments/dance.ts';
import { nextEstimate, withEstimate } from './commitments/fee-exposure.ts';
import { noteRefusedFeerate } from './commitments/refused-feerate.ts';
import * as updates from './commitments/updates.ts';
import { askToClose, repeatNotices, resume, sendReestablish } from './connection/resuming.ts';
import { negotiated } from './context.ts';
import * as ending from './ending/ending.ts';
import * as found from './ending/found-splices.ts';
import * as resolving from './ending/resolving.ts';
import { deadlineIn, failureOf, offline, placeOf, unexpected, violationIn } from './event-readings.ts';
import { ownOpeningViolation } from './opening/opening-rules.ts';
import * as opening from './opening/opening.ts';
import * as quiescence from './quiescence/quiescence.ts';
import { always, step, tell } from './stepping.ts';

/** A channel that its owner closes by force has this failure code. */
export const FORCED = 'force_close';

const removal = (isOnline: boolean) =>
  step('removeHtlc', (context, { id, removal }) => updates.decideRemoval(context, id, removal, isOnline));

/** The channel's chart uses these actions by their names. */
export const channelActions = {
  // Connection
  deliver: tell(({ event }) => {
    assertEvent(event, 'message');
    return event.message;
  }),
  noteFeatures: step('connected', (_context, { features }) => ({ data: { features } })),
  rollBackUnsigned: always((context) => updates.rollBackUnsigned(context)),
  sendReestablish: always(sendReestablish),
  askToClose: always(askToClose),
  resumeRevocationFirst: step('channel_reestablish', (context, message) => resume(context, message, 'revocationFirst')),
  resumeCommitmentFirst: step('channel_reestablish', (context, message) => resume(context, message, 'commitmentFirst')),
  resumeRevocation: step('channel_reestablish', (context, message) => resume(context, message, 'revocationOnly')),
  tellReestablished: tell(() => ({ type: 'reestablished' })),
  tellFallenBehind: tell(() => {
    const reason = 'this node has lost state: the peer holds a revocation that we do not remember having given';
    return { type: 'fallBehind', failure: { code: 'fallen_behind', reason, by: 'local' } };
  }),
  tellOutdated: tell(({ event }) => ({ type: 'fallBehind', failure: failureOf(event) })),
  warnOfViolation: always((context, event) => {
    const violation = violationIn(context, event);
    return violation?.answer === 'warning' ? ending.warn(context, violation) : {};
  }),
  dropOrFail: tell(({ context, event }) => {
    const violation = violationIn(context, event);
    if (violation?.answer !== 'error') return { type: 'dropConnection' };
    return { type: 'fail', failure: { code: violation.code, reason: violation.message, by: 'local' } };
  }),
  warnOfUnexpected: always((context, event) => ending.warn(context, unexpected(event))),
  dropConnection: tell(() => ({ type: 'dropConnection' })),
  hangUp: always((_context, event) => {
    const { reason } = failureOf(event);
    return {
      effects: [{ type: 'disconnect', reason: event.type === 'error' ? `the peer says: “${reason}”` : reason }],
    };
  }),
  failOnPeerError: tell(({ event }) => ({ type: 'fail', failure: failureOf(event) })),
  failOnUnexpected: tell(({ event }) => {
    const { code, message: reason } = unexpected(event);
    return { type: 'fail', failure: { code, reason, by: 'local' } };
  }),
  repeatNotices: always(repeatNotices),

  // Opening
  sendOpenChannel: step('open', opening.sendOpenChannel),
  refuseToOpen: step('open', (context, { pushMsat }) => {
    const violation = ownOpeningViolation(context.data, context.environment.policy, pushMsat);
    return opening.abandon(context, {
      code: violation?.code ?? 'open',
      reason: violation?.message ?? 'the channel cannot be opened',
      by: 'local',
    });
  }),
  acceptChannel: step('open_channel', opening.acceptChannel),
  requestFunding: step('accept_channel', opening.requestFunding),
  createFunding: step('fundingReady', (context, { txid, outputIndex, transaction }) =>
    opening.createFunding(context, txid, outputIndex, transaction),
  ),
  signFunding: step('funding_created', opening.signFunding),
  broadcastFunding: step('funding_signed', opening.broadcastFunding),
  rebroadcastFunding: always(({ data: { fundingTransaction: transaction, confirmation } }) =>
    transaction === undefined || confirmation !== undefined
      ? {}
      : { effects: [{ type: 'broadcastFunding', transaction }] },
  ),
  noteDepth: step('fundingDepth', (context, event) => opening.noteDepth(context, event, placeOf(context.data, event))),
  noteReady: always(() => ({ data: { localReady: true } })),
  sendReady: always(() => ({ effects: [{ type: 'sendReady' }] })),
  receiveReady: step('channel_ready', opening.receiveReady),
  noteAlias: step('channel_ready', (_context, message) => ({ data: { remoteAlias: message.shortChannelIdAlias } })),
  giveAlias: step('giveAlias', opening.giveAlias),
  tellUsable: always(() => ({ effects: [{ type: 'channelUsable' }] })),
  tellUnusable: always(() => ({ effects: [{ type: 'channelUnusable' }] })),
  sendError: step(
    ['fail', 'fundingUnavailable', 'openingTimedOut', 'fallBehind', 'fundingDepth', 'fundingDoubleSpent'],
    (context, event) => {
      const failure = failureOf(event);
      return failure.by === 'local' ? ending.errorMessage(context, failure) : {};
    },
  ),
  repeatError: always((context) => (context.data.failure ? ending.errorMessage(context, context.data.failure) : {})),
  abandon: always((context, event) => opening.abandon(context, failureOf(event))),

  // Announcement
  sendAnnouncement: always(({ data: { shortChannelId } }) =>
    shortChannelId === undefined
      ? {}
      : { data: { saidAnnouncement: true }, effects: [{ type: 'sendAnnouncementSignatures', shortChannelId }] },
  ),
  forgetBadAnnouncement: always(({ data }) =>
    data.remoteAnnouncement && announcementViolation(negotiated(data), data.remoteAnnouncement)
      ? { data: { remoteAnnouncement: undefined } }
      : {},
  ),
  forgetAnnouncement: always(() => ({ data: { remoteAnnouncement: undefined, saidAnnouncement: false } })),
  keepAnnouncement: step(
    'announcement_signatures',
    (_context, { shortChannelId, nodeSignature, bitcoinSignature }) => ({
      data: { remoteAnnouncement: { shortChannelId, nodeSignature, bitcoinSignature } },
    }),
  ),
  announce: always(({ data: { shortChannelId, remoteAnnouncement: remote } }) =>
    shortChannelId === undefined || remote === undefined
      ? {}
      : { effects: [{ type: 'announceChannel', shortChannelId, remote }] },
  ),

  // Updates
  offerHtlc: step('addHtlc', updates.offerHtlc),
  refuseHtlc: step('addHtlc', (context, add) => updates.refuseHtlc(context, add)),
  refuseHtlcOffline: step('addHtlc', (context, add) => updates.refuseHtlc(context, add, offline)),
  refuseHtlcUnfunded: step('addHtlc', (context, add) =>
    updates.refuseHtlc(context, add, 'the funding of the channel is in no block and not in the mempool'),
  ),
  refuseHtlcNotNormal: step('addHtlc', (context, add) =>
    updates.refuseHtlc(context, add, 'the channel is not open for payments'),
  ),
  receiveAdd: step('update_add_htlc', updates.receiveAdd),
  receiveRemoval: step(
    ['update_fulfill_htlc', 'update_fail_htlc', 'update_fail_malformed_htlc'],
    updates.receiveRemoval,
  ),
  removeHtlc: removal(true),
  rememberRemoval: removal(false),
  noteEstimate: step('feeEstimate', ({ data }, { feeratePerKw }) => ({
    data: { feeEstimatePerKw: undefined, ...withEstimate(nextEstimate(data, feeratePerKw)) },
  })),
  proposeFeerate: step('setFeerate', (context, { feeratePerKw }) => updates.proposeFeerate(context, feeratePerKw)),
  receiveFeerate: step('update_fee', updates.receiveFeerate),
  signCommitment: always(signCommitment),
  receiveCommitment: step('commitment_signed', receiveCommitment),
  tellRevocationSent: tell(() => ({ type: 'revocationSent' })),
  receiveRevocation: step('revoke_and_ack', receiveRevocation),
  noteRefusedFeerate: always(noteRefusedFeerate),

  // Quiescence
  sendStfu: always((context) => quiescence.sendStfu(context, 1)),
  answerStfu: always((context) => quiescence.sendStfu(context, 0)),
  holdRemoval: step('removeHtlc', quiescence.holdRemoval),
  releaseRemovals: always(quiescence.releaseRemovals),
  refuseHtlcPaused: step('addHtlc', (context, add) =>
    updates.refuseHtlc(context, add, 'the channel is paused for quiescence, for a minute at most'),
  ),
  hangUpOnQuiescence: always(() => ({ effects: [{ type: 'disconnect', reason: 'that ends the quiescence' }] })),

  // Endings
  noteClose: step('close', (context, event) => ({
    data: {
      ...negotiating.noteClosingFeerate(context, event).data,
      localShutdownScript:
        context.data.local.upfrontShutdownScript.length > 0
          ? context.data.localShutdownScript
          : (event.scriptpubkey ?? context.data.localShutdownScript),
    },
  })),
  noteCloseTo: step('closeTo', ({ data }, { script }) =>
    data.local.upfrontShutdownScript.length > 0 ? {} : { data: { localShutdownScript: script } },
  ),
  noteClosingFeerate: step(['close', 'closingFeerate'], negotiating.noteClosingFeerate),
  noteRefusedFee: always(negotiating.noteRefusedFee),
  sendShutdown: always(ending.sendShutdown),
  receiveShutdown: step('shutdown', ending.receiveShutdown),
  openNegotiation: always(negotiating.openNegotiation),
  counterFee: step('closing_signed', negotiating.counterFee),
  agreeOnFee: step('closing_signed', negotiating.agreeOnFee),
  repeatClosingSigned: always((context) => negotiating.repeatClosing(context, 'peer')),
  rebroadcastClosing: always((context) => negotiating.repeatClosing(context, 'chain')),
  volunteer: always(simple.volunteer),
  proposeClose: always(simple.proposeClose),
  signClose: step('closing_complete', simple.signClose),
  completeClose: step('closing_sig', simple.completeClose),
  restartSigning: always(simple.restartSigning),
  rebroadcastCloses: always(simple.rebroadcastCloses),
  noteOutdated: always((_context, event) => ({ data: { failure: failureOf(event) } })),
  noteFailure: step(['fail', 'fallBehind'], (_context, event) => ({
    data: { failure: event.failure },
    effects: [{ type: 'channelFailed', failure: event.failure }],
  })),
  noteSpend: step('fundingSpent', (_context, { transaction, blockHeight, depth }) => ({
    data: { fundingSpend: depth === 0 ? undefined : { transaction, blockHeight } },
  })),
  noteFoundSplice: step('spliceFound', found.noteFoundSplice),
  forgetFoundSplice: always(found.forgetFoundSplice),
  tellSplicedUnseen: tell(() => ({ type: 'fallBehind', failure: found.SPLICED_UNSEEN })),
  ruleOutOutput: step('outputRuledOut', found.ruleOutOutput),
  tellFoundEnding: tell(({ context }) => found.asEnding(context.data)),
  watchOutputs: step('fundingSpent', resolving.watchOutputs),
  endOnChain: step('fundingSpent', (context, event) => {
    const { data = {}, effects = [] } = ending.noteUnilateralClose(context, event);
    const watched = resolving.watchOutputs(context, event);
    return {
      data: { ...data, ...watched.data },
      effects: [...effects, ...(watched.effects ?? []), { type: 'channelUnusable' }],
    };
  }),
  broadcastSpend: step('fundingSpent', (_context, { transaction }) => ({
    effects: [{ type: 'broadcastTransaction', transaction }],
  })),
  broadcastCommitment: always(ending.broadcastCommitment),
  failPastDeadline: tell(({ context, event }) => {
    const failure = deadlineIn(context, event);
    if (failure === undefined) throw new RangeError(`no deadline has passed at ${event.type}`);
    return { type: 'fail', failure };
  }),
  failOnRequest: tell(() => ({
    type: 'fail',
    failure: { code: FORCED, reason: 'this node was told to close the channel without its peer', by: 'local' },
  })),
  stepOutputs: step(['blockConnected', 'blockDisconnected'], resolving.stepOutputs),
  tellPreimage: step('removeHtlc', (context, { id, removal: end }) =>
    end.kind === 'fulfilled' ? resolving.tellPreimage(context, id, end.paymentPreimage) : {},
  ),
  learnPreimage: step('preimageSeen', (context, event) => resolving.learnPreimage(context, event.paymentPreimage)),
  repeatOutcomes: always(resolving.repeatOutcomes),
};
