import { and, not, or, stateIn } from 'xstate';
import { refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * These events end normal operation and move the `connection` region to the `refusing` state. In that state we ignore
 * the peer's updates, and only repeat our `error`. If we processed an update, we might revoke a commitment that we have
 * already broadcast (BOLT 5).
 */
const refusals = {
  fail: { target: 'refusing', actions: 'rollBackUnsigned' },
  fallBehind: { target: 'refusing', actions: 'rollBackUnsigned' },
  fundingSpent: { guard: 'isUnilateralClose', target: 'refusing', actions: 'rollBackUnsigned' },
} as const;

/**
 * Disconnects if a message from the peer is overdue. After reconnecting, the peer must retransmit the missing message
 * (BOLT 2, "Message Retransmission"). This lets stuck HTLCs resolve long before they reach their deadlines, at which
 * point we would have to force close.
 */
const overdue = {
  answerOverdue: { guard: not('isProposalOverdue'), actions: ['disconnect', 'dropConnection'] },
} as const;

/**
 * True if the peer sends an unrelated message in the middle of a batch of commitment_signed messages, which is
 * forbidden (BOLT 2, "Batching channel messages").
 */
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
      description: 'The peer is not connected. Unsigned updates are rolled back. (BOLT 2, "Message Retransmission")',
      on: {
        connected: [
          { guard: 'isMutualCloseConfirmed', target: 'silent', actions: 'noteFeatures' },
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
        'The cooperative close is confirmed, so this node sends nothing for the channel. It only answers ' +
        'channel_reestablish, which a peer may send if it has not seen the confirmation yet. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        // We send nothing unless the peer sends channel_reestablish first. The closing transaction is confirmed, and
        // the peer may already know that. Once Core Lightning has seen the confirmation, it answers channel_reestablish
        // with an error, and disconnects on any other message for this channel.
        message: [{ guard: 'isReestablish', target: 'reestablishing', actions: ['sendReestablish', 'deliver'] }, {}],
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
          { guard: 'provesDataLoss', actions: 'tellDataLoss' },
          refuse,
          { guard: 'isPastUpdates', actions: ['resumeRevocation', 'tellReestablished'] },
          { guard: 'revokedLast', actions: ['resumeSplice', 'resumeCommitmentFirst', 'tellReestablished'] },
          { actions: ['resumeSplice', 'resumeRevocationFirst', 'tellReestablished'] },
        ],
        // Enter `online` only after the retransmissions, so that new messages cannot overtake them.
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
        'The channel failed or was force closed. This node only repeats its error: on each connection until the ' +
        'close is confirmed, and afterwards only in response to channel_reestablish. ' +
        '(BOLT 2, "Message Retransmission")',
      on: {
        connected: [
          // If the close is already confirmed, send nothing when the peer connects. The peer no longer needs our
          // `error` message, and some nodes disconnect on any `error`. We send the `error` only if the peer later sends
          // channel_reestablish.
          { guard: 'isClosing' },
          { guard: and(['isFirstEdition', 'hasChannelId']), actions: ['sendReestablish', 'repeatError'] },
          { guard: and(['hasChannelId', stateIn({ lifecycle: 'fallenBehind' })]), actions: 'askToClose' },
          // We send channel_reestablish before our error, so that the peer can detect whether it has lost data. If a
          // peer with data loss received only the error, it would broadcast a revoked commitment.
          { guard: 'hasChannelId', actions: 'sendReestablish' },
          { actions: 'repeatError' },
        ],
        restored: { actions: 'repeatNotices' },
        // We hold back our error until the peer's channel_reestablish arrives. Core Lightning might not read the error
        // if we sent it directly after our own channel_reestablish.
        //
        // We answer the peer's channel_reestablish with nothing but the error. If our answer included another
        // channel_reestablish, two nodes in this state would answer each other forever.
        message: [{ guard: 'isReestablish', actions: 'repeatError' }, {}],
      },
    },
  },
});
