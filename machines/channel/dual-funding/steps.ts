import { assertEvent } from 'xstate';
import type { Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { ABORTED, failureOf } from '../failures.ts';
import { channelIdOfBasepoints } from '../opening/channel-id.ts';
import { channelTypeOf } from '../opening/channel-type.ts';
import { abandon, ANNOUNCE_CHANNEL, sideOf, wantsAnnouncement } from '../opening/steps.ts';
import { attemptWithTxid, attemptsOf } from '../splice/attempts.ts';
import { acceptance, agreedOn, begin, constructionOf, NO_PART, send } from '../splice/steps.ts';
import { always, step, tell, type EventOf } from '../stepping.ts';
import { depthFor, fundedBy } from './funding-views.ts';
import { FUNDED_UNSEEN, switchToFoundFunding } from './lost-attempts.ts';
import { asAcceptChannel, asOpenChannel } from './messages.ts';
import { FUNDING_REPLACED, settleOnFunding, switchToOtherOpening } from './other-openings.ts';

/**
 * The `minimum_depth` that we advertise in accept_channel2. We keep the value low because a Core Lightning peer fails
 * the channel if we ask for more confirmations than it does (`handle_funding_depth` in openingd/dualopend.c).
 * Regardless of this value, we send channel_ready only after all the confirmations that our policy requires.
 */
const NAMED_DEPTH = 1;

/**
 * Returns the fields common to our open_channel2 and accept_channel2. We require the peer to use confirmed inputs, as
 * we do in a splice.
 */
function ownTerms({ data, environment }: ChannelContext, fundingSatoshis: Sat) {
  const { channelReserveSatoshis: _isFixed, ...local } = data.local;
  return {
    ...local,
    temporaryChannelId: data.temporaryChannelId,
    fundingSatoshis,
    firstPerCommitmentPoint: environment.localPoint(0),
    secondPerCommitmentPoint: environment.localPoint(1),
    channelType: channelTypeOf(data),
    requireConfirmedInputs: new Uint8Array(),
  };
}

/** Sends our open_channel2 (BOLT 2, "The open_channel2 Message"). */
function sendOpenChannel2(context: ChannelContext): Step {
  const { data } = context;
  const message: MessageOf<'open_channel2'> = {
    type: 'open_channel2',
    ...ownTerms(context, data.fundingSatoshis),
    chainHash: data.chainHash,
    fundingFeeratePerkw: data.openingFeeratePerKw,
    commitmentFeeratePerkw: data.feeratePerKw,
    locktime: data.openedAtHeight,
    channelFlags: data.announce ? ANNOUNCE_CHANNEL : 0,
  };
  return { effects: [send(message)] };
}

/** Stores the opener's parameters. We send accept_channel2 later, once we have chosen our contribution. */
function noteOpenChannel2({ data }: ChannelContext, message: MessageOf<'open_channel2'>): Step {
  const opening = asOpenChannel(message, data.local);
  const next = {
    ...data,
    announce: wantsAnnouncement(opening),
    remote: sideOf(opening),
    remoteCurrentPoint: message.firstPerCommitmentPoint,
    feeratePerKw: opening.feeratePerKw,
  };
  const own = { ...NO_PART, feeratePerKw: message.fundingFeeratePerkw, locktime: message.locktime };
  const peer = { isInitiator: false, remoteContributionSat: message.fundingSatoshis };
  return { data: { ...next, spliceConstruction: agreedOn(next, own, peer) } };
}

/** Stores the accepter's parameters. Transaction construction starts later, once the wallet has selected our UTXOs. */
function noteAcceptChannel2({ data }: ChannelContext, message: MessageOf<'accept_channel2'>): Step {
  const next = withChannelId({
    ...data,
    remote: sideOf(asAcceptChannel(message, data.local, data.fundingSatoshis)),
    remoteCurrentPoint: message.firstPerCommitmentPoint,
    minimumDepth: Math.max(data.minimumDepth, message.minimumDepth),
  });
  const own = { ...NO_PART, feeratePerKw: data.openingFeeratePerKw, locktime: data.openedAtHeight };
  const peer = { isInitiator: true, remoteContributionSat: message.fundingSatoshis };
  return { data: { ...next, spliceConstruction: agreedOn(next, own, peer) } };
}

const withChannelId = (data: ChannelData): ChannelData => ({
  ...data,
  channelId: channelIdOfBasepoints(data.local.revocationBasepoint, negotiated(data).remote.revocationBasepoint),
});

/**
 * Stores our contribution and starts transaction construction. If the peer is the initiator, we first tell it how much
 * we contribute (BOLT 2, "The accept_channel2 Message" and "The tx_ack_rbf Message").
 */
function contribute(
  context: ChannelContext,
  { part = NO_PART, feeratePerKw, locktime }: EventOf<'spliceApproved'>,
): Step {
  const { data, environment } = context;
  const { data: terms } = constructionOf(data);
  const { amountSat } = part.contribution;
  const minimumDepth = depthFor(data, amountSat + terms.remoteContributionSat, environment.policy);
  const spliceRequest = { ...part, feeratePerKw, locktime };
  const next = withChannelId({ ...data, minimumDepth, spliceRequest });
  const answer =
    attemptsOf(data).length > 0
      ? acceptance(context, amountSat)
      : send({ type: 'accept_channel2', ...ownTerms(context, amountSat), minimumDepth: NAMED_DEPTH });
  const { data: begun, effects = [] } = begin(agreedOn(next, spliceRequest, terms));
  return { data: { ...next, ...begun }, effects: terms.isInitiator ? effects : [answer, ...effects] };
}

/** Makes the confirmed RBF attempt the channel's funding transaction. */
function switchToAttempt({ data, environment }: ChannelContext, { txid }: EventOf<'attemptConfirmed'>): Step {
  const attempt = attemptWithTxid(data, txid);
  if (attempt?.localSignatures === undefined) return {};
  const funded = fundedBy(data, attempt);
  return { data: { ...funded, minimumDepth: depthFor(data, funded.fundingSatoshis, environment.policy) } };
}

/** Abandons a channel whose opening was aborted before we signed any funding transaction. */
function abandonAborted(context: ChannelContext): Step {
  const { code, reason = 'the opening was aborted', by = 'local' } = context.data.failure ?? {};
  return abandon(context, { code: ABORTED, reason: code === 'peer_error' ? `the peer says: “${reason}”` : reason, by });
}

export const dualFundingActions = {
  sendOpenChannel2: always(sendOpenChannel2),
  noteOpenChannel2: step('open_channel2', noteOpenChannel2),
  noteAcceptChannel2: step('accept_channel2', noteAcceptChannel2),
  tellTermsAgreed: tell(() => ({ type: 'termsAgreed' })),
  contribute: step('spliceApproved', contribute),
  switchToAttempt: step('attemptConfirmed', switchToAttempt),
  switchToFoundFunding: step('fundingFound', switchToFoundFunding),
  tellFundedUnseen: tell(() => ({ type: 'fallBehind', failure: FUNDED_UNSEEN })),
  tellFirstDepth: tell(({ event }) => {
    assertEvent(event, 'fundingFound');
    const { funding: _funding, ...place } = event;
    return { ...place, type: 'fundingDepth', depth: 1 };
  }),
  settleOnFunding: always(settleOnFunding),
  switchToOtherOpening: step('attemptConfirmed', switchToOtherOpening),
  failReplaced: tell(() => ({ type: 'fail', failure: FUNDING_REPLACED })),
  tellOpeningAborted: tell(() => ({ type: 'openingAborted' })),
  abandonAborted: always(abandonAborted),
  failUnfunded: tell(({ event }) => {
    assertEvent(event, 'fundingUnavailable');
    return { type: 'fail', failure: failureOf(event), peerText: event.peerText };
  }),
};
