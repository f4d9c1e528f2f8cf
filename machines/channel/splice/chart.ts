import { and, not, or, stateIn } from 'xstate';
import { answerViolation, online, reestablishing, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

const at = (state: string): string => `#channel.funding.${state}`;

/**
 * The state that we return to after a splice or dual-funding attempt is signed or aborted. If no signed transaction is
 * waiting to confirm, the statechart immediately continues to `single`, the state of a channel with just one funding
 * transaction.
 */
const back = at('pending');
const isPendingClose = stateIn({ connection: 'refusing' });
const isDisconnected = and([not(online), not(reestablishing)]);
/**
 * This guard passes once both sides have locked the splice and we have finished processing channel_reestablish.
 *
 * The second condition matters because the peer can report its lock in channel_reestablish. If we acted on that lock
 * immediately, quiescence would end while the peer still counts as offline. We would then apply our deferred HTLC
 * removals without sending them, and our next commitment_signed would cover removals that the peer never received.
 */
const isLockedInTime = and(['isLockedByBoth', not(and([reestablishing, 'checksSplices']))]);
const isResponder = and(['isNormal', stateIn({ quiescence: { paused: 'responder' } })]);
const isInitiator = stateIn({ quiescence: { paused: 'initiator' } });

/**
 * This guard passes while a dual-funded channel is being opened. During that time the funding transaction can be
 * negotiated or fee-bumped without quiescence, because the channel has no updates yet. A splice, by contrast, requires
 * quiescence.
 */
const isOpening = and([
  'isDualFundingPending',
  or([stateIn({ lifecycle: 'opening' }), stateIn({ lifecycle: 'confirming' })]),
]);
const isAtWork = or(['takesUpdates', 'hasAttempt']);

/**
 * Rejects a proposal that violates the protocol. For example, tx_init_rbf is valid only while a splice is pending, and
 * splice_init is valid only while no splice is pending (see `termsViolation`).
 */
const refuseProposal = { guard: and([isResponder, 'breaksRule']), actions: answerViolation } as const;

/**
 * Ignores a late commitment_signed or tx_signatures for a dual-funding attempt. Such a message can arrive if we asked
 * the peer to retransmit it, but have since completed or aborted the attempt.
 */
const lateSignature = { guard: 'isDualFundingPending' } as const;
const decline = { target: at('aborting'), actions: 'sendAbort' } as const;
const check = { target: at('negotiating.checking'), actions: ['forgetEcho', 'noteProposal'] } as const;

/** Handles the peer's proposal of a splice or an RBF attempt. The peer must be the quiescence initiator. */
const proposal = [
  refuseProposal,
  { guard: and([isResponder, 'declinesSplice']), ...decline },
  { guard: isResponder, ...check },
] as const;

/**
 * Handles the peer's tx_init_rbf for a dual-funding transaction. Either side may start such an RBF attempt
 * (BOLT 2, "Fee bumping: tx_init_rbf and tx_ack_rbf").
 */
const replacementOfOpening = [
  { guard: and([isOpening, not('declinesSplice')]), ...check },
  { guard: 'isDualFundingPending', ...decline },
] as const;

/**
 * Handles a tx_abort when there is nothing to abort. We echo only the first such message, to avoid an endless loop with
 * a peer that also echoes. BOLT 2, "The tx_abort Message", requires an echo only if we have not already sent tx_abort.
 */
const echoOnce = [{ guard: not('hasEchoedAbort'), actions: ['echoAbort', 'noteEcho'] }, {}] as const;

const requestSplice = {
  guard: and([online, 'isNormal', not('isQuiescing'), 'isRequestSound']),
  target: at('negotiating.requested'),
  actions: ['forgetEcho', 'noteRequest', 'askForQuiescence'],
} as const;

/** The transitions that apply while no splice or dual-funding transaction is being negotiated or signed. */
const atRest = {
  splice: requestSplice,
  tx_abort: [
    { guard: and(['takesUpdates', or([isInitiator, isResponder])]), actions: ['echoAbort', 'endQuiescence'] },
    { guard: and([isAtWork, not('hasEchoedAbort')]), actions: ['echoAbort', 'noteEcho'] },
    { guard: isAtWork },
  ],
  tx_signatures: [
    // Accept the peer's tx_signatures even if the transaction has already confirmed. We would need the signatures to
    // rebroadcast the transaction after a reorg.
    { guard: and(['lacksSignatures', not('breaksRule')]), actions: ['receiveSpliceSignatures', 'broadcastSplice'] },
    { guard: 'repeatsSignatures' },
  ],
  // The peer's `next_funding` names a transaction that we do not know, so we abort that transaction. This transition
  // only changes the state. The action `resumeSplice` sends the tx_abort, because tx_abort must precede all
  // retransmitted messages.
  channel_reestablish: {
    guard: and([reestablishing, isAtWork, 'namesUnknownSplice']),
    target: at('aborting'),
  },
} as const;

/**
 * Locks a splice once it has enough confirmations. How we tell the peer depends on the connection:
 * - If the peer is online, we send splice_locked.
 * - If the peer is offline, our next channel_reestablish reports the lock.
 * - If we have already sent channel_reestablish and are waiting for the peer's, neither way is available. We postpone
 *   the lock until the peer's message arrives (BOLT 2, "Message Retransmission").
 */
const lockWhenDeep = [
  { guard: and(['isSpliceDeep', online]), actions: 'sendLock' },
  { guard: and(['isSpliceDeep', isDisconnected]), actions: 'noteLock' },
] as const;

const acceptance = [refuse, { target: 'constructing', actions: 'beginConstruction' }] as const;
const construct = { actions: 'construct' } as const;
const abortNegotiation = { target: at('aborting'), actions: 'abortNegotiation' } as const;
const abortUnsigned = { target: at('aborting'), actions: 'abortUnsigned' } as const;
const dropIfTooLate = {
  guard: or([isPendingClose, 'isOpeningDecided']),
  target: back,
  actions: 'dropUnsigned',
} as const;
const abortIfFaulty = {
  guard: or(['isConstructionFaulty', 'isSpliceConfirmed', 'isOpeningDecided']),
  ...abortNegotiation,
} as const;

/**
 * The transitions that apply until we send tx_signatures. Up to that point we may still abort the transaction and
 * forget it (BOLT 2, "The tx_abort Message").
 *
 * While we are signing an RBF attempt, an earlier version of the transaction may confirm. We handle that as follows:
 * - For a splice, we keep signing. The peer may have signed already, and if we aborted, the peer would stay quiescent
 *   until splice_locked.
 * - For a dual-funded open, we abort. No quiescence is involved, and the RBF attempt must be abandoned before
 *   channel_ready.
 */
const unsigned = {
  always: [{ guard: and(['isOpeningDecided', online]), ...abortUnsigned }, dropIfTooLate],
  on: {
    tx_abort: { target: back, actions: ['echoAbort', 'dropUnsigned', 'endQuiescence'] },
    // If the peer is offline, we drop the unsigned transaction now. We send tx_abort later, when the peer refers to the
    // transaction in channel_reestablish.
    //
    // Once signing has begun, a running node raises `abortSplice` only for dual funding. For a splice, the event occurs
    // here only when we replay an older journal.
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

/**
 * The statechart region for splices and dual funding. Its idle state is `single`, in which the channel has just one
 * funding transaction. While idle, the region is omitted from the stored channel state (see `storedValue`).
 */
export const funding = channelSetup.createStateConfig({
  description:
    'Does the channel have one funding transaction, or is a splice or dual funding in progress? ' +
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
      { guard: and(['isSpliceRemoved', not(isPendingClose)]), actions: ['noteSpliceDepth', 'broadcastSplice'] },
      { actions: 'noteSpliceDepth' },
    ],
    attemptConfirmed: [
      { guard: and(['isDualFundingPending', 'isUnconfirmed']), actions: 'switchToAttempt' },
      {
        guard: 'isOtherOpening',
        target: '.single',
        actions: ['leaveAttempt', 'switchToOtherOpening', 'tellFundingChanged', 'failReplaced'],
      },
    ],
    fundingFound: { guard: 'isLostFunding', target: '.single' },
    fundingDepth: [
      { guard: and(['hasAttempt', isPendingClose, 'isUnconfirmed']), actions: 'tellFundingChanged' },
      { guard: and(['hasAttempt', not(isPendingClose), 'isUnfunded']), actions: 'broadcastSplice' },
    ],
    restored: { guard: and([not('hasNoSplice'), not(isPendingClose)]), actions: 'broadcastSplice' },
    fundingSpent: [
      { guard: 'spendsSplice', target: '.single', actions: ['leaveAttempt', 'switchToSplice', 'repeatSpend'] },
      backToFormerFunding,
    ],
    spliceFound: backToFormerFunding,
  },
  states: {
    single: {
      description: 'The channel has one funding transaction. (BOLT 2, "Channel Splicing")',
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
        'Both sides negotiate a splice, a dual funding or an RBF attempt. Nothing is signed, so a disconnect ' +
        'aborts the attempt. ' +
        '(BOLT 2, "Channel Splicing")',
      initial: 'requested',
      always: [
        { guard: and([online, 'isDualFundingPending', 'takesUpdates']), ...abortNegotiation },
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
          // We have not proposed our splice yet, so a tx_abort from the peer can only refer to an earlier splice
          // attempt. We echo the message and carry on with our splice.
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
            // Dual funding does not use quiescence, so both sides may send tx_init_rbf at the same time. Both sides
            // then send tx_abort, and each side treats the tx_abort that it receives as the expected echo.
            tx_init_rbf: { guard: 'isDualFundingPending', ...abortNegotiation },
            abortSplice: { guard: 'isDualFundingPending', ...abortNegotiation },
            commitment_signed: lateSignature,
            tx_signatures: lateSignature,
          },
        },
        checking: {
          description:
            'The peer has proposed terms or added an input. Before responding, this node checks them against its ' +
            'settings and the chain, and selects its UTXOs for a dual funding. ' +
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
            'Both sides build the transaction, which has a chart of its own. An RBF attempt is aborted if an ' +
            'earlier attempt confirms. ' +
            '(BOLT 2, "Splice Transaction Construction")',
          always: [abortIfFaulty, { guard: 'isConstructed', target: at('signing'), actions: 'commitToSplice' }],
          on: {
            tx_add_input: [
              { guard: and(['checksSplices', 'addsPeerInput']), target: 'checking', actions: 'notePeerInput' },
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
        'The transaction is complete, and both sides exchange signatures. Signing resumes after a reconnection, ' +
        'and an open channel stays quiescent until it is finished. ' +
        '(BOLT 2, "Message Retransmission")',
      initial: 'awaitingCommitment',
      // Ignore a duplicate commitment_signed. The peer may retransmit the message after reconnecting.
      on: { commitment_signed: {} },
      states: {
        awaitingCommitment: {
          description:
            'The peer has to sign our commitment for the new funding output. Without that signature, this node ' +
            'could not recover its funds. ' +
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
            "The peer's inputs are worth less than ours, so it has to send tx_signatures first. " +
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
            'The peer took so long to sign that the wallet has released our UTXOs. The peer cannot forget an ' +
            'attempt that it may have signed, so this node keeps it too. It signs only if it can reserve the ' +
            'UTXOs again. ' +
            '(BOLT 2, "The tx_abort Message")',
          // A dual-funded open never reaches this state. The event that leads here, `spliceCoinsFreed`, is raised only
          // for splices.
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
            'This node sent tx_signatures, so the peer can broadcast the transaction. The attempt cannot be ' +
            'aborted: only the signatures of the peer, a confirmation or a force close end this state. ' +
            '(BOLT 2, "The tx_abort Message")',
          always: [
            { guard: isPendingClose, target: back },
            {
              guard: or(['isLastSpliceConfirmed', isLockedInTime, 'isOpeningDecided']),
              target: back,
              actions: 'endQuiescence',
            },
            ...lockWhenDeep,
          ],
          on: {
            tx_abort: echoOnce,
            // By sending tx_init_rbf now, the peer shows that it has abandoned the transaction being signed. We cannot
            // abandon that transaction, because we have already sent tx_signatures. We therefore decline the RBF
            // attempt.
            tx_init_rbf: { guard: 'isDualFundingPending', actions: ['sendAbort', 'noteEcho'] },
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
        'This node sent tx_abort. It ignores further messages for the attempt until the peer echoes tx_abort. ' +
        '(BOLT 2, "The tx_abort Message")',
      always: [
        { guard: 'hasNoAttemptLeft', target: 'pending' },
        { guard: isDisconnected, target: 'pending' },
      ],
      on: {
        tx_abort: { target: 'pending', actions: 'endQuiescence' },
        tx_init_rbf: { guard: 'isDualFundingPending' },
        tx_ack_rbf: { guard: 'isDualFundingPending' },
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
        'A signed transaction waits for confirmations. A dual funding waits until the channel is ready. During a ' +
        'splice payments continue, and each commitment is signed for every funding output, until both sides have ' +
        'sent splice_locked. ' +
        '(BOLT 2, "Splice Completion")',
      always: [
        { guard: 'hasNoAttemptLeft', target: 'single', actions: 'tellOpeningAborted' },
        // Normally channel_ready locks in the funding transaction. A closing channel never exchanges channel_ready, so
        // we lock in the transaction as soon as it has enough confirmations.
        { guard: and(['isDualFundingPending', not(isOpening), 'isFundingDeep']), actions: 'settleOnFunding' },
        { guard: 'hasNoSplice', target: 'single' },
        {
          guard: and([isPendingClose, 'isSpliceConfirmed']),
          target: 'single',
          actions: ['switchToSplice', 'tellFundingChanged'],
        },
        { guard: and(['isLockedByBoth', not(isPendingClose)]), target: 'locked' },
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
        'Both sides have locked the same splice. It becomes the funding transaction, and the channel is announced ' +
        'again. ' +
        '(BOLT 2, "The splice_locked Message")',
      always: { target: 'single', actions: 'completeSplice' },
    },
  },
});
