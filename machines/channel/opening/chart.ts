import { and, not, stateIn } from 'xstate';
import { closingEstimate, online, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/** A second channel_ready may bring another alias, and changes nothing else (BOLT 2, "The channel_ready Message"). */
export const redundantReady = { channel_ready: [{ guard: 'bringsNewAlias', actions: 'noteAlias' }, {}] } as const;

/**
 * A channel may begin to shut down before the peer's channel_ready has come. The message may still follow, and so may
 * updates that the peer made before it knew of the shutdown.
 */
export const lateReady = {
  channel_ready: [{ guard: 'knowsSecondPoint' }, refuse, { actions: 'receiveReady' }],
} as const;

/**
 * A channel stored without an alias is assigned one only while the peer is connected, so that we can send it in
 * channel_ready (BOLT 2, "Message Retransmission").
 */
export const lateAlias = { giveAlias: { guard: and([online, 'hasNoAlias']), actions: 'giveAlias' } } as const;

/**
 * The funding output is not what both agreed on (BOLT 2, "The funding_created Message"). No commitment can spend it,
 * so none is broadcast. Only a zero-conf channel can have had money at stake.
 */
export const wrongFunding = {
  guard: 'paysSomethingElse',
  target: '#channel.lifecycle.abandoned',
  actions: ['sendError', 'abandon'],
} as const;

const abandon = { target: '#channel.lifecycle.abandoned', actions: 'abandon' } as const;
const abandonWithError = { target: '#channel.lifecycle.abandoned', actions: ['sendError', 'abandon'] } as const;

/** The `funding` region handles the interactive-tx messages, which are allowed only during transaction construction. */
const constructing = { guard: stateIn({ funding: { negotiating: 'constructing' } }) } as const;

/**
 * This state lasts until the first signatures make it possible to fund the channel. Nothing is written to disk before
 * then.
 */
export const opening = channelSetup.createStateConfig({
  description:
    'Both sides negotiate a new channel. No funds are at stake yet, so any error aborts the attempt. ' +
    '(BOLT 2, "Channel Establishment v1")',
  initial: 'idle',
  on: {
    fail: abandonWithError,
    disconnected: abandon,
    dropConnection: abandon,
    restored: abandon,
    openingTimedOut: abandonWithError,
    fundingUnavailable: abandonWithError,
    fundingDepth: {},
    fundingSpent: {},
    '*': { guard: 'isUnexpected', actions: 'failOnUnexpected' },
  },
  states: {
    idle: {
      description: 'No message about the channel was sent yet. (BOLT 2, "Channel Establishment v1")',
      on: {
        open: [
          { guard: 'cannotOpen', target: '#channel.lifecycle.abandoned', actions: 'refuseToOpen' },
          { guard: not('isDualFundingPending'), target: 'awaitingAcceptance', actions: 'sendOpenChannel' },
          { target: 'awaitingAcceptance', actions: 'sendOpenChannel2' },
        ],
        open_channel2: [refuse, { target: 'fundingTogether', actions: ['noteOpenChannel2', 'tellTermsAgreed'] }],
        open_channel: [refuse, { target: 'awaitingFunding', actions: 'acceptChannel' }],
        recover: '#channel.lifecycle.fallenBehind',
      },
    },
    awaitingAcceptance: {
      description:
        'This node sent open_channel or open_channel2. The peer has to accept. (BOLT 2, "The open_channel Message")',
      on: {
        accept_channel: [
          { guard: 'isDualFundingPending', actions: 'failOnUnexpected' },
          refuse,
          { target: 'fundingTransaction', actions: 'requestFunding' },
        ],
        accept_channel2: [refuse, { target: 'fundingTogether', actions: ['noteAcceptChannel2', 'tellTermsAgreed'] }],
        tx_abort: { guard: 'isDualFundingPending', actions: ['echoAbort', 'failOnPeerError'] },
      },
    },
    fundingTogether: {
      description:
        'Both sides build the funding transaction of a dual-funded channel. The channel is stored with the first ' +
        'signature. ' +
        '(BOLT 2, "Channel Establishment v2")',
      always: { guard: 'hasAttempt', target: '#channel.lifecycle.confirming' },
      on: {
        tx_add_input: constructing,
        tx_add_output: constructing,
        tx_remove_input: constructing,
        tx_remove_output: constructing,
        tx_complete: constructing,
        tx_abort: {},
      },
    },
    fundingTransaction: {
      description:
        'The peer accepted. The wallet of this node makes the funding transaction, but does not broadcast it yet. ' +
        '(BOLT 2, "The funding_created Message")',
      on: {
        fundingReady: { target: 'awaitingSignature', actions: 'createFunding' },
      },
    },
    awaitingSignature: {
      description:
        'The peer has to sign the first commitment with funding_signed. Only then may this node broadcast the ' +
        'funding transaction. ' +
        '(BOLT 2, "The funding_signed Message")',
      on: {
        funding_signed: [refuse, { target: '#channel.lifecycle.confirming', actions: 'broadcastFunding' }],
        // In a batch open, the node delays each funding_signed until all have arrived. So a zero-conf peer's
        // channel_ready may reach the channel before funding_signed does. We ignore a repeated channel_ready. The
        // journal is still in memory at this stage, and each repeat would make it grow.
        channel_ready: [{ guard: 'knowsSecondPoint' }, { guard: 'peerWaitsForNoBlock', actions: 'receiveReady' }],
      },
    },
    awaitingFunding: {
      description:
        'This node accepted. The peer has to name the funding output with funding_created. ' +
        '(BOLT 2, "The funding_created Message")',
      on: { funding_created: [refuse, { target: '#channel.lifecycle.confirming', actions: 'signFunding' }] },
    },
  },
});

/** Each side waits until the funding transaction has the confirmations that it requires. */
export const confirming = channelSetup.createStateConfig({
  description:
    'The funding transaction waits for confirmations. Each side sends channel_ready when it has seen enough. ' +
    '(BOLT 2, "The channel_ready Message")',
  type: 'parallel',
  onDone: [
    { guard: online, target: 'normal', actions: ['settleOnFunding', 'tellUsable'] },
    { target: 'normal', actions: 'settleOnFunding' },
  ],
  on: {
    ...redundantReady,
    ...lateAlias,
    ...closingEstimate,
    shutdown: [refuse, { target: 'shuttingDown.replying', actions: 'receiveShutdown' }],
    // A dual-funded channel cannot be closed yet. Only channel_ready stops the peer's RBF attempts, and we would not
    // send channel_ready after shutdown.
    close: {
      guard: not('isDualFundingPending'),
      target: 'shuttingDown.requested',
      actions: ['noteClose', 'volunteer'],
    },
  },
  states: {
    depth: {
      description: 'Has this node seen enough confirmations? (BOLT 2, "The channel_ready Message")',
      initial: 'shallow',
      states: {
        shallow: {
          description:
            'The funding transaction has fewer confirmations than minimum_depth. (BOLT 2, "The channel_ready Message")',
          always: { guard: 'isZeroConf', target: 'waived', actions: ['noteReady', 'sendReady'] },
          on: {
            fundingDepth: [
              wrongFunding,
              {
                guard: and(['isDeepEnough', online]),
                target: 'deep',
                actions: ['noteDepth', 'noteReady', 'sendReady'],
              },
              { guard: 'isDeepEnough', target: 'deep', actions: ['noteDepth', 'noteReady'] },
              { actions: 'noteDepth' },
            ],
          },
        },
        waived: {
          description:
            'This node trusts the opener, or is the opener, and sent channel_ready without waiting for a ' +
            'confirmation. ' +
            '(BOLT 2, "The channel_ready Message")',
          type: 'final',
        },
        deep: {
          description:
            'This node has seen enough confirmations and sent channel_ready. It repeats the message on a new ' +
            'connection if no update was signed since. ' +
            '(BOLT 2, "The channel_ready Message")',
          type: 'final',
        },
      },
    },
    theirs: {
      description: 'Has the peer seen enough confirmations? (BOLT 2, "The channel_ready Message")',
      initial: 'awaited',
      states: {
        awaited: {
          description: 'The peer has not sent channel_ready yet. (BOLT 2, "The channel_ready Message")',
          always: { guard: 'knowsSecondPoint', target: 'received' },
          on: { channel_ready: [refuse, { target: 'received', actions: 'receiveReady' }] },
        },
        received: {
          description: 'The peer sent channel_ready. (BOLT 2, "The channel_ready Message")',
          type: 'final',
        },
      },
    },
  },
});
