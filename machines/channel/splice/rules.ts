/**
 * Validates splices and RBF attempts (BOLT 2, "Channel Splicing"). A failed check has one of two results:
 * - A *violation* makes us disconnect from the peer.
 * - A *fault* cancels only the current attempt. A fault is a text, which we send as the reason in `tx_abort`.
 */
import { equals } from 'uint8arrays/equals';
import { maxOf, toMsat, toSatFloor, type Msat, type Sat, type Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import { addedBy, totalSat, unsignedTransaction } from '../../interactive/construction.ts';
import type { Fault } from '../../interactive/rules.ts';
import { affordability, balancesExcludingHtlcs, feerateOf } from '../commitments/balances.ts';
import { negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { amountsFault, conflictFault } from '../dual-funding/faults.ts';
import { hasNegotiated } from '../features.ts';
import { LARGE_CHANNEL_SATOSHIS } from '../policy.ts';
import type { Guards, Rules } from '../stepping.ts';
import { must, type Verdict } from '../violation.ts';
import {
  attemptName,
  attemptWithTxid,
  attemptsOf,
  capacityBefore,
  isOpeningDecided,
  isDualFundingPending,
} from './attempts.ts';
import { checksSplices, isDue, transactionFault } from './confirmable.ts';
import { confirmedSplice, knowsSplicing, reserveFor, splicesOf } from './funding-views.ts';
import type { SpliceRequest } from './splice-data.ts';

/**
 * The subset of a channel that the splice rules need. With this subset, the API can check a splice request before
 * reserving UTXOs for it.
 */
export type SplicedChannel = Pick<ChannelContext, 'data' | 'htlcs'> & {
  readonly environment: Pick<ChannelContext['environment'], 'policy'>;
};

export type Proposal = MessageOf<'splice_init' | 'tx_init_rbf'>;
export type Acceptance = MessageOf<'splice_ack' | 'tx_ack_rbf'>;

/**
 * The maximum number of RBF attempts, taken from BOLT 2, "The tx_init_rbf Message". A limit is needed because every new
 * commitment must be signed once for each pending attempt.
 */
export const MAX_REPLACEMENTS = 10;
/**
 * The maximum number of entries in `abortedSplices`. Once we have signed a commitment for a splice, we must remember
 * that splice even if it is aborted. Without a limit, repeated aborts could make the stored channel grow indefinitely.
 */
export const MAX_ABORTED_SPLICES = 100;

/** A locktime at or above this value is a timestamp rather than a block height. */
const LOCKTIME_THRESHOLD = 500_000_000;

export const contributionIn = (message: Proposal | Acceptance): Sat =>
  'fundingContributionSatoshis' in message
    ? message.fundingContributionSatoshis
    : (message.fundingOutputContribution ?? 0n);

export const feerateIn = (message: Proposal): number =>
  message.type === 'splice_init' ? message.fundingFeeratePerkw : message.feerate;

/**
 * An RBF attempt must raise the feerate by 1/24 or by 25 sat/kw, whichever is more (BOLT 2, "The tx_init_rbf Message").
 */
export const minRbfFeerate = (feeratePerKw: number): number =>
  Math.max(Math.floor((feeratePerKw * 25) / 24), feeratePerKw + 25);

/**
 * Validates the peer's proposal or acceptance of a splice or an RBF attempt. See BOLT 2, "The splice_init Message",
 * "The splice_ack Message", "The tx_init_rbf Message" and "The tx_ack_rbf Message".
 */
function termsViolation({ data, htlcs }: ChannelContext, message: Proposal | Acceptance): Verdict {
  const isReplacement = message.type === 'tx_init_rbf' || message.type === 'tx_ack_rbf';
  if (isDualFundingPending(data)) return must(isReplacement, 'splice_out_of_order', 'an open channel', message.type);
  const splices = splicesOf(data);
  const { remoteMsat } = balancesExcludingHtlcs(data, htlcs);
  const amountSat = contributionIn(message);
  const expected = isReplacement ? 'a pending splice' : 'no pending splice';
  return (
    must(hasNegotiated(data, 'option_splice'), 'splice_not_negotiated', 'option_splice in init', message.type) ??
    must(isReplacement === splices.length > 0, 'splice_out_of_order', expected, message.type) ??
    must(!isReplacement || data.isZeroConf !== true, 'splice_zero_conf', 'no replacement', message.type) ??
    must(!splices.some((each) => each.isLockedRemotely), 'splice_locked', 'no replacement of a lock', message.type) ??
    must(
      toMsat(-amountSat) <= remoteMsat,
      'splice_unaffordable',
      peerText`a contribution of at least ${-toSatFloor(remoteMsat)} sat`,
      amountSat,
    )
  );
}

/** Returns our reason for declining the peer's proposal, or undefined if there is none. */
export function proposalFault(channel: SplicedChannel, message: Proposal): Fault {
  // Decline the peer's RBF attempt if we initiated the splice. We contribute nothing to the peer's RBF attempts, so the
  // replacement would silently cancel our user's splice.
  if (splicesOf(channel.data).some(({ isInitiator }) => isInitiator))
    return peerText`the pending splice was begun by this node, which replaces it itself`;
  // Reject a locktime in the timestamp range, because commitments use that range. A watchtower or a node restored from
  // backup could mistake such a splice for a commitment.
  if (message.locktime >= LOCKTIME_THRESHOLD)
    return peerText`expected a block height as the locktime, got ${message.locktime}`;
  const { data } = channel;
  if (data.spliceRequest !== undefined) return peerText`both sides have asked for a replacement at once: try again`;
  const amounts = {
    local: data.openingAttempts?.at(-1)?.contribution.amountSat ?? 0n,
    remote: contributionIn(message),
  };
  return (
    attemptFault(channel, feerateIn(message)) ??
    capacityFault(channel, amounts) ??
    (isDualFundingPending(data) ? amountsFault(data, amounts, channel.environment.policy) : undefined)
  );
}

/** Returns the reason why we cannot propose the requested splice, or undefined if we can. */
export function requestFault(
  channel: SplicedChannel,
  { contribution: { amountSat, outputs }, feeratePerKw }: Pick<SpliceRequest, 'contribution' | 'feeratePerKw'>,
): Fault {
  const { data } = channel;
  const amounts = { local: amountSat, remote: data.openingAttempts?.at(-1)?.remoteContributionSat ?? 0n };
  if (isDualFundingPending(data))
    return attemptFault(channel, feeratePerKw) ?? amountsFault(data, amounts, channel.environment.policy);
  if (!hasNegotiated(data, 'option_splice') || !hasNegotiated(data, 'option_quiesce'))
    return peerText`the peer does not offer splicing`;
  if (data.splices !== undefined && data.isZeroConf === true)
    return peerText`a splice of a zero-conf channel cannot be replaced`;
  return (
    attemptFault(channel, feeratePerKw) ??
    capacityFault(channel, amounts) ??
    balanceFault(channel, amounts, 'local', outputs.length > 0)
  );
}

function attemptFault({ data, environment: { policy } }: SplicedChannel, feeratePerKw: number): Fault {
  const splices = attemptsOf(data);
  const name = attemptName(data);
  const last = splices.at(-1);
  const minimum = last === undefined ? policy.minFeeratePerKw : minRbfFeerate(last.feeratePerKw);
  if (isOpeningDecided(data)) return peerText`the funding transaction is already confirmed, or channel_ready was sent`;
  if (data.confirmation === undefined && !isDualFundingPending(data))
    return peerText`the funding transaction is not confirmed yet`;
  if (confirmedSplice(data) !== undefined || splices.some((each) => each.isLockedLocally || each.isLockedRemotely))
    return peerText`the pending splice is already confirmed`;
  // Do not start an RBF attempt while we lack the peer's tx_signatures for the previous attempt. Otherwise the two
  // sides could send different `next_funding` txids after a reconnection, which would fail the channel
  // (BOLT 2, "Message Retransmission").
  //
  // The signatures can be missing if the splice confirmed before they arrived, and a reorg then removed the splice.
  if (last !== undefined && last.remoteSignatures === undefined && checksSplices(policy))
    return peerText`the signatures of the pending ${name} have not all arrived: reconnect first`;
  if (splices.length > MAX_REPLACEMENTS) return peerText`a ${name} can be replaced at most ${MAX_REPLACEMENTS} times`;
  if ((data.abortedSplices?.length ?? 0) >= MAX_ABORTED_SPLICES)
    return peerText`${MAX_ABORTED_SPLICES} ${name}s of this channel were aborted while they were signed, so it takes no more`;
  return feeratePerKw < minimum
    ? peerText`expected a feerate of at least ${minimum} sat/kw, got ${feeratePerKw}`
    : undefined;
}

export type Amounts = Readonly<Record<Side, Sat>>;

export function capacityFault({ data, environment: { policy } }: SplicedChannel, { local, remote }: Amounts): Fault {
  const capacitySat = capacityBefore(data) + local + remote;
  const isLargeRefused = capacitySat >= LARGE_CHANNEL_SATOSHIS && !hasNegotiated(data, 'option_support_large_channel');
  const maxSat = maxOf(isLargeRefused ? LARGE_CHANNEL_SATOSHIS - 1n : policy.maxFundingSatoshis, data.fundingSatoshis);
  return capacitySat > maxSat ? peerText`expected a capacity of at most ${maxSat} sat, got ${capacitySat}` : undefined;
}

/**
 * Checks the remaining balance of `side` if that side splices out or adds an output. The balance must cover the reserve
 * for the new capacity (BOLT 2, "The tx_complete Message", in "Channel Splicing"). The opener's balance must also cover
 * the commitment fee.
 */
function balanceFault(channel: SplicedChannel, amounts: Amounts, side: Side, hasOutputs: boolean): Fault {
  if (amounts[side] >= 0n && !hasOutputs) return undefined;
  const { balanceMsat, keptMsat } = balanceAndMinimum(channel, side, amounts.local + amounts.remote);
  const leftMsat = balanceMsat + toMsat(amounts[side]);
  if (leftMsat >= keptMsat) return undefined;
  const whose = side === 'local' ? 'this node' : 'you';
  return peerText`expected ${whose} to keep at least ${keptMsat} msat as the reserve and for fees, got ${leftMsat}`;
}

/**
 * Returns the current balance of `side` (`balanceMsat`) and its required minimum balance (`keptMsat`). The minimum
 * covers the reserve and fees after the capacity has changed by `changeSat`.
 */
function balanceAndMinimum(
  { data, htlcs, environment }: SplicedChannel,
  side: Side,
  changeSat: Sat,
): { balanceMsat: Msat; keptMsat: Msat } {
  const channel = negotiated(data);
  const { localMsat, remoteMsat } = balancesExcludingHtlcs(data, htlcs);
  const matchingSat = reserveFor(data.fundingSatoshis + changeSat, channel);
  const agreedSat = data.formerFundings?.[0]?.remoteReserveSatoshis ?? channel.remote.channelReserveSatoshis;
  const costs = (['local', 'remote'] as const).map(
    (owner) => affordability(channel, htlcs, owner, 'all', side, 0n).openerCostMsat,
  );
  // If we are the opener, we also keep a fee spike buffer. Without the buffer, we could not afford the extra commitment
  // fee for the next incoming HTLC.
  if (side === 'local' && checksSplices(environment.policy)) {
    const spike = { feeratePerKw: 2 * feerateOf(channel, 'remote', 'next'), spareHtlcs: 1 };
    costs.push(affordability(channel, htlcs, 'remote', 'all', side, 0n, spike).openerCostMsat);
  }
  const costMsat = (side === 'local') === data.isOpener ? costs.reduce(maxOf) : 0n;
  return {
    balanceMsat: side === 'local' ? localMsat : remoteMsat,
    keptMsat: toMsat(side === 'local' ? maxOf(matchingSat, agreedSat) : matchingSat) + costMsat,
  };
}

/** Returns the maximum amount that we can splice out now, including the fee of the splice. */
export function withdrawableSat(channel: SplicedChannel): Sat {
  const { balanceMsat, keptMsat } = balanceAndMinimum(channel, 'local', 0n);
  return maxOf(toSatFloor(balanceMsat - keptMsat), 0n);
}

/**
 * Checks the transaction under construction. Returns the reason to abort, or undefined if the transaction is acceptable
 * so far.
 */
export function constructionFault(channel: SplicedChannel): Fault {
  const { data } = channel;
  const { spliceConstruction, spliceRequest } = data;
  if (spliceConstruction === undefined) return undefined;
  const { state, data: built } = spliceConstruction;
  const fault = built.failure ?? (checksSplices(channel.environment.policy) ? transactionFault(built) : undefined);
  if (state !== 'complete' || fault !== undefined) return fault;
  const amounts = { local: spliceRequest?.contribution.amountSat ?? 0n, remote: built.remoteContributionSat };
  const hasOutputs = (side: Side): boolean =>
    addedBy(built, side).outputs.length > ((side === 'local') === built.isInitiator ? 1 : 0);
  // Reject inputs from the peer if our splice spends our own UTXOs. This check matters only when we replay an older
  // journal. Under the current rules, `transactionFault` has already rejected such inputs.
  const hasOwnInputs =
    built.isInitiator && !isDualFundingPending(data) && (spliceRequest?.contribution.inputs.length ?? 0) > 0;
  if (hasOwnInputs && addedBy(built, 'remote').inputs.length > 0)
    return peerText`expected no input of yours in a splice that spends coins of this node: begin one of your own afterwards`;
  const feeSat = totalSat(built.inputs) - totalSat(built.outputs);
  const lastFeeSat = attemptsOf(data).at(-1)?.feeSat ?? 0n;
  if (feeSat < lastFeeSat)
    return peerText`expected a fee of at least the ${lastFeeSat} sat of the last attempt, got ${feeSat}`;
  return (
    repetitionFault(data, unsignedTransaction(built).getHash(), amounts.local) ??
    capacityFault(channel, amounts) ??
    (isDualFundingPending(data)
      ? (amountsFault(data, amounts, channel.environment.policy) ?? conflictFault(data, built))
      : (balanceFault(channel, amounts, 'remote', hasOutputs('remote')) ??
        balanceFault(channel, amounts, 'local', hasOutputs('local'))))
  );
}

/**
 * Rejects a transaction with the same txid as an earlier splice or dual-funding attempt. Repeating an aborted attempt
 * is allowed only if we would sign the same commitment as before.
 *
 * A transaction does not show who contributed which input, and our funding key never changes. Without this check, the
 * peer could therefore steal from us:
 * 1. The peer adds our UTXOs to a transaction, pretending to own them.
 * 2. We sign a commitment that credits the value of those UTXOs to the peer. The peer then aborts.
 * 3. Later we contribute the same UTXOs ourselves, and sign an identical transaction. The peer can now broadcast the
 *    commitment from step 2.
 */
function repetitionFault(data: ChannelData, txid: Txid, localContributionSat: Sat): Fault {
  const aborted = data.abortedSplices?.find((each) => equals(each.txid, txid));
  const isSignedOtherwise =
    aborted !== undefined &&
    (aborted.commitmentNumber !== data.remoteCommitmentNumber || aborted.localContributionSat !== localContributionSat);
  return isSignedOtherwise || attemptWithTxid(data, txid) !== undefined
    ? peerText`an earlier attempt had the same transaction: try again after the next block, or with another feerate`
    : undefined;
}

export const spliceRules = {
  splice_init: termsViolation,
  splice_ack: termsViolation,
  tx_init_rbf: termsViolation,
  tx_ack_rbf: termsViolation,
  // The interactive-tx statechart validates these messages. An invalid message aborts the current attempt, but does not
  // fail the channel.
  tx_add_input: () => undefined,
  tx_add_output: () => undefined,
  tx_remove_input: () => undefined,
  tx_remove_output: () => undefined,
  tx_complete: () => undefined,
  tx_abort: () => undefined,
} satisfies Partial<Rules>;

export const spliceGuards = {
  isRequestSound: ({ context, event }) => event.type === 'splice' && requestFault(context, event) === undefined,
  declinesSplice: ({ context, event }) =>
    (event.type === 'splice_init' || event.type === 'tx_init_rbf') && proposalFault(context, event) !== undefined,
  checksSplices: ({ context }) => checksSplices(context.environment.policy),
  addsPeerInput: ({ context: { data }, event }) =>
    event.type === 'tx_add_input' &&
    event.sharedInputTxid === undefined &&
    (data.spliceConstruction?.data.isInitiator === false || isDualFundingPending(data)),
  awaitsOwnPart: ({ context: { data } }) => isDualFundingPending(data) && data.spliceConstruction?.coin === undefined,
  isApprovalDue: ({ context, event }) => event.type === 'spliceApproved' && isDue(context.data, event),
  isConstructionFaulty: ({ context }) => constructionFault(context) !== undefined,
  isConstructed: ({ context }) => context.data.spliceConstruction?.state === 'complete',
  hasEchoedAbort: ({ context }) => context.data.hasEchoedAbort === true,
  hasNoSplice: ({ context }) => attemptsOf(context.data).length === 0,
  knowsSplicing: ({ context }) => knowsSplicing(context.data),
} satisfies Guards;
