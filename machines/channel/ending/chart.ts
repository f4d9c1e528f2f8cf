import { and } from 'xstate';
import { repeatedShutdown } from '../closing/chart.ts';
import { redundantReady } from '../opening/chart.ts';
import { channelSetup } from '../setup.ts';
import { simple } from '../simple-close/chart.ts';

/** This node broadcasts its commitment. Later failures change nothing. */
export const failed = channelSetup.createStateConfig({
  description:
    'After a failure, or on command, this node broadcasts its latest commitment, if it has one, and raises the fee ' +
    'until a block holds it. ' +
    '(BOLT 5, "Failing a Channel")',
  on: {
    fail: {},
    fallBehind: {},
    // The commitment may be revoked, and may have reached no miner yet. So it is neither repeated nor paid for.
    outdated: { target: '#channel.lifecycle.fallenBehind', actions: 'noteOutdated' },
    restored: { actions: ['rebroadcastFunding', 'broadcastCommitment'] },
    fundingChanged: { actions: 'broadcastCommitment' },
    // The channel is not forgotten at once. An opener that lost its state sends the same error, and if the funding
    // confirms, only our commitment brings its money back.
    placeNeeded: { guard: 'isWorthless', target: '#channel.lifecycle.abandoned', actions: 'abandon' },
  },
});

/** Our commitment must not be broadcast: this node lost state, and the peer may punish an old one. */
export const fallenBehind = channelSetup.createStateConfig({
  description:
    'This node lost state, so it must not broadcast its old commitment. The peer has to broadcast its own. ' +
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

/** The funding output is spent, or both sides have signed the mutual close that will spend it. */
export const closing = channelSetup.createStateConfig({
  description:
    'The transaction that ends the channel is known. Each of its outputs is followed until no reorg can change its ' +
    'fate. ' +
    '(BOLT 5, "General Nomenclature")',
  initial: 'mutual',
  on: {
    ...resolution,
    // The fee of a mutual close may be too low for any block. Then our commitment may take its place, since its fee can
    // be raised.
    fail: [
      {
        guard: and(['isMutual', 'replacesMutualClose']),
        target: 'failed',
        actions: ['noteFailure', 'sendError', 'broadcastCommitment'],
      },
      {},
    ],
    // The commitment that a reorg removed spends the other funding, so it may never come back.
    fundingChanged: {
      guard: 'hasLatestCommitment',
      target: 'failed',
      actions: ['forgetEnding', 'broadcastCommitment'],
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
          // This node forgets the transaction with its block, so it needs the peer's signature or a forced close.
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
        'A block holds the commitment of this node. This node gets its balance after a delay, and settles HTLCs with ' +
        'HTLC transactions. ' +
        '(BOLT 5, "Unilateral Close Handling: Local Commitment Transaction")',
    },
    remote: {
      description:
        'A block holds a commitment that the peer had not revoked. This node gets its balance after one block, or ' +
        'at once from a zero-fee commitment, and claims HTLCs directly. ' +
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
        'The peer broadcast a commitment that it had revoked. This node may take every output with the revocation ' +
        'key. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
    },
    ahead: {
      description:
        'The peer broadcast a commitment that this node does not know, because it lost state. This node gets its ' +
        'balance, but no HTLC. ' +
        '(BOLT 2, "Message Retransmission")',
    },
    unknown: {
      description:
        'This node cannot explain the transaction that spends the funding output, and can claim nothing of it. Money ' +
        'may be lost. ' +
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
    'No block holds a funding of the channel, and this node has given it up. (BOLT 2, "Channel Establishment v1")',
  on: { fail: {}, fallBehind: {}, fundingSpent: {}, openingAborted: {} },
});
