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
import { abandoned, closed, closing, failed, fallenBehind } from './ending/chart.ts';
import { confirming, opening, wrongFunding } from './opening/chart.ts';
import { quiescence } from './quiescence/chart.ts';
import { channelContext, channelSetup } from './setup.ts';
import { signingClose } from './simple-close/chart.ts';
import { funding } from './splice/chart.ts';
import { normal } from './updates/chart.ts';

/**
 * This chart follows a payment channel from open_channel to the last confirmation. Each channel has an actor of its
 * own. Its seven regions are independent of each other, as in the BOLTs: the channel's life, the connection, either
 * side's commitment, the announcement, quiescence, and the funding.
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
      // lnd keeps the channel after these errors. Core Lightning and eclair do not close it for "internal error", and
      // eclair and LDK do not for a shutdown that lnd refuses over pending HTLCs.
      { guard: 'saysInternalError', actions: ['hangUp', 'dropConnection'] },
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
      description: 'How far has the channel come?',
      initial: 'opening',
      on: {
        restored: { actions: 'rebroadcastFunding' },
        // This holds in every state: a channel that failed or closes before its funding is deep still sees new blocks.
        fundingDepth: [wrongFunding, { actions: 'noteDepth' }],
        // The opener of a zero-conf channel may still bring its funding into a block. So such a channel with money of
        // ours is kept for as long as it is open.
        fundingTimedOut: {
          guard: and(['isUnconfirmed', or([not('holdsTrustedMoney'), stateIn({ lifecycle: 'failed' }), 'isClosing'])]),
          target: '.abandoned',
          actions: 'abandon',
        },
        fundingDoubleSpent: { guard: 'isUnconfirmed', target: '.abandoned', actions: ['sendError', 'abandon'] },
        fundingUnavailable: { guard: and(['hasAttempt', 'isUnconfirmed']), actions: 'failUnfunded' },
        openingAborted: { target: '.abandoned', actions: 'abandonAborted' },
        fail: { target: '.failed', actions: ['noteFailure', 'sendError', 'broadcastCommitment'] },
        // lnd does not close a channel for an error. It closes it for the first message of the next connection (see
        // `askToClose`), so this node hangs up to connect again soon.
        fallBehind: { target: '.fallenBehind', actions: ['noteFailure', 'sendError', 'hangUp'] },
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
        // This node has no commitment on the output of a splice that it does not know, so only the peer can close.
        spliceFound: [
          { guard: 'isFoundInBlock', target: '.fallenBehind', actions: ['noteFoundSplice', 'tellSplicedUnseen'] },
          { actions: 'forgetFoundSplice' },
        ],
        fundingFound: {
          guard: 'isLostFunding',
          target: '.fallenBehind',
          actions: ['takeUpFoundFunding', 'tellFundedUnseen', 'tellFirstDepth'],
        },
        outputRuledOut: [
          { guard: 'rulesOutSplice', actions: ['tellFoundEnding', 'forgetFoundSplice'] },
          { actions: 'ruleOutOutput' },
        ],
        // An HTLC at its deadline takes its channel to the chain, whether or not the peer is connected (BOLT 2,
        // "`cltv_expiry_delta` Selection").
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
