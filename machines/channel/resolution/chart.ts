import { and } from 'xstate';
import { repeatedShutdown } from '../closing/chart.ts';
import { redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';
import { simple } from '../simple-close/chart.ts';

/** In this state we force close by broadcasting our commitment. Any further failure is ignored. */
export const failed = channelSetup.createStateConfig({
  description:
    'After a failure, or on command, this node broadcasts its latest commitment, if it has one, and fee-bumps it ' +
    'until it confirms. ' +
    '(BOLT 5, "Failing a Channel")',
  on: {
    fail: {},
    fallBehind: {},
    // Our watchtower knows a later channel state, so the commitment that we broadcast may be revoked. We stop
    // rebroadcasting and fee-bumping that commitment. If it has not reached a miner yet, we may still avoid the
    // penalty.
    outdated: { target: '#channel.lifecycle.fallenBehind', actions: 'noteOutdated' },
    restored: { actions: ['rebroadcastFunding', 'broadcastCommitment'] },
    fundingChanged: { actions: 'broadcastCommitment' },
    // If a failed inbound channel is still unconfirmed, we abandon it when we need room for a new pending channel. We
    // keep the failed channel until then for the opener's sake. The opener may have sent `error` because it lost its
    // data. If the funding transaction later confirms, that opener can recover its funds only if we broadcast our
    // commitment.
    placeNeeded: { guard: 'isWorthless', target: '#channel.lifecycle.abandoned', actions: 'abandon' },
  },
});

/** After data loss we must not broadcast our commitment, since it may be revoked and the peer could claim a penalty. */
export const fallenBehind = channelSetup.createStateConfig({
  description:
    'After data loss, this node must not broadcast its outdated commitment. The peer has to force close. ' +
    '(BOLT 2, "Message Retransmission")',
  on: { fail: {}, fallBehind: {} },
});

/** A channel is closed once all its outputs are irrevocably resolved (BOLT 5, "General Nomenclature"). */
const resolution = {
  blockConnected: [
    { guard: 'isIrrevocablyResolved', target: '#channel.lifecycle.closed', actions: 'stepOutputs' },
    { guard: 'concernsOutputs', actions: 'stepOutputs' },
  ],
  blockDisconnected: { guard: 'concernsOutputs', actions: 'stepOutputs' },
} as const;

/** In this state, either the funding output has been spent, or both sides have signed a mutual close. */
export const closing = channelSetup.createStateConfig({
  description:
    'The transaction that closes the channel is known. Each of its outputs is watched until it is irrevocably ' +
    'resolved. ' +
    '(BOLT 5, "General Nomenclature")',
  initial: 'mutual',
  on: {
    ...resolution,
    // We still allow a force close while the mutual close is unconfirmed. The mutual close may pay too low a fee to
    // confirm, whereas our commitment can be fee-bumped.
    fail: [
      {
        guard: and(['isMutual', 'replacesMutualClose']),
        target: 'failed',
        actions: ['noteFailure', 'sendError', 'broadcastCommitment'],
      },
      {},
    ],
    // A reorg removed the commitment that closed the channel, and the channel now has a different funding output. The
    // removed commitment spends the old funding output and may never confirm again, so we broadcast our commitment for
    // the new output.
    fundingChanged: {
      guard: 'hasLatestCommitment',
      target: 'failed',
      actions: ['forgetResolution', 'broadcastCommitment'],
    },
    fallBehind: {},
    removeHtlc: { actions: ['rememberRemoval', 'tellPreimage'] },
    preimageSeen: { actions: 'learnPreimage' },
    restored: { actions: ['rebroadcastFunding', 'repeatOutcomes'] },
  },
  states: {
    mutual: {
      description:
        'Both sides signed the closing transaction. It only has to be confirmed. (BOLT 5, "Mutual Close Handling")',
      on: {
        ...repeatedShutdown,
        ...redundantReady,
        closing_signed: {},
        closing_complete: {},
        closing_sig: {},
        restored: { actions: ['rebroadcastFunding', 'rebroadcastClosing'] },
        reestablished: [
          { guard: 'closesSimply', actions: 'sendShutdown' },
          { actions: ['sendShutdown', 'repeatClosingSigned'] },
        ],
        fundingSpent: [
          {
            guard: 'undoesSignedClose',
            target: 'simple',
            actions: ['noteSpend', 'broadcastSpend'],
          },
          // A reorg removed the closing transaction. The peer had broadcast that transaction without sending us
          // closing_sig, so the transaction is not among our stored signed closes. To close the channel, we now need
          // either a new signature from the peer or a force close.
          {
            guard: 'undoesUnsignedClose',
            target: '#channel.lifecycle.signingClose',
            actions: ['noteSpend', 'broadcastSpend'],
          },
          { guard: 'isMutualClose', actions: 'noteSpend' },
        ],
      },
    },
    simple,
    local: {
      description:
        "This node's commitment is confirmed. This node gets its balance after a delay, and settles HTLCs with " +
        'HTLC transactions. ' +
        '(BOLT 5, "Unilateral Close Handling: Local Commitment Transaction")',
    },
    remote: {
      description:
        'An unrevoked commitment of the peer is confirmed. This node gets its balance after one block, or at once ' +
        'from a zero-fee commitment, and claims HTLCs directly. ' +
        '(BOLT 5, "Unilateral Close Handling: Remote Commitment Transaction")',
      initial: 'current',
      states: {
        current: {
          description: 'It is the oldest commitment that the peer had not revoked.',
        },
        next: {
          description:
            'It is the newest commitment that this node signed. The peer had not yet revoked the one before it.',
        },
      },
    },
    revoked: {
      description:
        'The peer broadcast a commitment that it had revoked. This node can claim every output with the ' +
        'revocation key. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
    },
    ahead: {
      description:
        'The peer broadcast a commitment that this node does not know because of data loss. This node recovers ' +
        'its balance, but no HTLCs. ' +
        '(BOLT 2, "Message Retransmission")',
    },
    unknown: {
      description:
        'An unrecognized transaction spent the funding output, and this node cannot claim any of its outputs. ' +
        'Funds may be lost. ' +
        '(BOLT 5, "General Requirements")',
    },
  },
});

export const closed = channelSetup.createStateConfig({
  description:
    'Every output of the closing transaction is irrevocably resolved. Nothing is left to do. ' +
    '(BOLT 5, "General Nomenclature")',
  on: { fail: {}, fallBehind: {}, fundingSpent: {} },
});

export const abandoned = channelSetup.createStateConfig({
  description:
    'This node has abandoned the channel, which has no confirmed funding transaction. ' +
    '(BOLT 2, "Channel Establishment v1")',
  on: { fail: {}, fallBehind: {}, fundingSpent: {}, openingAborted: {} },
});
