import { matchesState } from 'xstate';
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { attemptsOf, isOpeningDecided, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { capacityAfter, confirmedSplice, feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { MAX_REPLACEMENTS } from '../../../../machines/channel/splice/rules.ts';
import type { Splice } from '../../../../machines/channel/splice/splice-data.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import type { PeerManager } from '../../peers/peer-manager.ts';
import { mayLackRbf } from './splice-plans.ts';

export interface SpliceProgress {
  readonly state: 'signing' | 'unconfirmed' | 'confirming' | 'locking';
  readonly txid: DisplayTxid;
  readonly initiator: 'local' | 'remote';
  readonly capacitySat: Sat;
  readonly localChangeSat: Sat;
  readonly remoteChangeSat: Sat;
  readonly ownFeeSat: Sat;
  readonly confirmations: number;
}

type Channel = Pick<ChannelSnapshot, 'data' | 'value'>;

/**
 * Returns the splice attempt that has confirmed. If no attempt has confirmed, returns the latest one.
 *
 * Returns undefined once a closing transaction has spent the funding output. The attempts can then no longer confirm,
 * although `data` keeps them in case a reorg undoes the close.
 */
export const leadingSplice = (data: ChannelData): Splice | undefined =>
  data.fundingSpend === undefined ? (confirmedSplice(data) ?? data.splices?.at(-1)) : undefined;

/** Returns the status of a channel's pending splice, if any. */
export function spliceProgress(channel: Channel): SpliceProgress | undefined {
  const splice = leadingSplice(channel.data);
  if (splice === undefined) return undefined;
  return {
    state: stateOf(channel, splice),
    txid: displayTxid(splice.funding.txid),
    initiator: splice.isInitiator ? 'local' : 'remote',
    capacitySat: capacityAfter(channel.data, splice),
    localChangeSat: splice.contribution.amountSat,
    remoteChangeSat: splice.remoteContributionSat,
    ownFeeSat: feeOf(splice.contribution),
    confirmations: splice.confirmation?.depth ?? 0,
  };
}

function stateOf({ value }: Channel, { confirmation, isLockedLocally }: Splice): SpliceProgress['state'] {
  if (confirmation !== undefined) return isLockedLocally === true ? 'locking' : 'confirming';
  return matchesState('signing', value.funding ?? 'single') ? 'signing' : 'unconfirmed';
}

/**
 * Returns the reason why a pending splice or dual-funded open cannot be fee-bumped by RBF. Returns undefined if RBF is
 * possible. Does not check whether the peer is online.
 */
export function whyNotReplaceable(
  channel: Channel,
  splice: Splice,
  peers: Pick<PeerManager, 'features'>,
): string | undefined {
  const { data, value } = channel;
  const splices = attemptsOf(data);
  if (isDualFundingPending(data)) return whyFundingNotReplaceable(channel, splice);
  if (splice.confirmation !== undefined) return `it is already confirmed in block ${splice.confirmation.blockHeight}`;
  if (!splice.isInitiator) return 'the peer initiated it, so only the peer can raise its fee';
  if (lifecycleOf(value) !== 'normal') return 'the channel is being closed';
  if (stateOf(channel, splice) === 'signing') return 'its last attempt is not signed yet';
  if (data.isZeroConf === true) return 'BOLT 2 forbids RBF in a zero-conf channel';
  if (mayLackRbf(data, splice, peers.features(hexOf(data.remoteNodeId))))
    return 'the peer seems to run LDK, whose version 0.2 responds to an RBF attempt with an error that closes the channel';
  if (splices.some((each) => each.isLockedLocally || each.isLockedRemotely)) return 'one side has locked it';
  return splices.length > MAX_REPLACEMENTS ? `it has reached the limit of ${MAX_REPLACEMENTS} RBF attempts` : undefined;
}

export function whyFundingNotReplaceable(channel: Channel, attempt: Splice): string | undefined {
  const { data, value } = channel;
  if (data.confirmation !== undefined) return `it is already confirmed in block ${data.confirmation.blockHeight}`;
  if (attempt.contribution.inputs.length === 0)
    return 'all its inputs belong to the peer, so only the peer can raise its fee';
  if (lifecycleOf(value) !== 'confirming') return 'the channel was abandoned';
  if (stateOf(channel, attempt) === 'signing') return 'its last attempt is not signed yet';
  if (isOpeningDecided(data)) return 'one side has sent channel_ready';
  return attemptsOf(data).length > MAX_REPLACEMENTS
    ? `it has reached the limit of ${MAX_REPLACEMENTS} RBF attempts`
    : undefined;
}
