import { and, or, setup, stateIn, type AnyActorRef } from 'xstate';
import { HtlcTable, type HtlcRow } from '../htlc/htlc-table.ts';
import { channelActions, FORCED } from './actions.ts';
import { ANNOUNCEMENT_DEPTH } from './announcement/announcing.ts';
import { closingRules } from './closing/closing-fees.ts';
import * as negotiating from './closing/negotiating.ts';
import * as simple from './closing/simple-closing.ts';
import { hasUpdatesToReceive, hasUpdatesToSign, isDrained, lacksOnlyFeerate } from './commitments/dance.ts';
import { refusesFeerate } from './commitments/refused-feerate.ts';
import { mayProposeFeerate, offerViolation, repeatsAdd } from './commitments/update-rules.ts';
import { hasFallenBehind, isAwaitingRevocation } from './connection/reestablish.ts';
import { negotiated, type ChannelContext, type ChannelEnvironment } from './context.ts';
import type { ChannelData } from './data.ts';
import { rulesOutSplice } from './ending/found-splices.ts';
import * as resolving from './ending/resolving.ts';
import {
  cannotDisableChannel,
  deadlineIn,
  isBlock,
  isPeerMessage,
  isSpendOfNothing,
  isUnspent,
  isWorthless,
  keepsChannel,
  kindOfSpend,
  mayPrecedeReestablish,
  paysFunding,
  violationIn,
} from './event-readings.ts';
import type { ChannelEvent } from './events.ts';
import { hasNegotiated } from './features.ts';
import { isImmature } from './opening/maturity.ts';
import { ownOpeningViolation } from './opening/opening-rules.ts';
import { isBeforeEdition, isFirstEdition } from './policy.ts';
import * as quiescence from './quiescence/quiescence.ts';
import { onEachFunding } from './splice/fundings.ts';
import { spliceActions, spliceGuards } from './splice/splice-implementations.ts';

export interface ChannelInput {
  readonly data: ChannelData;
  readonly htlcs: readonly HtlcRow[];
  readonly environment: ChannelEnvironment;
}

/** Tells whether a reorg removes the mutual close from the chain. */
const undoesClose = (context: ChannelContext, event: ChannelEvent): boolean =>
  isUnspent(event) && kindOfSpend(context, event) === 'mutual';

/** The chart uses these guards and actions by their names. */
export const channelSetup = setup({
  types: {
    context: {} as ChannelContext,
    events: {} as ChannelEvent,
    input: {} as ChannelInput,
  },
  guards: {
    ...spliceGuards,
    breaksRule: ({ context, event }) => violationIn(context, event) !== undefined,
    isPeerMessage: ({ event }) => isPeerMessage(event),
    isUnexpected: ({ event }) => isPeerMessage(event) && event.type !== 'error' && event.type !== 'warning',
    mayPrecedeReestablish: ({ context, event }) =>
      event.type === 'message' && mayPrecedeReestablish(event.message.type, context.environment.policy),
    hasFallenBehind: ({ context, event }) =>
      event.type === 'channel_reestablish' && hasFallenBehind(context.data, event, context.environment.localPoint),
    isPastUpdates: or([
      stateIn({ lifecycle: 'negotiatingClose' }),
      stateIn({ lifecycle: 'signingClose' }),
      stateIn({ lifecycle: { closing: 'mutual' } }),
      stateIn({ lifecycle: { closing: 'simple' } }),
    ]),
    revokedLast: stateIn({ remoteCommitment: { awaitingRevocation: 'revokedLast' } }),
    isMutual: or([stateIn({ lifecycle: { closing: 'mutual' } }), stateIn({ lifecycle: { closing: 'simple' } })]),
    isClosing: stateIn({ lifecycle: 'closing' }),
    isSettledTogether: and([
      stateIn({ lifecycle: { closing: 'mutual' } }),
      ({ context }) => context.data.fundingSpend !== undefined && !isFirstEdition(context.environment.policy),
    ]),
    saysInternalError: ({ context, event }) => keepsChannel(context, event, 'internal error'),
    cannotShutDownYet: ({ context, event }) =>
      ['link failed to shutdown', 'cannot co-op close channel w/ active htlcs'].some((text) =>
        keepsChannel(context, event, text),
      ) || cannotDisableChannel(context, event),
    isFirstEdition: ({ context }) => isFirstEdition(context.environment.policy),
    isAskedWhereItStands: ({ event }) => event.type === 'message' && event.message.type === 'channel_reestablish',
    isFunded: ({ context }) => context.data.localSignatures !== undefined,
    isWorthless: ({ context }) => isWorthless(context.data) && context.htlcs.size === 0,
    isUnconfirmed: ({ context }) => context.data.confirmation === undefined,
    isZeroConf: ({ context }) => context.data.isZeroConf === true,
    isFundingMissing: stateIn({ announcement: 'missing' }),
    holdsTrustedMoney: ({ context: { data, htlcs } }) =>
      data.isZeroConf === true && (!isWorthless(data) || htlcs.size > 0),
    peerWaitsForNoBlock: ({ context }) => context.data.minimumDepth === 0,
    hasNoAlias: ({ context }) => context.data.localAlias === undefined,
    bringsNewAlias: ({ context, event }) =>
      event.type === 'channel_ready' &&
      event.shortChannelIdAlias !== undefined &&
      event.shortChannelIdAlias !== context.data.remoteAlias &&
      !isFirstEdition(context.environment.policy),
    isDeepEnough: ({ context, event }) =>
      event.type === 'fundingDepth' &&
      event.depth >= Math.max(1, context.data.minimumDepth) &&
      (!isImmature(event) || isBeforeEdition(3, context.environment.policy)) &&
      paysFunding(context, event),
    paysSomethingElse: ({ context, event }) =>
      event.type === 'fundingDepth' && event.depth > 0 && !paysFunding(context, event),
    knowsSecondPoint: ({ context }) => context.data.remoteNextPoint !== undefined,
    isUnfunded: ({ event }) => event.type === 'fundingDepth' && event.depth === 0,
    isAnnounced: ({ context }) => context.data.announce,
    mayAnnounce: ({ context }) =>
      (context.data.confirmation?.depth ?? 0) >= ANNOUNCEMENT_DEPTH && context.data.shortChannelId !== undefined,
    hasTheirSignatures: ({ context }) => context.data.remoteAnnouncement !== undefined,
    hasSaidAnnouncement: ({ context }) => context.data.saidAnnouncement,
    isNormal: stateIn({ lifecycle: 'normal' }),
    hasChannelId: ({ context }) => context.data.channelId !== undefined,
    takesUpdates: or([stateIn({ lifecycle: 'normal' }), stateIn({ lifecycle: 'shuttingDown' })]),
    cannotOpen: ({ context, event }) =>
      event.type === 'open' &&
      ownOpeningViolation(context.data, context.environment.policy, event.pushMsat) !== undefined,
    repeatsAdd: ({ context, event }) => event.type === 'update_add_htlc' && repeatsAdd(context.htlcs, event),
    cannotOffer: ({ context, event }) =>
      event.type === 'addHtlc' &&
      offerViolation(negotiated(context.data), context.environment.policy, context.htlcs, event) !== undefined,
    mayProposeFeerate: ({ context, event }) =>
      event.type === 'setFeerate' &&
      context.data.isOpener &&
      context.data.feeUpdates.length === 0 &&
      event.feeratePerKw !== context.data.feeratePerKw &&
      onEachFunding(negotiated(context.data)).every((channel) =>
        mayProposeFeerate(channel, context.environment.policy, context.htlcs, event.feeratePerKw),
      ),
    isOpener: ({ context }) => context.data.isOpener,
    isPaused: stateIn({ quiescence: 'paused' }),
    mayQuiesce: ({ context }) => hasNegotiated(context.data, 'option_quiesce'),
    asksForQuiescence: ({ event }) => event.type === 'stfu' && event.initiator === 1,
    awaitsGap: ({ context }) => quiescence.awaitsGap(context),
    hasNoPendingUpdate: ({ context }) => quiescence.pendingUpdates(context, 'local') === 0,
    isUpdateAfterStfu: and([
      or([
        stateIn({ quiescence: { paused: 'replying' } }),
        stateIn({ quiescence: { paused: 'initiator' } }),
        stateIn({ quiescence: { paused: 'responder' } }),
      ]),
      ({ event }) => event.type === 'message' && quiescence.isUpdate(event.message),
    ]),
    refusesFeerate: ({ context, event }) => event.type === 'warning' && refusesFeerate(context, event),
    hasUpdatesToSign: ({ context }) => hasUpdatesToSign(context),
    hasUpdatesToReceive: ({ context }) => hasUpdatesToReceive(context),
    hasNothingToReceive: ({ context }) => !hasUpdatesToReceive(context),
    hasNothingToSign: ({ context }) => !hasUpdatesToSign(context),
    isDrained: ({ context }) => isDrained(context) && !isAwaitingRevocation(context.data),
    lacksOnlyFeerate: ({ context }) => lacksOnlyFeerate(context) && !isFirstEdition(context.environment.policy),
    agreesOnFee: ({ context, event }) =>
      event.type === 'closing_signed' &&
      closingRules(context.environment.policy).answer(negotiated(context.data), event).kind === 'agree',
    mayChangeFee: ({ context, event }) =>
      event.type === 'close' && negotiating.mayChangeClosingFeerate(context, event.feeratePerKw),
    followsEstimate: ({ context, event }) =>
      event.type === 'closingFeerate' && negotiating.followsEstimate(context, event.feeratePerKw),
    refusesFee: ({ context, event }) => event.type === 'warning' && negotiating.refusesFee(context, event),
    closesSimply: ({ context }) => hasNegotiated(context.data, 'option_simple_close'),
    owesClose: ({ context }) => simple.dueTerms(context.data) !== undefined,
    asksTooOften: ({ context, event }) => event.type === 'closing_complete' && simple.asksTooOften(context.data, event),
    isProposalOverdue: ({ event }) => event.type === 'answerOverdue' && event.message === 'closing_complete',
    undoesSignedClose: ({ context, event }) =>
      undoesClose(context, event) && context.data.simpleClose?.signed !== undefined,
    undoesUnsignedClose: ({ context, event }) => undoesClose(context, event) && simple.lacksClosingSig(context.data),
    replacesMutualClose: ({ context: { data }, event }) =>
      event.type === 'fail' &&
      event.failure.code === FORCED &&
      data.fundingSpend === undefined &&
      data.localSignatures !== undefined,
    isOtherTransaction: ({ context, event }) => kindOfSpend(context, event) === undefined,
    isUnilateralClose: ({ context, event }) =>
      !isUnspent(event) && !['mutual', undefined].includes(kindOfSpend(context, event)),
    isSpendOfNothing: ({ context, event }) => isSpendOfNothing(context, event),
    isMutualClose: ({ context, event }) => kindOfSpend(context, event) === 'mutual',
    isLocalCommitment: ({ context, event }) => kindOfSpend(context, event) === 'local',
    isCurrentRemoteCommitment: ({ context, event }) => kindOfSpend(context, event) === 'remoteCurrent',
    isNextRemoteCommitment: ({ context, event }) => kindOfSpend(context, event) === 'remoteNext',
    isFutureCommitment: ({ context, event }) => kindOfSpend(context, event) === 'ahead',
    isRevokedCommitment: ({ context, event }) => kindOfSpend(context, event) === 'revoked',
    isUnspent: ({ event }) => isUnspent(event),
    isFoundInBlock: ({ event }) => event.type === 'spliceFound' && event.depth > 0,
    rulesOutSplice: ({ context, event }) => event.type === 'outputRuledOut' && rulesOutSplice(context.data, event),
    isPastDeadline: ({ context, event }) => deadlineIn(context, event) !== undefined,
    concernsOutputs: ({ context, event }) => isBlock(event) && resolving.concernsOutputs(context, event),
    isIrrevocablyResolved: ({ context, event }) =>
      event.type === 'blockConnected' && resolving.isIrrevocablyResolved(context, event),
  },
  actions: { ...channelActions, ...spliceActions },
});

/** Makes the context of a new channel's machine. The live HTLC actors are children of the channel's own actor. */
export function channelContext({ input, self }: { input: ChannelInput; self: AnyActorRef }): ChannelContext {
  const htlcs = new HtlcTable(input.htlcs);
  htlcs.attach(self);
  return { data: input.data, htlcs, environment: input.environment };
}
