import { and, not, or, stateIn } from 'xstate';
import { answerViolation, online, reestablishing, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

const at = (state: string): string => `#channel.funding.${state}`;

/** An attempt that ends leaves those before it. `pending` goes on to `single` if there are none. */
const back = at('pending');
const isEnding = stateIn({ connection: 'refusing' });
const isDisconnected = and([not(online), not(reestablishing)]);
/**
 * A lock in channel_reestablish counts only once that message is answered. The quiescence would otherwise end as it does
 * offline, and the removals that it held back would be signed without being sent.
 */
const isLockedInTime = and(['isLockedByBoth', not(and([reestablishing, 'checksSplices']))]);
const isResponder = and(['isNormal', stateIn({ quiescence: { paused: 'responder' } })]);
const isInitiator = stateIn({ quiescence: { paused: 'initiator' } });

/** The funding of a dual-funded channel is built and replaced without quiescence, since no update is possible yet. */
const isOpening = and([
  'isOpeningTogether',
  or([stateIn({ lifecycle: 'opening' }), stateIn({ lifecycle: 'confirming' })]),
]);
const isAtWork = or(['takesUpdates', 'hasAttempt']);

/** A replacement needs a pending splice, and a new splice needs that there is none: see `termsViolation`. */
const refuseProposal = { guard: and([isResponder, 'breaksRule']), actions: answerViolation } as const;

/** The peer repeats its signature for an attempt that this node has completed or given up since it asked for that. */
const lateSignature = { guard: 'isOpeningTogether' } as const;
const decline = { target: at('aborting'), actions: 'sendAbort' } as const;
const check = { target: at('negotiating.checking'), actions: ['forgetEcho', 'noteProposal'] } as const;

/** The initiator of a quiescence may propose a splice or its replacement. */
const proposal = [
  refuseProposal,
  { guard: and([isResponder, 'declinesSplice']), ...decline },
  { guard: isResponder, ...check },
] as const;

/** Either side may replace a dual funding (BOLT 2, "Fee bumping: tx_init_rbf and tx_ack_rbf"). */
const replacementOfOpening = [
  { guard: and([isOpening, not('declinesSplice')]), ...check },
  { guard: 'isOpeningTogether', ...decline },
] as const;

/**
 * A tx_abort that ends nothing is echoed once, since a peer that echoes too would never stop. BOLT 2, "The tx_abort
 * Message", asks for the echo only from a node that has not sent one.
 */
const echoOnce = [{ guard: not('hasEchoedAbort'), actions: ['echoAbort', 'noteEcho'] }, {}] as const;

const requestSplice = {
  guard: and([online, 'isNormal', not('isPaused'), 'isRequestSound']),
  target: at('negotiating.requested'),
  actions: ['forgetEcho', 'noteRequest', 'askForQuiescence'],
} as const;

/** These events count while no attempt is under way. */
const atRest = {
  splice: requestSplice,
  tx_abort: [
    { guard: and(['takesUpdates', or([isInitiator, isResponder])]), actions: ['echoAbort', 'endQuiescence'] },
    { guard: and([isAtWork, not('hasEchoedAbort')]), actions: ['echoAbort', 'noteEcho'] },
    { guard: isAtWork },
  ],
  tx_signatures: [
    // A block came before them. They are needed if a reorg removes it.
    { guard: and(['lacksSignatures', not('breaksRule')]), actions: ['receiveSpliceSignatures', 'broadcastSplice'] },
    { guard: 'repeatsSignatures' },
  ],
  // `resumeSplice` sends the tx_abort, since it must come before all that is sent again.
  channel_reestablish: {
    guard: and([reestablishing, isAtWork, 'namesUnknownSplice']),
    target: at('aborting'),
  },
} as const;

/**
 * This node locks a splice only between two exchanges of channel_reestablish, so that its own one has said all that it
 * had locked until then (BOLT 2, "Message Retransmission").
 */
const lockWhenDeep = [
  { guard: and(['isSpliceDeep', online]), actions: 'sendLock' },
  { guard: and(['isSpliceDeep', isDisconnected]), actions: 'noteLock' },
] as const;

const acceptance = [refuse, { target: 'constructing', actions: 'beginConstruction' }] as const;
const construct = { actions: 'construct' } as const;
const abortNegotiation = { target: at('aborting'), actions: 'abortNegotiation' } as const;
const abortUnsigned = { target: at('aborting'), actions: 'abortUnsigned' } as const;
const dropIfTooLate = { guard: or([isEnding, 'isOpeningDecided']), target: back, actions: 'dropUnsigned' } as const;
const abortIfFaulty = {
  guard: or(['isConstructionFaulty', 'isSpliceConfirmed', 'isOpeningDecided']),
  ...abortNegotiation,
} as const;

/**
 * This node may forget an attempt as long as it has not signed the transaction (BOLT 2, "The tx_abort Message"). It does
 * not abort if a block takes an earlier attempt now: the peer may have signed, and would stay paused until the lock.
 * A channel that opens is not paused, and must abandon a replacement before it is ready.
 */
const unsigned = {
  always: [{ guard: and(['isOpeningDecided', online]), ...abortUnsigned }, dropIfTooLate],
  on: {
    tx_abort: { target: back, actions: ['echoAbort', 'dropUnsigned', 'endQuiescence'] },
    // A peer that is away gets the tx_abort when it names the attempt in channel_reestablish. For a splice, only journals
    // of earlier versions have this event here.
    abortSplice: [
      { guard: online, ...abortUnsigned },
      { target: back, actions: 'dropUnsigned' },
    ],
  },
} as const;

const backToFormerFunding = {
  guard: 'spendsFormerFunding',
  target: '.single',
  actions: ['leaveAttempt', 'undoSplice', 'repeatSpend'],
} as const;

/** Rows and checkpoints leave this region out while it is `single`: see `storedValue`. */
export const funding = channelSetup.createStateConfig({
  description:
    'Does the channel have one funding, or do both sides work on a splice or on a dual funding? ' +
    '(BOLT 2, "Channel Splicing")',
  initial: 'single',
  on: {
    splice: { actions: 'refuseRequest' },
    connected: { guard: 'hasEchoedAbort', actions: 'forgetEcho' },
    rivalDepth: { actions: 'noteRivalDepth' },
    splice_locked: [
      { guard: and(['isFunded', 'breaksRule']), actions: answerViolation },
      { guard: 'isFunded', actions: 'receiveLock' },
    ],
    spliceDepth: [
      { guard: and(['isSpliceRemoved', not(isEnding)]), actions: ['noteSpliceDepth', 'broadcastSplice'] },
      { actions: 'noteSpliceDepth' },
    ],
    attemptConfirmed: [
      { guard: and(['isOpeningTogether', 'isUnconfirmed']), actions: 'takeUpAttempt' },
      {
        guard: 'isOtherOpening',
        target: '.single',
        actions: ['leaveAttempt', 'takeUpOtherOpening', 'tellFundingChanged', 'failReplaced'],
      },
    ],
    fundingFound: { guard: 'isLostFunding', target: '.single' },
    fundingDepth: [
      { guard: and(['hasAttempt', isEnding, 'isUnconfirmed']), actions: 'tellFundingChanged' },
      { guard: and(['hasAttempt', not(isEnding), 'isUnfunded']), actions: 'broadcastSplice' },
    ],
    restored: { guard: and([not('hasNoSplice'), not(isEnding)]), actions: 'broadcastSplice' },
    fundingSpent: [
      { guard: 'spendsSplice', target: '.single', actions: ['leaveAttempt', 'takeUpSplice', 'repeatSpend'] },
      backToFormerFunding,
    ],
    spliceFound: backToFormerFunding,
  },
  states: {
    single: {
      description: 'The channel has one funding. (BOLT 2, "Channel Splicing")',
      on: {
        ...atRest,
        termsAgreed: 'negotiating.checking',
        splice_init: proposal,
        tx_init_rbf: refuseProposal,
        fundingDepth: {
          guard: 'isUnlockedSpliceRemoved',
          target: 'pending',
          actions: ['undoSplice', 'tellFundingChanged'],
        },
      },
    },
    negotiating: {
      description:
        'Both sides agree on a splice, on a dual funding, or on a replacement. Nothing is signed, so a lost connection ' +
        'ends the attempt. ' +
        '(BOLT 2, "Channel Splicing")',
      initial: 'requested',
      always: [
        { guard: and([online, 'isOpeningTogether', 'takesUpdates']), ...abortNegotiation },
        {
          guard: or([not(online), not(or(['isNormal', isOpening]))]),
          target: 'pending',
          actions: 'dropNegotiation',
        },
      ],
      on: { tx_abort: { target: 'pending', actions: ['echoAbort', 'dropNegotiation', 'endQuiescence'] } },
      states: {
        requested: {
          description:
            'This node wants to splice. It has to become the initiator of a quiescence first. ' +
            '(BOLT 2, "The splice_init Message")',
          always: [
            {
              guard: or([stateIn({ quiescence: { paused: 'replying' } }), isResponder]),
              target: back,
              actions: 'dropNegotiation',
            },
            { guard: and([isInitiator, 'isSpliceConfirmed']), ...abortNegotiation },
            { guard: isInitiator, target: 'proposed', actions: 'proposeSplice' },
          ],
          // This one is about an earlier attempt, since the peer does not know of the new one yet.
          on: { tx_abort: echoOnce },
        },
        proposed: {
          description:
            'This node sent splice_init or tx_init_rbf. The peer has to accept or to abort. ' +
            '(BOLT 2, "The splice_ack Message")',
          always: { guard: 'isOpeningDecided', ...abortNegotiation },
          on: {
            splice_ack: acceptance,
            tx_ack_rbf: acceptance,
            // Without quiescence both sides may ask at once. Each then takes the other's tx_abort as its answer.
            tx_init_rbf: { guard: 'isOpeningTogether', ...abortNegotiation },
            abortSplice: { guard: 'isOpeningTogether', ...abortNegotiation },
            commitment_signed: lateSignature,
            tx_signatures: lateSignature,
          },
        },
        checking: {
          description:
            'The peer has named its terms, or added a coin. The node has to compare that with its settings and with ' +
            'the chain before it answers, and to choose its coins for a dual funding. ' +
            '(BOLT 2, "The splice_ack Message")',
          always: [{ guard: not('checksSplices'), target: 'constructing', actions: 'answerChecked' }, abortIfFaulty],
          on: {
            spliceApproved: [
              { guard: and(['isApprovalDue', 'awaitsOwnPart']), target: 'constructing', actions: 'contribute' },
              { guard: 'isApprovalDue', target: 'constructing', actions: 'answerChecked' },
            ],
            abortSplice: abortNegotiation,
          },
        },
        constructing: {
          description:
            'Both sides build the transaction, which has a chart of its own. A replacement is given up if a block ' +
            'takes an earlier attempt. ' +
            '(BOLT 2, "Splice Transaction Construction")',
          always: [abortIfFaulty, { guard: 'isConstructed', target: at('signing'), actions: 'commitToSplice' }],
          on: {
            tx_add_input: [
              { guard: and(['checksSplices', 'bringsCoin']), target: 'checking', actions: 'noteCoin' },
              construct,
            ],
            tx_add_output: construct,
            tx_remove_input: construct,
            tx_remove_output: construct,
            tx_complete: construct,
            abortSplice: abortNegotiation,
          },
        },
      },
    },
    signing: {
      description:
        'The transaction is complete, and both sides sign for it. This goes on after a lost connection, and an open ' +
        'channel stays paused until it is over. ' +
        '(BOLT 2, "Message Retransmission")',
      initial: 'awaitingCommitment',
      // The peer may repeat its commitment_signed on a new connection.
      on: { commitment_signed: {} },
      states: {
        awaitingCommitment: {
          description:
            'The peer has to sign our commitment on the new funding. Without that, this node could not get its money ' +
            'out of it. ' +
            '(BOLT 2, "The commitment_signed Message")',
          always: unsigned.always,
          on: {
            ...unsigned.on,
            spliceCoinsFreed: 'withoutCoins',
            commitment_signed: [
              { guard: 'breaksRule', ...abortUnsigned },
              { guard: 'signsFirst', target: 'signedFirst', actions: ['receiveSpliceCommitment', 'signSplice'] },
              { target: 'awaitingSignatures', actions: 'receiveSpliceCommitment' },
            ],
          },
        },
        awaitingSignatures: {
          description:
            'The peer brings less into the transaction, so it has to send tx_signatures first. ' +
            '(BOLT 2, "The tx_signatures Message")',
          always: unsigned.always,
          on: {
            ...unsigned.on,
            spliceCoinsFreed: 'withoutCoins',
            tx_signatures: [
              { guard: 'hasFaultyWitnesses', ...abortUnsigned },
              refuse,
              { target: back, actions: ['receiveSpliceSignatures', 'signSplice', 'broadcastSplice', 'endQuiescence'] },
            ],
          },
        },
        withoutCoins: {
          description:
            'The peer has not signed for so long that the wallet has freed our coins. The peer may have signed, and ' +
            'cannot forget the attempt then. So this node keeps it too, and signs only if it gets the coins back. ' +
            '(BOLT 2, "The tx_abort Message")',
          // Only the coins of a splice are freed like this.
          always: dropIfTooLate,
          on: {
            tx_abort: unsigned.on.tx_abort,
            message: { guard: and([reestablishing, 'lacksOurCommitment']), target: back, actions: 'dropUnsigned' },
            commitment_signed: [{ guard: 'hasSpliceCommitment' }, refuse, { actions: 'receiveSpliceCommitment' }],
            spliceCoinsReserved: { guard: 'hasSpliceCommitment', target: 'awaitingSignatures' },
            tx_signatures: {},
          },
        },
        signedFirst: {
          description:
            'This node sent tx_signatures, so the peer can broadcast the transaction. The attempt cannot be given up: ' +
            'only the signatures of the peer, a block or a force close end this state. ' +
            '(BOLT 2, "The tx_abort Message")',
          always: [
            { guard: isEnding, target: back },
            {
              guard: or(['isLastSpliceConfirmed', isLockedInTime, 'isOpeningDecided']),
              target: back,
              actions: 'endQuiescence',
            },
            ...lockWhenDeep,
          ],
          on: {
            tx_abort: echoOnce,
            // The peer has given this attempt up, which this node cannot. It declines the next one.
            tx_init_rbf: { guard: 'isOpeningTogether', actions: ['sendAbort', 'noteEcho'] },
            tx_signatures: [
              refuse,
              { target: back, actions: ['receiveSpliceSignatures', 'broadcastSplice', 'endQuiescence'] },
            ],
          },
        },
      },
    },
    aborting: {
      description:
        'This node sent tx_abort. Until the peer answers with its own, it ignores what was under way for the attempt. ' +
        '(BOLT 2, "The tx_abort Message")',
      always: [
        { guard: 'hasNoAttemptLeft', target: 'pending' },
        { guard: isDisconnected, target: 'pending' },
      ],
      on: {
        tx_abort: { target: 'pending', actions: 'endQuiescence' },
        tx_init_rbf: { guard: 'isOpeningTogether' },
        tx_ack_rbf: { guard: 'isOpeningTogether' },
        tx_add_input: {},
        tx_add_output: {},
        tx_remove_input: {},
        tx_remove_output: {},
        tx_complete: {},
        commitment_signed: {},
        tx_signatures: {},
      },
    },
    pending: {
      description:
        'A signed transaction waits for confirmations. A dual funding waits until the channel is ready. During a splice ' +
        'payments go on, and each commitment is signed for every funding, until both sides have sent splice_locked. ' +
        '(BOLT 2, "Splice Completion")',
      always: [
        { guard: 'hasNoAttemptLeft', target: 'single', actions: 'tellOpeningAborted' },
        // A channel that is ending never becomes ready.
        { guard: and(['isOpeningTogether', not(isOpening), 'isFundingDeep']), actions: 'settleOnFunding' },
        { guard: 'hasNoSplice', target: 'single' },
        {
          guard: and([isEnding, 'isSpliceConfirmed']),
          target: 'single',
          actions: ['takeUpSplice', 'tellFundingChanged'],
        },
        { guard: and(['isLockedByBoth', not(isEnding)]), target: 'locked' },
        ...lockWhenDeep,
      ],
      on: {
        ...atRest,
        splice: [
          requestSplice,
          {
            guard: and([online, isOpening, 'isRequestSound']),
            target: 'negotiating.proposed',
            actions: ['forgetEcho', 'noteRequest', 'proposeSplice'],
          },
        ],
        splice_init: refuseProposal,
        tx_init_rbf: [...proposal, ...replacementOfOpening],
        commitment_signed: lateSignature,
      },
    },
    locked: {
      description:
        'Both sides have locked the same splice. It becomes the funding of the channel, and is announced anew. ' +
        '(BOLT 2, "The splice_locked Message")',
      always: { target: 'single', actions: 'completeSplice' },
    },
  },
});
