import { compare } from 'uint8arrays/compare';
import { equals } from 'uint8arrays/equals';
import { maxOf } from '../../../protocols/units.ts';
import type { Message, MessageOf } from '../../../protocols/wire/messages.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import {
  addedBy,
  newConstruction,
  spentBy,
  totalSat,
  unsignedTransaction,
  type Construction,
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
import type { ChannelEffect } from '../effects.ts';
import { printable } from '../failures.ts';
import { always, step, tell } from '../stepping.ts';
import { waitingRemovals } from '../updates/steps.ts';
import { checksSplices } from './confirmable.ts';
import { splicesOf } from './fundings.ts';
import { contributionIn, feerateIn, requestFault, type Acceptance, type Proposal } from './rules.ts';
import { lastSplice, signedOnSplice } from './signing.ts';
import type { Contribution, Splice, SpliceConstruction, SpliceRequest } from './splice-data.ts';

/** This node adds nothing to a splice that the peer begins. */
const NOTHING: Contribution = { amountSat: 0n, inputs: [], outputs: [] };
const EMPTY = new Uint8Array();

const send = (message: Message): ChannelEffect => ({ type: 'send', message });

function requestOf({ spliceRequest }: ChannelData): SpliceRequest {
  if (spliceRequest === undefined) throw new RangeError('expected the request for a splice');
  return spliceRequest;
}

function constructionOf({ spliceConstruction }: ChannelData): SpliceConstruction {
  if (spliceConstruction === undefined) throw new RangeError('expected a splice under construction');
  return spliceConstruction;
}

/**
 * Proposes the splice, or its replacement (BOLT 2, "The splice_init Message" and "The tx_init_rbf Message"). This node
 * keeps its funding key, by which a restore recognises the channel on chain.
 */
function propose({ data }: ChannelContext): Step {
  const { contribution, feeratePerKw, locktime } = requestOf(data);
  const channelId = channelIdOf(data);
  const { amountSat } = contribution;
  const message: Proposal =
    data.splices === undefined
      ? {
          type: 'splice_init',
          channelId,
          fundingContributionSatoshis: amountSat,
          fundingFeeratePerkw: feeratePerKw,
          locktime,
          fundingPubkey: data.local.fundingPubkey,
        }
      : { type: 'tx_init_rbf', channelId, locktime, feerate: feeratePerKw, fundingOutputContribution: amountSat };
  return { effects: [send(message)] };
}

/** Notes the peer's proposal, and does not answer yet. */
function noteProposal({ data }: ChannelContext, message: Proposal): Step {
  const { locktime } = message;
  const own = { contribution: NOTHING, previousTransactions: [], feeratePerKw: feerateIn(message), locktime };
  return begin(data, own, message);
}

/** Accepts the peer's proposal (BOLT 2, "The splice_ack Message" and "The tx_ack_rbf Message"). */
function accept({ data, environment: { policy } }: ChannelContext): Step {
  const common = { channelId: channelIdOf(data), ...(checksSplices(policy) && { requireConfirmedInputs: EMPTY }) };
  // Core Lightning refuses a tx_ack_rbf without a contribution.
  const answer: Acceptance =
    data.splices === undefined
      ? { type: 'splice_ack', fundingContributionSatoshis: 0n, fundingPubkey: data.local.fundingPubkey, ...common }
      : { type: 'tx_ack_rbf', fundingOutputContribution: 0n, ...common };
  return { effects: [send(answer)] };
}

/** Takes an input of the peer, and holds the answer back. That is `tx_complete`, since this node adds nothing. */
function noteCoin(context: ChannelContext, message: MessageOf<'tx_add_input'>): Step {
  const next = construct(context, message).data?.spliceConstruction;
  const spent = next && spentBy(next.data, message);
  const coin = spent && { txid: spent.txid, outputIndex: spent.outputIndex };
  return { data: { spliceConstruction: next && { ...next, coin } } };
}

/** Sends the answer that has waited for the node's check. */
function answerChecked(context: ChannelContext): Step {
  const { coin, ...spliceConstruction } = constructionOf(context.data);
  if (coin === undefined) return accept(context);
  const answer = send({ type: 'tx_complete', channelId: channelIdOf(context.data) });
  return { data: { spliceConstruction }, effects: [answer] };
}

/** Begins to build the transaction, since the peer has accepted. */
const beginConstruction = ({ data }: ChannelContext, message: Acceptance): Step =>
  begin(data, requestOf(data), message);

function begin(data: ChannelData, own: SpliceRequest, message: Proposal | Acceptance): Step {
  const { local, remote } = negotiated(data);
  const { contribution, previousTransactions, feeratePerKw, locktime } = own;
  // A replacement names no keys, and has those of the attempt before it.
  const remoteFundingPubkey =
    'fundingPubkey' in message
      ? message.fundingPubkey
      : (data.splices?.at(-1)?.remoteFundingPubkey ?? remote.fundingPubkey);
  const remoteContributionSat = contributionIn(message);
  const terms = {
    channelId: channelIdOf(data),
    isInitiator: data.spliceRequest !== undefined,
    feeratePerKw,
    locktime,
    dustLimitSatoshis: local.dustLimitSatoshis,
    sharedInput: fundingOutputOf(data),
    sharedOutput: {
      script: fundingOutput(local.fundingPubkey, remoteFundingPubkey).scriptPubkey,
      amountSat: maxOf(data.fundingSatoshis + contribution.amountSat + remoteContributionSat, 0n),
    },
    remoteContributionSat,
  };
  const inputs = previousTransactions.map((prevtx, place) => ({
    prevtx,
    outputIndex: contribution.inputs[place]?.outputIndex ?? 0,
  }));
  const construction = newConstruction(terms, inputs, contribution.outputs);
  return stepped({ remoteFundingPubkey, state: 'agreed', data: construction }, { type: 'begin' });
}

function fundingOutputOf(data: ChannelData): SpentOutput {
  const channel = negotiated(data);
  const { scriptPubkey: script } = fundingOutput(channel.local.fundingPubkey, channel.remote.fundingPubkey);
  return { ...fundingOf(channel), amountSat: channel.fundingSatoshis, script };
}

/** Gives a message of the peer to the chart of the interactive transaction, and sends its answer. */
const construct = ({ data }: ChannelContext, event: InteractiveEvent): Step => stepped(constructionOf(data), event);

function stepped({ remoteFundingPubkey, state, data }: SpliceConstruction, event: InteractiveEvent): Step {
  const next = stepOnce<InteractiveState, Construction, InteractiveEffect>(interactiveMachine, state, data, event);
  return {
    data: { spliceConstruction: { remoteFundingPubkey, state: next.state, data: next.data } },
    effects: next.effects.map(send),
  };
}

/**
 * Remembers the complete transaction, and signs the peer's present commitment on its output (BOLT 2, "The
 * commitment_signed Message", in "Channel Splicing").
 */
function commitToSplice({ data, htlcs }: ChannelContext): Step {
  const { remoteFundingPubkey, data: built } = constructionOf(data);
  const transaction = unsignedTransaction(built);
  const outputIndex = built.outputs.findIndex(({ script }) => equals(script, built.sharedOutput.script));
  const splice: Splice = {
    funding: { txid: transaction.getHash(), outputIndex },
    transaction: transaction.toBuffer(),
    isInitiator: built.isInitiator,
    feeratePerKw: built.feeratePerKw,
    feeSat: totalSat(built.inputs) - totalSat(built.outputs),
    contribution: data.spliceRequest?.contribution ?? NOTHING,
    remoteContributionSat: built.remoteContributionSat,
    remoteFundingPubkey,
    signsFirst: signsFirst(data, built),
    localSignatures: undefined,
    remoteSignatures: undefined,
    confirmation: undefined,
  };
  return {
    data: { spliceRequest: undefined, spliceConstruction: undefined, splices: [...splicesOf(data), splice] },
    effects: [signedOnSplice(data, htlcs, splice)],
  };
}

/** The side whose inputs are worth less signs first (BOLT 2, "The tx_signatures Message"). */
function signsFirst({ localNodeId, remoteNodeId }: ChannelData, built: Construction): boolean {
  const oursSat = totalSat(addedBy(built, 'local').inputs);
  const theirsSat = totalSat(addedBy(built, 'remote').inputs);
  return oursSat === theirsSat ? compare(localNodeId, remoteNodeId) < 0 : oursSat < theirsSat;
}

/** Sends `tx_abort`, to end an attempt or to answer the peer's (BOLT 2, "The tx_abort Message"). */
export const abortMessage = (data: ChannelData, reason: string): ChannelEffect =>
  send({ type: 'tx_abort', channelId: channelIdOf(data), data: printable(reason) });

/** Forgets the attempt that is being negotiated. */
export const dropNegotiation = (reason: string): Step => ({
  data: { spliceRequest: undefined, spliceConstruction: undefined },
  effects: [{ type: 'spliceFailed', reason }],
});

/**
 * Ends the last attempt. No block can hold it, since this node has not signed its transaction. `repetitionFault` says
 * why its txid is kept.
 */
export function dropUnsigned(data: ChannelData, reason: string): Step {
  const splices = splicesOf(data).slice(0, -1);
  const { funding, contribution } = lastSplice(data);
  const { txid } = funding;
  const others = (data.abortedSplices ?? []).filter((each) => !equals(each.txid, txid));
  const aborted = { txid, commitmentNumber: data.remoteCommitmentNumber, localContributionSat: contribution.amountSat };
  return {
    data: { splices: splices.length === 0 ? undefined : splices, abortedSplices: [...others, aborted] },
    effects: [{ type: 'spliceFailed', reason }],
  };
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
  noteCoin: step('tx_add_input', noteCoin),
  answerChecked: always(answerChecked),
  beginConstruction: step(['splice_ack', 'tx_ack_rbf'], beginConstruction),
  construct: step(['tx_add_input', 'tx_add_output', 'tx_remove_input', 'tx_remove_output', 'tx_complete'], construct),
  commitToSplice: always(commitToSplice),
};
