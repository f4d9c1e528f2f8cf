import { compare } from 'uint8arrays/compare';
import { equals } from 'uint8arrays/equals';
import { maxOf, type Sat } from '../../../protocols/units.ts';
import type { Message, MessageOf } from '../../../protocols/wire/messages.ts';
import { printable, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import {
  addedBy,
  newConstruction,
  spentBy,
  totalSat,
  unsignedTransaction,
  type Construction,
  type ConstructionTerms,
  type SpentOutput,
} from '../../interactive/construction.ts';
import {
  interactiveMachine,
  type InteractiveEffect,
  type InteractiveEvent,
  type InteractiveState,
} from '../../interactive/interactive.machine.ts';
import { stepOnce } from '../../payment/stepping.ts';
import { channelIdOf, fundingOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { fundedBy } from '../dual-funding/funding-views.ts';
import type { ChannelEffect } from '../effects.ts';
import { ABORTED } from '../failures.ts';
import { always, step, tell } from '../stepping.ts';
import { waitingRemovals } from '../updates/steps.ts';
import { attemptsOf, capacityBefore, isDualFundingPending, withAttempts } from './attempts.ts';
import { checksSplices } from './confirmable.ts';
import { contributionIn, feerateIn, requestFault, type Acceptance, type Proposal } from './rules.ts';
import { lastSplice, signedOnSplice } from './signing.ts';
import type { OwnPart, Splice, SpliceConstruction, SpliceRequest } from './splice-data.ts';

/** An empty contribution. We use it when the peer initiates a splice, since we add nothing to the peer's splices. */
export const NO_PART: OwnPart = { contribution: { amountSat: 0n, inputs: [], outputs: [] }, previousTransactions: [] };
const EMPTY = new Uint8Array();

export const send = (message: Message): ChannelEffect => ({ type: 'send', message });

function requestOf({ spliceRequest }: ChannelData): SpliceRequest {
  if (spliceRequest === undefined) throw new RangeError('expected the request for a splice');
  return spliceRequest;
}

export function constructionOf({ spliceConstruction }: ChannelData): SpliceConstruction {
  if (spliceConstruction === undefined) throw new RangeError('expected a splice under construction');
  return spliceConstruction;
}

/**
 * Proposes a splice or an RBF attempt (BOLT 2, "The splice_init Message" and "The tx_init_rbf Message"). We reuse our
 * funding key, so that a node restored from a backup can recognize the channel on chain.
 */
function propose({ data }: ChannelContext): Step {
  const { contribution, feeratePerKw, locktime } = requestOf(data);
  const channelId = channelIdOf(data);
  const { amountSat } = contribution;
  const demand = isDualFundingPending(data) && { requireConfirmedInputs: EMPTY };
  const message: Proposal =
    attemptsOf(data).length === 0
      ? {
          type: 'splice_init',
          channelId,
          fundingContributionSatoshis: amountSat,
          fundingFeeratePerkw: feeratePerKw,
          locktime,
          fundingPubkey: data.local.fundingPubkey,
        }
      : {
          type: 'tx_init_rbf',
          channelId,
          locktime,
          feerate: feeratePerKw,
          fundingOutputContribution: amountSat,
          ...demand,
        };
  return { effects: [send(message)] };
}

/** Stores the peer's proposal without responding yet. */
function noteProposal({ data }: ChannelContext, message: Proposal): Step {
  const own = { ...NO_PART, feeratePerKw: feerateIn(message), locktime: message.locktime };
  return begin(agreedOn(data, own, termsIn(message)));
}

/** Accepts the peer's proposal (BOLT 2, "The splice_ack Message" and "The tx_ack_rbf Message"). */
export function acceptance({ data, environment: { policy } }: ChannelContext, amountSat: Sat): ChannelEffect {
  // We omit `require_confirmed_inputs` for dual funding, since the flag would break RBF with Core Lightning. Core
  // Lightning treats a UTXO as unconfirmed once a mempool transaction spends it. With the flag set, Core Lightning
  // could therefore not reuse its inputs in an RBF attempt. Even without the flag, we check that each of the peer's
  // inputs is confirmed.
  const demand = checksSplices(policy) && !isDualFundingPending(data) && { requireConfirmedInputs: EMPTY };
  const common = { channelId: channelIdOf(data), ...demand };
  const { fundingPubkey } = data.local;
  // Always include the contribution, even if it is zero. Core Lightning rejects a tx_ack_rbf that omits the field.
  return send(
    attemptsOf(data).length === 0
      ? { type: 'splice_ack', fundingContributionSatoshis: amountSat, fundingPubkey, ...common }
      : { type: 'tx_ack_rbf', fundingOutputContribution: amountSat, ...common },
  );
}

/** Adds the peer's input, and delays our response until the node has checked the input on chain. */
function notePeerInput(context: ChannelContext, message: MessageOf<'tx_add_input'>): Step {
  const { construction, answers } = stepped(constructionOf(context.data), message);
  const spent = spentBy(construction.data, message);
  const coin = spent && { txid: spent.txid, outputIndex: spent.outputIndex };
  const answer = answers.find((each) => each.type !== 'tx_complete');
  return { data: { spliceConstruction: { ...construction, coin, ...(answer && { answer }) } } };
}

/**
 * Sends our response to the peer's proposal or tx_add_input. We held this response back while the node checked the
 * peer's message against the chain.
 */
function answerChecked(context: ChannelContext): Step {
  const { coin, answer, ...spliceConstruction } = constructionOf(context.data);
  if (coin === undefined) return { effects: [acceptance(context, 0n)] };
  const message = answer ?? { type: 'tx_complete', channelId: channelIdOf(context.data) };
  return { data: { spliceConstruction }, effects: [send(message)] };
}

/** Starts transaction construction after the peer has accepted our proposal. */
const beginConstruction = ({ data }: ChannelContext, message: Acceptance): Step =>
  begin(agreedOn(data, requestOf(data), termsIn(message)));

/**
 * The splice terms from the peer's message. `fundingPubkey` is optional, because a new splice can change the funding
 * key but an RBF attempt cannot.
 */
type PeerTerms = Pick<ConstructionTerms, 'isInitiator' | 'remoteContributionSat'> & {
  readonly fundingPubkey?: Uint8Array;
};

const termsIn = (message: Proposal | Acceptance): PeerTerms => ({
  isInitiator: message.type === 'splice_ack' || message.type === 'tx_ack_rbf',
  remoteContributionSat: contributionIn(message),
  ...('fundingPubkey' in message && { fundingPubkey: message.fundingPubkey }),
});

/**
 * Returns the initial state of the interactive transaction construction, before any inputs or outputs are exchanged.
 */
export function agreedOn(data: ChannelData, own: SpliceRequest, peer: PeerTerms): SpliceConstruction {
  const { local, remote } = negotiated(data);
  const { contribution, previousTransactions, feeratePerKw, locktime } = own;
  const { isInitiator, remoteContributionSat } = peer;
  const remoteFundingPubkey = peer.fundingPubkey ?? data.splices?.at(-1)?.remoteFundingPubkey ?? remote.fundingPubkey;
  const terms = {
    channelId: channelIdOf(data),
    isInitiator,
    feeratePerKw,
    locktime,
    dustLimitSatoshis: local.dustLimitSatoshis,
    sharedInput: isDualFundingPending(data) ? undefined : fundingOutputOf(data),
    sharedOutput: {
      script: fundingOutput(local.fundingPubkey, remoteFundingPubkey).scriptPubkey,
      amountSat: maxOf(capacityBefore(data) + contribution.amountSat + remoteContributionSat, 0n),
    },
    remoteContributionSat,
  };
  const inputs = previousTransactions.map((prevtx, place) => ({
    prevtx,
    outputIndex: contribution.inputs[place]?.outputIndex ?? 0,
  }));
  return { remoteFundingPubkey, state: 'agreed', data: newConstruction(terms, inputs, contribution.outputs) };
}

function fundingOutputOf(data: ChannelData): SpentOutput {
  const channel = negotiated(data);
  const { scriptPubkey: script } = fundingOutput(channel.local.fundingPubkey, channel.remote.fundingPubkey);
  return { ...fundingOf(channel), amountSat: channel.fundingSatoshis, script };
}

function stepped({ remoteFundingPubkey, state, data }: SpliceConstruction, event: InteractiveEvent) {
  const next = stepOnce<InteractiveState, Construction, InteractiveEffect>(interactiveMachine, state, data, event);
  return { construction: { remoteFundingPubkey, state: next.state, data: next.data }, answers: next.effects };
}

function advance(before: SpliceConstruction, event: InteractiveEvent): Step {
  const { construction, answers } = stepped(before, event);
  return { data: { spliceConstruction: construction }, effects: answers.map(send) };
}

export const begin = (construction: SpliceConstruction): Step => advance(construction, { type: 'begin' });

/** Passes a peer's message to the interactive-tx chart, and sends the response. */
const construct = ({ data }: ChannelContext, event: InteractiveEvent): Step => advance(constructionOf(data), event);

/**
 * Stores the completed transaction, and signs the peer's commitment for the new funding output. That commitment has the
 * same number and HTLCs as the peer's current commitment (BOLT 2, "The commitment_signed Message", in "Channel
 * Splicing").
 */
function commitToSplice({ data, htlcs }: ChannelContext): Step {
  const { remoteFundingPubkey, data: built } = constructionOf(data);
  const transaction = unsignedTransaction(built);
  const outputIndex = built.outputs.findIndex(({ script }) => equals(script, built.sharedOutput.script));
  const { contribution } = data.spliceRequest ?? NO_PART;
  const splice: Splice = {
    funding: { txid: transaction.getHash(), outputIndex },
    transaction: transaction.toBuffer(),
    ...(contribution.inputs.some(({ path }) => path.isTaproot) && {
      spentOutputs: built.inputs.map(({ amountSat, script }) => ({ amountSat, script })),
    }),
    isInitiator: built.isInitiator,
    feeratePerKw: built.feeratePerKw,
    feeSat: totalSat(built.inputs) - totalSat(built.outputs),
    contribution,
    remoteContributionSat: built.remoteContributionSat,
    remoteFundingPubkey,
    signsFirst: signsFirst(data, built),
    localSignatures: undefined,
    remoteSignatures: undefined,
    confirmation: undefined,
  };
  const attempts = withAttempts(data, [...attemptsOf(data), splice]);
  const first = data.funding === undefined && fundedBy(data, splice);
  return {
    data: { spliceRequest: undefined, spliceConstruction: undefined, ...attempts, ...first },
    effects: [signedOnSplice(data, htlcs, splice)],
  };
}

/**
 * Returns whether we send tx_signatures first. Normally the side with the lower total input value goes first
 * (BOLT 2, "The tx_signatures Message"). As the accepter of a new channel we always go first, because Core Lightning's
 * `fundchannel` waits for our signatures regardless of the input values.
 */
function signsFirst(
  { localNodeId, remoteNodeId, isOpener, openingAttempts }: ChannelData,
  built: Construction,
): boolean {
  if (!isOpener && openingAttempts?.length === 0) return true;
  const oursSat = totalSat(addedBy(built, 'local').inputs);
  const theirsSat = totalSat(addedBy(built, 'remote').inputs);
  return oursSat === theirsSat ? compare(localNodeId, remoteNodeId) < 0 : oursSat < theirsSat;
}

/** Sends `tx_abort`, either to abort an attempt or to echo the peer's `tx_abort` (BOLT 2, "The tx_abort Message"). */
export const abortMessage = (data: ChannelData, text: PeerText): ChannelEffect =>
  send({ type: 'tx_abort', channelId: channelIdOf(data), data: printable(text) });

/** Discards the splice or dual-funding attempt that is being negotiated. */
export const dropNegotiation = (data: ChannelData, reason: string): Step =>
  dropped(data, { spliceRequest: undefined, spliceConstruction: undefined }, reason);

/**
 * Reports an aborted splice or dual-funding attempt. If a dual-funded channel is left without any funding transaction,
 * fails the channel with `reason` instead.
 */
function dropped(data: ChannelData, change: Partial<ChannelData>, reason: string): Step {
  if ({ ...data, ...change }.openingAttempts?.length !== 0)
    return { data: change, effects: [{ type: 'spliceFailed', reason }] };
  return { data: { ...change, failure: data.failure ?? { code: ABORTED, reason, by: 'local' } } };
}

/**
 * Drops the latest splice or dual-funding transaction. The transaction cannot confirm, because we have not sent
 * tx_signatures.
 *
 * We still record the txid in `abortedSplices`, because the peer already has our commitment_signed. The peer could
 * misuse that signature if a later attempt had the same txid (see `repetitionFault`).
 */
export function dropUnsigned(data: ChannelData, reason: string): Step {
  const attempts = withAttempts(data, attemptsOf(data).slice(0, -1));
  const { funding, contribution } = lastSplice(data);
  const { txid } = funding;
  const others = (data.abortedSplices ?? []).filter((each) => !equals(each.txid, txid));
  const aborted = { txid, commitmentNumber: data.remoteCommitmentNumber, localContributionSat: contribution.amountSat };
  return dropped(data, { ...attempts, abortedSplices: [...others, aborted] }, reason);
}

export const spliceActions = {
  noteRequest: step('splice', (_context, { type: _type, ...spliceRequest }) => ({ data: { spliceRequest } })),
  refuseRequest: step('splice', (context, request) => ({
    effects: [{ type: 'spliceFailed', reason: requestFault(context, request) ?? 'the channel cannot be spliced now' }],
  })),
  askForQuiescence: tell(() => ({ type: 'quiesce' })),
  endQuiescence: tell(() => ({ type: 'resumed' })),
  sendHeldRemovals: always((context) => ({ effects: waitingRemovals(context) })),
  proposeSplice: always(propose),
  noteProposal: step(['splice_init', 'tx_init_rbf'], noteProposal),
  notePeerInput: step('tx_add_input', notePeerInput),
  answerChecked: always(answerChecked),
  beginConstruction: step(['splice_ack', 'tx_ack_rbf'], beginConstruction),
  construct: step(['tx_add_input', 'tx_add_output', 'tx_remove_input', 'tx_remove_output', 'tx_complete'], construct),
  commitToSplice: always(commitToSplice),
};
