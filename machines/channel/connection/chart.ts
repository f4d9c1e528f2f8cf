import { and, not, or, stateIn } from 'xstate';
import { refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * After these events the peer gets only the error, and its updates are ignored. An answer to them could revoke our own
 * commitment, which may already be on chain (BOLT 5).
 */
const refusals = {
  fail: { target: 'refusing', actions: 'rollBackUnsigned' },
  fallBehind: { target: 'refusing', actions: 'rollBackUnsigned' },
  fundingSpent: { guard: 'isUnilateralClose', target: 'refusing', actions: 'rollBackUnsigned' },
} as const;

/**
 * This node hangs up on a peer that owes a message for too long, since a peer repeats on the next connection what it
 * failed to send (BOLT 2, "Message Retransmission"). So its HTLCs are settled long before a deadline at which the
 * channel would have to be closed for them.
 */
const overdue = { answerOverdue: { guard: not('isProposalOverdue'), actions: ['hangUp', 'dropConnection'] } } as const;

/** Nothing may come between the messages of a batch (BOLT 2, "Batching channel messages"). */
const interruptsBatch = and([stateIn({ localCommitment: 'collecting' }), 'isNoSignature']);

export const connection = channelSetup.createStateConfig({
  description:
    'Is the peer connected, and do both sides agree on the state of the channel? (BOLT 2, "Message Retransmission")',
  initial: 'online',
  states: {
    online: {
      description:
        'The peer is connected. Unless the channel is new, both sides have exchanged channel_reestablish and can go ' +
        'on. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        message: [
          { guard: or(['isUpdateAfterStfu', interruptsBatch]), actions: ['warnOfUnexpected', 'dropConnection'] },
          { actions: 'deliver' },
        ],
        disconnected: { target: 'offline', actions: 'rollBackUnsigned' },
        dropConnection: { target: 'offline', actions: 'rollBackUnsigned' },
        restored: { target: 'offline', actions: ['rollBackUnsigned', 'repeatNotices'] },
        recover: 'refusing',
        ...overdue,
        ...refusals,
      },
    },
    offline: {
      description:
        'The peer is not connected. Updates that nobody signed are undone. (BOLT 2, "Message Retransmission")',
      on: {
        connected: [
          { guard: 'isSettledTogether', target: 'silent', actions: 'noteFeatures' },
          {
            guard: or(['isFunded', 'hasAttempt']),
            target: 'reestablishing',
            actions: ['noteFeatures', 'sendReestablish'],
          },
        ],
        restored: { actions: ['rollBackUnsigned', 'repeatNotices'] },
        ...refusals,
      },
    },
    silent: {
      description:
        'A block holds the cooperative close, so this node is silent about the channel. It answers only a ' +
        'channel_reestablish, which a peer whose chain is behind may send. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        // Core Lightning answers a channel_reestablish for such a channel with an error, and hangs up on any other
        // message.
        message: [
          { guard: 'isAskedWhereItStands', target: 'reestablishing', actions: ['sendReestablish', 'deliver'] },
          {},
        ],
        disconnected: 'offline',
        restored: { target: 'offline', actions: 'repeatNotices' },
        ...refusals,
      },
    },
    reestablishing: {
      description:
        'This node sent channel_reestablish. It sends no update before the peer has sent its own. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        message: [
          { guard: 'mayPrecedeReestablish', actions: 'deliver' },
          { actions: ['warnOfUnexpected', 'dropConnection'] },
        ],
        channel_reestablish: [
          { guard: 'hasFallenBehind', actions: 'tellFallenBehind' },
          refuse,
          { guard: 'isPastUpdates', actions: ['resumeRevocation', 'tellReestablished'] },
          { guard: 'revokedLast', actions: ['resumeSplice', 'resumeCommitmentFirst', 'tellReestablished'] },
          { actions: ['resumeSplice', 'resumeRevocationFirst', 'tellReestablished'] },
        ],
        // The state changes only now: messages that wait for the connection must not overtake those that are sent
        // again.
        reestablished: 'online',
        ...overdue,
        disconnected: { target: 'offline', actions: 'rollBackUnsigned' },
        dropConnection: { target: 'offline', actions: 'rollBackUnsigned' },
        restored: { target: 'offline', actions: ['rollBackUnsigned', 'repeatNotices'] },
        ...refusals,
      },
    },
    refusing: {
      description:
        'The channel failed or ended on chain. The peer gets only the error: on each connection until a block holds ' +
        'the end, later only when it asks. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        connected: [
          // A block holds the end, so there is nothing left to fail. Some nodes hang up on any error, so only a peer
          // that asks gets it.
          { guard: 'isClosing' },
          { guard: and(['isFirstEdition', 'hasChannelId']), actions: ['sendReestablish', 'repeatError'] },
          { guard: and(['hasChannelId', stateIn({ lifecycle: 'fallenBehind' })]), actions: 'askToClose' },
          // A peer that lost state must learn it from our channel_reestablish. Otherwise it takes the error for a
          // reason to broadcast its old commitment.
          { guard: 'hasChannelId', actions: 'sendReestablish' },
          { actions: 'repeatError' },
        ],
        restored: { actions: 'repeatNotices' },
        // The error follows the peer's channel_reestablish and is never sent together with ours, since Core Lightning
        // may read no further than ours. This node does not answer with a channel_reestablish, or two nodes that both
        // see the end would answer each other without end.
        message: [{ guard: 'isAskedWhereItStands', actions: 'repeatError' }, {}],
      },
    },
  },
});
