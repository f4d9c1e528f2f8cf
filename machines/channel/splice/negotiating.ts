import { compare } from 'uint8arrays/compare';
import { equals } from 'uint8arrays/equals';
import { maxOf } from '../../../protocols/units.ts';
import type { Message } from '../../../protocols/wire/messages.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import {
  addedBy,
  newConstruction,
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
import { printable } from '../ending.ts';
import { splicesOf } from './fundings.ts';
import { contributionIn, feerateIn, type Acceptance, type Proposal } from './negotiation-rules.ts';
import { lastSplice, signedOnSplice } from './signing.ts';
import type { Contribution, Splice, SpliceConstruction, SpliceRequest } from './splice-data.ts';

/** This node adds nothing to a splice that the peer begins. */
const NOTHING: Contribution = { amountSat: 0n, inputs: [], outputs: [] };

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
export function propose({ data }: ChannelContext): Step {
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

/** Accepts the peer's proposal (BOLT 2, "The splice_ack Message" and "The tx_ack_rbf Message"). */
export function accept({ data }: ChannelContext, message: Proposal): Step {
  const channelId = channelIdOf(data);
  // Core Lightning refuses a tx_ack_rbf without a contribution.
  const answer: Acceptance =
    message.type === 'splice_init'
      ? { type: 'splice_ack', channelId, fundingContributionSatoshis: 0n, fundingPubkey: data.local.fundingPubkey }
      : { type: 'tx_ack_rbf', channelId, fundingOutputContribution: 0n };
  const { locktime } = message;
  const own = { contribution: NOTHING, previousTransactions: [], feeratePerKw: feerateIn(message), locktime };
  return { ...begin(data, own, message), effects: [send(answer)] };
}

/** Begins to build the transaction, since the peer has accepted. */
export const beginConstruction = ({ data }: ChannelContext, message: Acceptance): Step =>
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
export const construct = ({ data }: ChannelContext, event: InteractiveEvent): Step =>
  stepped(constructionOf(data), event);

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
export function commitToSplice({ data, htlcs }: ChannelContext): Step {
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
