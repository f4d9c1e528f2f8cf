import { and, not, stateIn } from 'xstate';
import { closingEstimate, online, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * Handles a repeated channel_ready. If the message carries a new alias, we store the alias. Otherwise we ignore the
 * message (BOLT 2, "The channel_ready Message").
 */
export const redundantReady = { channel_ready: [{ guard: 'bringsNewAlias', actions: 'noteAlias' }, {}] } as const;

/**
 * Accepts the peer's channel_ready after shutdown has begun. The peer may have sent channel_ready, and even updates,
 * before it learned of the shutdown.
 */
export const lateReady = {
  channel_ready: [{ guard: 'knowsSecondPoint' }, refuse, { actions: 'receiveReady' }],
} as const;

/**
 * Assigns an SCID alias to a channel that was stored without an alias. The peer must be connected, so that we can send
 * the alias in channel_ready (BOLT 2, "Message Retransmission").
 */
export const lateAlias = { giveAlias: { guard: and([online, 'hasNoAlias']), actions: 'giveAlias' } } as const;

/**
 * Abandons the channel if the confirmed funding output has the wrong amount or script
 * (BOLT 2, "The funding_created Message"). We do not broadcast our commitment, because it cannot spend that output. We
 * can lose money here only in a zero-conf channel, since other channels carry no payments before the funding
 * transaction confirms.
 */
export const wrongFunding = {
  guard: 'paysSomethingElse',
  target: '#channel.lifecycle.abandoned',
  actions: ['sendError', 'abandon'],
} as const;

const abandon = { target: '#channel.lifecycle.abandoned', actions: 'abandon' } as const;
const abandonWithError = { target: '#channel.lifecycle.abandoned', actions: ['sendError', 'abandon'] } as const;

/**
 * Allows an interactive-tx message only while the funding transaction is being constructed. This transition has no
 * actions, because the statechart's `funding` region processes the message.
 */
const constructing = { guard: stateIn({ funding: { negotiating: 'constructing' } }) } as const;

/** The channel stays in this state until its first commitment is signed. Nothing is written to disk in this state. */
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
        // Accept a zero-conf peer's channel_ready even though we have not processed its funding_signed yet. This order
        // is possible when we open several channels in one transaction, because our node holds back each funding_signed
        // until all the peers have signed.
        //
        // We ignore any duplicate channel_ready. Otherwise each duplicate would add a journal entry and use up memory,
        // since the journal is not written to disk at this stage.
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

/** In this state, each side waits for its own required number of confirmations of the funding transaction. */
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
    // We do not start to close a dual-funded channel before its funding transaction is locked in. The peer may make new
    // RBF attempts until we send channel_ready. If we sent shutdown now, we would never send channel_ready, so the peer
    // could keep replacing the funding transaction.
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
