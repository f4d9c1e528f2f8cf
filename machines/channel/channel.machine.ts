/**
 * Invariants of a channel. A running node checks those marked [checked] after each event: see `invariants.ts`.
 *
 * 1. [checked] Value is conserved: the two balances add up to the capacity. On one funding output, our balance changes
 *    only by the fulfilled HTLCs whose removal has become irrevocable.
 * 2. [checked] Both commitment numbers and the number of the peer's revocations only rise.
 * 3. [checked] Our commitment is revoked only when the peer's signatures for the next one replace it, and never after a
 *    force close. So `localCommitmentNumber` is our lowest unrevoked commitment.
 * 4. [checked] An HTLC that we offered is reported as failed or withdrawn only when it has left the channel.
 * 5. A received HTLC is reported only when it is irrevocably committed.
 * 6. The peer has at most two unrevoked commitment numbers, since we sign no further one before its `revoke_and_ack`.
 * 7. A channel that knows of its data loss broadcasts no commitment.
 */
import { and, not, or, stateIn } from 'xstate';
import { announcement } from './announcement/chart.ts';
import { online } from './chart-parts.ts';
import { negotiatingClose, shuttingDown } from './closing/chart.ts';
import { localCommitment, remoteCommitment } from './commitments/chart.ts';
import { connection } from './connection/chart.ts';
import { confirming, opening, wrongFunding } from './opening/chart.ts';
import { quiescence } from './quiescence/chart.ts';
import { abandoned, closed, closing, failed, fallenBehind } from './resolution/chart.ts';
import { channelContext, channelSetup } from './setup.ts';
import { signingClose } from './simple-close/chart.ts';
import { funding } from './splice/chart.ts';
import { normal } from './updates/chart.ts';

/**
 * This chart follows a payment channel from open_channel to the last confirmation. Each channel has an actor of its
 * own. Its seven regions are independent of each other, as in the BOLTs: the channel's lifecycle, the connection,
 * either side's commitment, the announcement, quiescence, and the funding transaction.
 */
export const channelMachine = channelSetup.createMachine({
  id: 'channel',
  description:
    'A payment channel, from open_channel until its last output is resolved on chain. Its seven regions are active ' +
    'side by side.',
  context: channelContext,
  type: 'parallel',
  on: {
    error: [
      // lnd keeps the channel open after it sends one of these errors, so we do too. Other nodes do the same: Core
      // Lightning and eclair tolerate "internal error", while eclair and LDK tolerate lnd's error for a shutdown with
      // pending HTLCs.
      { guard: 'saysInternalError', actions: ['disconnect', 'dropConnection'] },
      { guard: 'cannotShutDownYet' },
      { actions: 'failOnPeerError' },
    ],
    warning: {},
    feeEstimate: { actions: 'noteEstimate' },
    addHtlc: { actions: 'refuseHtlcNotNormal' },
    removeHtlc: [{ guard: online, actions: 'removeHtlc' }, { actions: 'rememberRemoval' }],
    '*': { guard: 'isPeerMessage', actions: ['warnOfUnexpected', 'dropConnection'] },
  },
  states: {
    connection,
    lifecycle: {
      description: 'Is the channel opening, open or closing?',
      initial: 'opening',
      on: {
        restored: { actions: 'rebroadcastFunding' },
        // Handled in every state, since the funding transaction can still confirm after the channel has failed or begun
        // to close.
        fundingDepth: [wrongFunding, { actions: 'noteDepth' }],
        // The opener of a zero-conf channel may still get the funding transaction confirmed. So we do not abandon an
        // open zero-conf channel in which we have funds.
        fundingTimedOut: {
          guard: and(['isUnconfirmed', or([not('holdsTrustedMoney'), stateIn({ lifecycle: 'failed' }), 'isClosing'])]),
          target: '.abandoned',
          actions: 'abandon',
        },
        fundingDoubleSpent: { guard: 'isUnconfirmed', target: '.abandoned', actions: ['sendError', 'abandon'] },
        fundingUnavailable: { guard: and(['hasAttempt', 'isUnconfirmed']), actions: 'failUnfunded' },
        openingAborted: { target: '.abandoned', actions: 'abandonAborted' },
        fail: { target: '.failed', actions: ['noteFailure', 'sendError', 'broadcastCommitment'] },
        // lnd does not force close when it receives an error. It does force close when it receives the
        // channel_reestablish from `askToClose`. We can send that message only on a new connection, so we disconnect
        // now.
        fallBehind: { target: '.fallenBehind', actions: ['noteFailure', 'sendError', 'disconnect'] },
        fundingSpent: [
          { guard: 'isOtherTransaction' },
          { guard: 'isSpendOfNothing', target: '.abandoned', actions: 'abandon' },
          { guard: 'isUnspent', actions: ['noteSpend', 'broadcastSpend'] },
          { guard: 'isMutualClose', target: '.closing.mutual', actions: ['noteSpend', 'watchOutputs', 'tellUnusable'] },
          { guard: 'isLocalCommitment', target: '.closing.local', actions: ['noteSpend', 'endOnChain'] },
          {
            guard: 'isCurrentRemoteCommitment',
            target: '.closing.remote.current',
            actions: ['noteSpend', 'endOnChain'],
          },
          { guard: 'isNextRemoteCommitment', target: '.closing.remote.next', actions: ['noteSpend', 'endOnChain'] },
          { guard: 'isRevokedCommitment', target: '.closing.revoked', actions: ['noteSpend', 'endOnChain'] },
          { guard: 'isFutureCommitment', target: '.closing.ahead', actions: ['noteSpend', 'endOnChain'] },
          { target: '.closing.unknown', actions: ['noteSpend', 'endOnChain'] },
        ],
        // We have no commitment that spends the output of an unknown splice, so only the peer can close the channel.
        spliceFound: [
          { guard: 'isFoundInBlock', target: '.fallenBehind', actions: ['noteFoundSplice', 'tellSplicedUnseen'] },
          { actions: 'forgetFoundSplice' },
        ],
        fundingFound: {
          guard: 'isLostFunding',
          target: '.fallenBehind',
          actions: ['switchToFoundFunding', 'tellFundedUnseen', 'tellFirstDepth'],
        },
        outputRuledOut: [
          { guard: 'rulesOutSplice', actions: ['tellFundingSpent', 'forgetFoundSplice'] },
          { actions: 'ruleOutOutput' },
        ],
        // The channel is force closed when an HTLC reaches its deadline, whether or not the peer is connected
        // (BOLT 2, "`cltv_expiry_delta` Selection").
        blockConnected: { guard: 'isPastDeadline', actions: 'failPastDeadline' },
        outdated: { actions: 'tellOutdated' },
        forceClose: { actions: 'failOnRequest' },
      },
      states: {
        opening,
        confirming,
        normal,
        shuttingDown,
        negotiatingClose,
        signingClose,
        failed,
        fallenBehind,
        closing,
        closed,
        abandoned,
      },
    },
    remoteCommitment,
    localCommitment,
    announcement,
    quiescence,
    funding,
  },
});
