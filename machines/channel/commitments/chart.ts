import { and, not, or, stateIn } from 'xstate';
import { answerViolation, isSigningSplice, online, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

const isRefused = and(['takesUpdates', 'isLatestRefused']);
const withdraw = ['unsignOffers', 'rollBackUnsigned', 'dropConnection'] as const;

export const remoteCommitment = channelSetup.createStateConfig({
  description:
    'Who has to act next on the commitment of the peer? (BOLT 2, "Committing Updates So Far: commitment_signed")',
  initial: 'signed',
  states: {
    signed: {
      description:
        'The commitment of the peer has every update, and the peer revoked the one before it. Nobody owes a signature for it. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      always: { guard: 'hasUpdatesToSign', target: 'readyToSign' },
    },
    readyToSign: {
      description:
        'Updates wait for this node, which has to sign them all at once with commitment_signed. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      always: { guard: 'hasNothingToSign', target: 'signed' },
      on: { turnEnded: { guard: online, target: 'awaitingRevocation', actions: 'signCommitment' } },
    },
    awaitingRevocation: {
      description:
        'This node signed a new commitment. The peer has to revoke its old one before this node may sign another. ' +
        '(BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack")',
      initial: 'signedLast',
      on: {
        revoke_and_ack: [refuse, { target: 'signed', actions: 'receiveRevocation' }],
        signatureRefused: [
          { guard: and([isRefused, 'hasOnlyOffers']), target: 'signed', actions: ['cancelCommitment', ...withdraw] },
          { guard: isRefused, actions: withdraw },
        ],
      },
      states: {
        signedLast: {
          description:
            'This node sent commitment_signed last. After a lost connection it repeats a missed revoke_and_ack ' +
            'first. ' +
            '(BOLT 2, "Message Retransmission")',
          on: { revocationSent: 'revokedLast' },
        },
        revokedLast: {
          description:
            'This node sent revoke_and_ack last. After a lost connection it repeats a missed commitment_signed ' +
            'first. ' +
            '(BOLT 2, "Message Retransmission")',
        },
      },
    },
  },
});

/**
 * True if the statechart's `localCommitment` region should handle the peer's commitment_signed. While a splice is being
 * signed or aborted, the `funding` region normally handles the message instead.
 *
 * There is one scenario in which `localCommitment` must accept a commitment_signed during an abort:
 * 1. The peer's channel_reestablish names splice A. We do not know splice A, so we send tx_abort.
 * 2. Meanwhile, the peer learns that we have locked splice B, and drops splice A.
 * 3. The peer is now free to sign ordinary updates, and sends commitment_signed before it receives our tx_abort.
 */
const takesSignatures = and([
  'takesUpdates',
  not(isSigningSplice),
  or([not(stateIn({ funding: 'aborting' })), and(['checksSplices', not('isQuiescing'), 'signsKnownFunding'])]),
]);
const receive = ['receiveCommitment', 'tellRevocationSent'] as const;

export const localCommitment = channelSetup.createStateConfig({
  description:
    'Who has to act next on the commitment of this node? (BOLT 2, "Committing Updates So Far: commitment_signed")',
  initial: 'current',
  on: {
    commitment_signed: [
      { guard: and([takesSignatures, 'breaksRule']), actions: answerViolation },
      { guard: takesSignatures, actions: receive },
    ],
    start_batch: [
      refuse,
      { guard: and([takesSignatures, 'startsBatch']), target: '.collecting', actions: 'startBatch' },
      {},
    ],
  },
  states: {
    current: {
      description:
        'The commitment of this node has every update. Nobody owes a signature for it. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      always: { guard: 'hasUpdatesToReceive', target: 'outdated' },
    },
    outdated: {
      description:
        'Updates wait for the peer, which has to sign them with commitment_signed. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      always: { guard: 'hasNothingToReceive', target: 'current' },
    },
    collecting: {
      description:
        'The peer sends one commitment_signed for each funding output. This node revokes nothing until it has ' +
        'them all. ' +
        '(BOLT 2, "Batching channel messages")',
      always: { guard: not(and([online, 'takesUpdates'])), target: 'current', actions: 'dropBatch' },
      on: {
        commitment_signed: [
          refuse,
          { guard: 'isBatchIncomplete', actions: 'collectCommitment' },
          { target: 'current', actions: receive },
        ],
      },
    },
  },
});
