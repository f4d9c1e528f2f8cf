import { and, not, or } from 'xstate';
import { closingEstimate, online, refuse } from '../chart-parts.ts';
import { lateAlias, redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';

/**
 * Handles the peer's HTLC removals and fee updates. They are allowed even during shutdown, as long as HTLCs are pending
 * (BOLT 2, "Normal Operation").
 */
export const htlcUpdates = {
  update_fulfill_htlc: [
    refuse,
    // The preimage lets us claim the incoming HTLC, so we take it before we fail the channel.
    { guard: 'hasOversizedPayload', actions: ['receiveRemoval', 'failOnOversizedPayload'] },
    { actions: 'receiveRemoval' },
  ],
  update_fail_htlc: [refuse, { actions: 'receiveRemoval' }],
  update_fail_malformed_htlc: [refuse, { actions: 'receiveRemoval' }],
  update_fee: [refuse, { actions: 'receiveFeerate' }],
} as const;

export const receiveAdds = { update_add_htlc: [{ guard: 'repeatsAdd' }, refuse, { actions: 'receiveAdd' }] } as const;

/** The peer may refuse our update_fee with a warning (BOLT 2, "Updating Fees: update_fee"). */
export const refusedFeerate = { warning: { guard: 'refusesFeerate', actions: 'noteRefusedFeerate' } } as const;

export const normal = channelSetup.createStateConfig({
  description: 'The channel is open. Both sides can add, fulfill and fail HTLCs. (BOLT 2, "Normal Operation")',
  on: {
    ...htlcUpdates,
    ...receiveAdds,
    ...redundantReady,
    ...lateAlias,
    ...closingEstimate,
    ...refusedFeerate,
    addHtlc: [
      { guard: not(online), actions: 'refuseHtlcOffline' },
      { guard: 'isQuiescing', actions: 'refuseHtlcQuiescent' },
      { guard: or(['isFundingMissing', 'hasDeferredLock']), actions: 'refuseHtlcUnfunded' },
      { guard: 'cannotOffer', actions: 'refuseHtlc' },
      { actions: 'offerHtlc' },
    ],
    setFeerate: {
      guard: and([online, not('isQuiescing'), not('hasDeferredLock'), 'mayProposeFeerate']),
      actions: 'proposeFeerate',
    },
    reestablished: { actions: 'tellUsable' },
    disconnected: { guard: online, actions: 'tellUnusable' },
    dropConnection: { guard: online, actions: 'tellUnusable' },
    close: { target: 'shuttingDown.requested', actions: ['noteClose', 'volunteer', 'tellUnusable'] },
    closeTo: { actions: 'noteCloseTo' },
    shutdown: [refuse, { target: 'shuttingDown.replying', actions: ['receiveShutdown', 'tellUnusable'] }],
  },
});
