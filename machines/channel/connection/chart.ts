import { and, not, or, stateIn } from 'xstate';
import { refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * After these events we send the peer only the error, and ignore its updates. Responding to an update could revoke our
 * commitment, which may already be on chain (BOLT 5).
 */
const refusals = {
  fail: { target: 'refusing', actions: 'rollBackUnsigned' },
  fallBehind: { target: 'refusing', actions: 'rollBackUnsigned' },
  fundingSpent: { guard: 'isUnilateralClose', target: 'refusing', actions: 'rollBackUnsigned' },
} as const;

/**
 * We disconnect a peer whose response is overdue, since reconnecting makes it retransmit the missing message
 * (BOLT 2, "Message Retransmission"). Pending HTLCs are then resolved long before their deadline would force close the
 * channel.
 */
const overdue = {
  answerOverdue: { guard: not('isProposalOverdue'), actions: ['disconnect', 'dropConnection'] },
} as const;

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
        // Once the close is confirmed, Core Lightning answers channel_reestablish with an error, and disconnects on any
        // other message.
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
          // The close is confirmed, so the peer needs no error. Some nodes disconnect on any error, so we send it only
          // in response to channel_reestablish.
          { guard: 'isClosing' },
          { guard: and(['isFirstEdition', 'hasChannelId']), actions: ['sendReestablish', 'repeatError'] },
          { guard: and(['hasChannelId', stateIn({ lifecycle: 'fallenBehind' })]), actions: 'askToClose' },
          // A peer with data loss must detect the loss from our channel_reestablish. So we send that message before our
          // error. The error alone would make the peer broadcast a revoked commitment.
          { guard: 'hasChannelId', actions: 'sendReestablish' },
          { actions: 'repeatError' },
        ],
        restored: { actions: 'repeatNotices' },
        // We send the error in response to the peer's channel_reestablish, since Core Lightning may not read an error
        // that directly follows our own channel_reestablish. We do not respond with another channel_reestablish, or two
        // nodes in this state would loop forever.
        message: [{ guard: 'isReestablish', actions: 'repeatError' }, {}],
      },
    },
  },
});
