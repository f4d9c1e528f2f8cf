/**
 * Invariants of a channel. Those marked [checked] are asserted at runtime after each event: see `invariants.ts`.
 *
 * 1. [checked] Value is conserved: the two balances add up to the capacity. As long as the funding output stays the
 *    same, our balance changes only when a fulfilled HTLC is irrevocably removed, and by that HTLC's amount.
 * 2. [checked] The two commitment numbers and the count of the peer's revocations never decrease. The one exception
 *    is a commitment of the peer that our validating signer has refused, and that was therefore never signed.
 * 3. [checked] We revoke our commitment only when we have the peer's signatures for the next commitment, and never
 *    after a force close. So `localCommitmentNumber` is the number of our oldest unrevoked commitment.
 * 4. [checked] An HTLC that we offered is reported as failed or withdrawn only after it has been removed from the
 *    channel.
 * 5. A received HTLC is reported only when it is irrevocably committed.
 * 6. The peer has at most two unrevoked commitment numbers, since we wait for its `revoke_and_ack` before we sign
 *    again.
 * 7. A channel never broadcasts a commitment once it has detected data loss on our side.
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
 * The statechart of a payment channel, from open_channel until the last output is resolved on chain. Each channel runs
 * as a separate actor. The chart has seven parallel regions, for matters that the BOLTs also treat independently: the
 * lifecycle, the connection, our commitment, the peer's commitment, the announcement, quiescence, and the funding
 * transaction.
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
      // We normally fail the channel when the peer sends an `error`. The next two guards match the exceptions: lnd
      // sends these errors but keeps the channel open, so we keep it open too. Other implementations make similar
      // exceptions:
      // - Core Lightning and eclair tolerate "internal error".
      // - LDK and eclair tolerate lnd's error about a shutdown with pending HTLCs.
      { guard: 'saysInternalError', actions: ['disconnect', 'dropConnection'] },
      { guard: 'cannotShutDownYet' },
      { actions: 'failOnPeerError' },
    ],
    warning: {},
    feeEstimate: { actions: 'noteEstimate' },
    feerateRefused: { guard: online, actions: ['warnOfFeerate', 'dropConnection'] },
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
        // We abandon a channel if its funding transaction does not confirm in time. The exception is a zero-conf
        // channel that is still open and holds funds of ours. We keep such a channel, since the opener may still get
        // the funding transaction confirmed.
        fundingTimedOut: {
          guard: and(['isUnconfirmed', or([not('holdsTrustedMoney'), stateIn({ lifecycle: 'failed' }), 'isClosing'])]),
          target: '.abandoned',
          actions: 'abandon',
        },
        fundingDoubleSpent: { guard: 'isUnconfirmed', target: '.abandoned', actions: ['sendError', 'abandon'] },
        fundingUnavailable: { guard: and(['hasAttempt', 'isUnconfirmed']), actions: 'failUnfunded' },
        openingAborted: { target: '.abandoned', actions: 'abandonAborted' },
        fail: { target: '.failed', actions: ['noteFailure', 'sendError', 'broadcastCommitment'] },
        // After data loss, we need the peer to force close. An `error` does not make lnd force close, so we must also
        // send a special channel_reestablish (see `askToClose`). We can send channel_reestablish only on a new
        // connection, so we disconnect now.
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
        // If a splice confirms and we have no record of it, we treat that as data loss. None of our commitments spends
        // the new funding output, so only the peer can close the channel.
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
