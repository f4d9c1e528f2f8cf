import { printableText } from '../../../protocols/wire/text.ts';
import { waitingRemovals } from '../commitments/updates.ts';
import type { ChannelContext, Step } from '../context.ts';
import { violationIn } from '../event-readings.ts';
import type { ChannelEvent } from '../events.ts';
import { always, step, tell } from '../stepping.ts';
import { collectCommitment, isBatchIncomplete, startsBatch } from './batches.ts';
import { checksSplices, isDue } from './confirmable.ts';
import { confirmedSplice, hasDeferredLock, knowsSplicing, lockedSplice, splicesOf } from './fundings.ts';
import * as locking from './locking.ts';
import * as negotiating from './negotiating.ts';
import { constructionFault, proposalFault, requestFault } from './negotiation-rules.ts';
import { asksForAnnouncement, lacksOurCommitment, namesUnknownSplice, resumeSplice } from './reestablishing.ts';
import { noteRivalDepth } from './rivals.ts';
import * as signing from './signing.ts';

interface Arguments {
  readonly context: ChannelContext;
  readonly event: ChannelEvent;
}

/** The channel's chart uses these guards for splices. */
export const spliceGuards = {
  isRequestSound: ({ context, event }: Arguments) =>
    event.type === 'splice' && requestFault(context, event) === undefined,
  declinesSplice: ({ context, event }: Arguments) =>
    (event.type === 'splice_init' || event.type === 'tx_init_rbf') && proposalFault(context, event) !== undefined,
  checksSplices: ({ context }: Arguments) => checksSplices(context.environment.policy),
  bringsCoin: ({ context: { data }, event }: Arguments) =>
    event.type === 'tx_add_input' &&
    event.sharedInputTxid === undefined &&
    data.spliceConstruction?.data.isInitiator === false,
  isApprovalDue: ({ context, event }: Arguments) => event.type === 'spliceApproved' && isDue(context.data, event),
  isConstructionFaulty: ({ context }: Arguments) => constructionFault(context) !== undefined,
  isConstructed: ({ context }: Arguments) => context.data.spliceConstruction?.state === 'complete',
  signsFirst: ({ context }: Arguments) => signing.lastSplice(context.data).signsFirst,
  hasSpliceCommitment: ({ context }: Arguments) => signing.lastSplice(context.data).localSignatures !== undefined,
  lacksOurCommitment: ({ context, event }: Arguments) =>
    event.type === 'message' &&
    event.message.type === 'channel_reestablish' &&
    lacksOurCommitment(context.data, event.message),
  hasEchoedAbort: ({ context }: Arguments) => context.data.hasEchoedAbort === true,
  hasFaultyWitnesses: ({ context, event }: Arguments) =>
    event.type === 'tx_signatures' && signing.witnessesFault(context.data, event) !== undefined,
  lacksSignatures: ({ context: { data } }: Arguments) =>
    data.splices !== undefined && signing.lastSplice(data).remoteSignatures === undefined,
  repeatsSignatures: ({ context, event }: Arguments) =>
    event.type === 'tx_signatures' && signing.repeatsSignatures(context.data, event),
  hasNoSplice: ({ context }: Arguments) => context.data.splices === undefined,
  isSpliceConfirmed: ({ context }: Arguments) => confirmedSplice(context.data) !== undefined,
  isLastSpliceConfirmed: ({ context }: Arguments) => signing.lastSplice(context.data).confirmation !== undefined,
  isSpliceDeep: ({ context }: Arguments) => locking.spliceToLock(context) !== undefined,
  knowsSplicing: ({ context }: Arguments) => knowsSplicing(context.data),
  hasLockedSplice: ({ context }: Arguments) => splicesOf(context.data).some(({ isLockedLocally }) => isLockedLocally),
  isLockedByBoth: ({ context }: Arguments) => lockedSplice(context.data) !== undefined,
  hasDeferredLock: ({ context }: Arguments) => hasDeferredLock(context.data),
  isSpliceRemoved: ({ event }: Arguments) => event.type === 'spliceDepth' && event.depth === 0,
  isUnlockedSpliceRemoved: ({ context, event }: Arguments) =>
    event.type === 'fundingDepth' && event.depth === 0 && context.data.unlockedSplice !== undefined,
  spendsSplice: ({ context, event }: Arguments) =>
    event.type === 'fundingSpent' && locking.spendsSplice(context.data, event),
  spendsFormerFunding: ({ context, event }: Arguments) =>
    (event.type === 'fundingSpent' || event.type === 'spliceFound') && locking.spendsFormerFunding(context.data, event),
  hasLatestCommitment: ({ context }: Arguments) => locking.hasLatestCommitment(context.data),
  namesUnknownSplice: ({ context, event }: Arguments) =>
    event.type === 'channel_reestablish' && namesUnknownSplice(context.data, event),
  asksForAnnouncement: ({ context, event }: Arguments) =>
    event.type === 'channel_reestablish' && asksForAnnouncement(context.data, event),
  announcesOtherFunding: ({ context, event }: Arguments) =>
    event.type === 'announcement_signatures' && locking.announcesOtherFunding(context.data, event.shortChannelId),
  startsBatch: ({ event }: Arguments) => event.type === 'start_batch' && startsBatch(event),
  isBatchIncomplete: ({ context }: Arguments) => isBatchIncomplete(context.data),
  isNoSignature: ({ event }: Arguments) =>
    event.type === 'message' && !['commitment_signed', 'warning', 'error'].includes(event.message.type),
};

const CONFIRMED = 'a block holds the pending splice already';

/** Returns why this node ends an attempt at this event. */
function ownReason(context: ChannelContext, event: ChannelEvent): string {
  if (event.type === 'abortSplice') return event.reason;
  if (event.type === 'splice_init' || event.type === 'tx_init_rbf') return proposalFault(context, event) ?? CONFIRMED;
  if (event.type === 'commitment_signed' || event.type === 'tx_signatures')
    return violationIn(context, event)?.message ?? CONFIRMED;
  return constructionFault(context) ?? CONFIRMED;
}

/** Returns why an attempt ends without a tx_abort of this node. */
function otherReason({ data }: ChannelContext, event: ChannelEvent): string {
  if (event.type === 'abortSplice') return event.reason;
  if (event.type === 'tx_abort') return `the peer declined: “${printableText(event.data.subarray(0, 1_000))}”`;
  if (event.type === 'message' && event.message.type === 'channel_reestablish')
    return 'the peer came back after the coins were freed';
  if (event.type === 'stfu') return 'the peer asked for quiescence at the same time, and goes first';
  if (event.type === 'close' || event.type === 'shutdown' || data.failure !== undefined)
    return 'the channel is being closed';
  return 'the connection to the peer ended';
}

const aborting = (drop: (context: ChannelContext, reason: string) => Step) =>
  always((context, event) => {
    const reason = ownReason(context, event);
    const { effects = [], ...step } = drop(context, reason);
    return { ...step, effects: [negotiating.abortMessage(context.data, reason), ...effects] };
  });

/** The channel's chart uses these actions for splices. */
export const spliceActions = {
  noteRequest: step('splice', (_context, { type: _type, ...spliceRequest }) => ({ data: { spliceRequest } })),
  refuseRequest: step('splice', (context, request) => ({
    effects: [{ type: 'spliceFailed', reason: requestFault(context, request) ?? 'the channel cannot be spliced now' }],
  })),
  askForQuiescence: tell(() => ({ type: 'quiesce' })),
  endQuiescence: tell(() => ({ type: 'resumed' })),
  sendHeldRemovals: always((context) => ({ effects: waitingRemovals(context) })),
  proposeSplice: always(negotiating.propose),
  noteProposal: step(['splice_init', 'tx_init_rbf'], negotiating.noteProposal),
  noteCoin: step('tx_add_input', negotiating.noteCoin),
  answerChecked: always(negotiating.answerChecked),
  beginConstruction: step(['splice_ack', 'tx_ack_rbf'], negotiating.beginConstruction),
  construct: step(
    ['tx_add_input', 'tx_add_output', 'tx_remove_input', 'tx_remove_output', 'tx_complete'],
    negotiating.construct,
  ),
  commitToSplice: always(negotiating.commitToSplice),

  sendAbort: aborting(() => ({})),
  abortNegotiation: aborting((_context, reason) => negotiating.dropNegotiation(reason)),
  abortUnsigned: aborting(({ data }, reason) => negotiating.dropUnsigned(data, reason)),
  echoAbort: always(({ data }) => ({ effects: [negotiating.abortMessage(data, '')] })),
  noteEcho: always(({ environment }) => (checksSplices(environment.policy) ? { data: { hasEchoedAbort: true } } : {})),
  forgetEcho: always(({ data }) => (data.hasEchoedAbort === true ? { data: { hasEchoedAbort: undefined } } : {})),
  dropNegotiation: always((context, event) => negotiating.dropNegotiation(otherReason(context, event))),
  /** A spend on chain ends whatever was being negotiated. */
  leaveAttempt: always(() => negotiating.dropNegotiation('the channel is being closed')),
  dropUnsigned: always((context, event) => negotiating.dropUnsigned(context.data, otherReason(context, event))),

  receiveSpliceCommitment: step('commitment_signed', signing.receiveSpliceCommitment),
  signSplice: always(({ data }) => ({ effects: [signing.spliceSignatures(data, signing.lastSplice(data))] })),
  receiveSpliceSignatures: step('tx_signatures', signing.receiveSignatures),
  broadcastSplice: always(signing.broadcastSplice),
  resumeSplice: step('channel_reestablish', resumeSplice),

  noteSpliceDepth: step('spliceDepth', locking.noteSpliceDepth),
  noteRivalDepth: step('rivalDepth', noteRivalDepth),
  sendLock: always((context) => locking.lockSplice(context, true)),
  noteLock: always((context) => locking.lockSplice(context, false)),
  receiveLock: step('splice_locked', (context, { spliceTxid }) => locking.receiveLock(context, spliceTxid)),
  completeSplice: always(locking.completeSplice),
  takeUpSplice: always(locking.takeUpSplice),
  undoSplice: always(locking.undoSplice),
  tellFundingChanged: tell(() => ({ type: 'fundingChanged' })),
  forgetEnding: always(() => ({ data: { ending: undefined, outputs: [] } })),
  /** The other regions judge the spend once more, now that the row has the funding that it spends. */
  repeatSpend: tell(({ event }) => event),
  deferAnnouncement: step('announcement_signatures', locking.deferAnnouncement),

  startBatch: step('start_batch', (_context, { batchSize: size }) => ({
    data: { commitmentBatch: { size, received: [] } },
  })),
  collectCommitment: step('commitment_signed', collectCommitment),
  dropBatch: always(() => ({ data: { commitmentBatch: undefined } })),
};
