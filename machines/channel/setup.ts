import { and, or, setup, stateIn, type AnyActorRef } from 'xstate';
import { HtlcTable, type HtlcRow } from '../htlc/htlc-table.ts';
import { announcementGuards } from './announcement/rules.ts';
import { announcementActions } from './announcement/steps.ts';
import { cooperativeCloseGuards } from './closing/rules.ts';
import { cooperativeCloseActions } from './closing/steps.ts';
import { commitmentGuards } from './commitments/rules.ts';
import { commitmentActions } from './commitments/steps.ts';
import { connectionGuards } from './connection/rules.ts';
import { connectionActions } from './connection/steps.ts';
import type { ChannelContext, ChannelEnvironment } from './context.ts';
import type { ChannelData } from './data.ts';
import { dualFundingGuards } from './dual-funding/rules.ts';
import { dualFundingActions } from './dual-funding/steps.ts';
import type { ChannelEvent } from './events.ts';
import { confirmingActions, confirmingGuards } from './opening/confirming.ts';
import { openingGuards } from './opening/rules.ts';
import { openingActions } from './opening/steps.ts';
import { isFirstEdition } from './policy.ts';
import { isUpdate, quiescenceGuards } from './quiescence/rules.ts';
import { quiescenceActions } from './quiescence/steps.ts';
import { resolutionGuards } from './resolution/rules.ts';
import { resolutionActions } from './resolution/steps.ts';
import { violationIn } from './rules.ts';
import { simpleCloseGuards } from './simple-close/rules.ts';
import { simpleCloseActions } from './simple-close/steps.ts';
import { abortingActions } from './splice/aborting.ts';
import { lockingActions, lockingGuards } from './splice/locking.ts';
import { reestablishingActions, reestablishingGuards } from './splice/reestablishing.ts';
import { spliceGuards } from './splice/rules.ts';
import { signingActions, signingGuards } from './splice/signing.ts';
import { spliceActions } from './splice/steps.ts';
import { updateGuards } from './updates/rules.ts';
import { signerRefusalActions, signerRefusalGuards } from './updates/signer-refusals.ts';
import { updateActions } from './updates/steps.ts';

export interface ChannelInput {
  readonly data: ChannelData;
  readonly htlcs: readonly HtlcRow[];
  readonly environment: ChannelEnvironment;
}

/**
 * Registers the guards and actions that the statechart refers to by name. Most come from the subfolders, where guards
 * are listed at the end of `rules.ts` and actions at the end of `steps.ts`. A guard is defined in this file if several
 * regions share it, or if it tests the statechart's current state.
 */
export const channelSetup = setup({
  types: {
    context: {} as ChannelContext,
    events: {} as ChannelEvent,
    input: {} as ChannelInput,
  },
  guards: {
    ...connectionGuards,
    ...openingGuards,
    ...dualFundingGuards,
    ...confirmingGuards,
    ...announcementGuards,
    ...updateGuards,
    ...signerRefusalGuards,
    ...commitmentGuards,
    ...quiescenceGuards,
    ...cooperativeCloseGuards,
    ...simpleCloseGuards,
    ...resolutionGuards,
    ...spliceGuards,
    ...signingGuards,
    ...reestablishingGuards,
    ...lockingGuards,
    breaksRule: ({ context, event }) => violationIn(context, event) !== undefined,
    isPastUpdates: or([
      stateIn({ lifecycle: 'negotiatingClose' }),
      stateIn({ lifecycle: 'signingClose' }),
      stateIn({ lifecycle: { closing: 'mutual' } }),
      stateIn({ lifecycle: { closing: 'simple' } }),
    ]),
    revokedLast: stateIn({ remoteCommitment: { awaitingRevocation: 'revokedLast' } }),
    isMutual: or([stateIn({ lifecycle: { closing: 'mutual' } }), stateIn({ lifecycle: { closing: 'simple' } })]),
    isClosing: stateIn({ lifecycle: 'closing' }),
    isMutualCloseConfirmed: and([
      stateIn({ lifecycle: { closing: 'mutual' } }),
      ({ context }) => context.data.fundingSpend !== undefined && !isFirstEdition(context.environment.policy),
    ]),
    isFirstEdition: ({ context }) => isFirstEdition(context.environment.policy),
    isFundingMissing: stateIn({ announcement: 'missing' }),
    isNormal: stateIn({ lifecycle: 'normal' }),
    takesUpdates: or([stateIn({ lifecycle: 'normal' }), stateIn({ lifecycle: 'shuttingDown' })]),
    isOpener: ({ context }) => context.data.isOpener,
    isQuiescing: stateIn({ quiescence: 'paused' }),
    isUpdateAfterStfu: and([
      or([
        stateIn({ quiescence: { paused: 'replying' } }),
        stateIn({ quiescence: { paused: 'initiator' } }),
        stateIn({ quiescence: { paused: 'responder' } }),
      ]),
      ({ event }) => event.type === 'message' && isUpdate(event.message),
    ]),
  },
  actions: {
    ...connectionActions,
    ...confirmingActions,
    ...openingActions,
    ...dualFundingActions,
    ...announcementActions,
    ...updateActions,
    ...signerRefusalActions,
    ...commitmentActions,
    ...quiescenceActions,
    ...cooperativeCloseActions,
    ...simpleCloseActions,
    ...resolutionActions,
    ...spliceActions,
    ...abortingActions,
    ...signingActions,
    ...reestablishingActions,
    ...lockingActions,
  },
});

/**
 * Creates the initial context of a channel's machine. It attaches the HTLC table to `self`, so that HTLC actors run as
 * children of the channel's actor.
 */
export function channelContext({ input, self }: { input: ChannelInput; self: AnyActorRef }): ChannelContext {
  const htlcs = new HtlcTable(input.htlcs);
  htlcs.attach(self);
  return { data: input.data, htlcs, environment: input.environment };
}
