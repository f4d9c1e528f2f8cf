/** Lists the amounts at risk. Each amount is listed once, even if several peers or attacks threaten it. */
import { isResolvingOnChain } from '../../../machines/channel/lifecycle.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { AcceptedHtlc } from '../payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../payments/switch/htlc-key.ts';
import { dustLimitMsat } from './dust.ts';
import {
  isBalanceAtRisk,
  isChosenFunding,
  mayBeAtRisk,
  partOfHtlc,
  type Conditions,
  type RiskPart,
} from './threats.ts';

/** A threat to our funds. `peer` is the node that could steal the funds, and `part` is the category of the risk. */
export interface Threat {
  readonly peer: NodeId;
  readonly part: RiskPart;
  /**
   * The index of the channel that holds the amount at risk. Set only if both of these hold (see `isChosenFunding`):
   * - The channel's funding transaction is not safely confirmed.
   * - The node's owner has accepted that risk, for example by approving a zero-conf channel.
   */
  readonly chosenIndex?: number | undefined;
}

/**
 * An amount at risk. For a forward, `threats` has two entries: the incoming peer and the outgoing peer. For any other
 * amount, it has one entry.
 */
export interface Stake {
  readonly amountMsat: Msat;
  readonly threats: readonly Threat[];
}

export type Channels = Pick<ChannelManager, 'where' | 'get'>;

const threatIn = ({ nodeId, index, data }: LiveChannel, part: RiskPart, conditions: Conditions): Threat => ({
  peer: nodeId,
  part,
  chosenIndex: isChosenFunding(data, conditions) ? index : undefined,
});

function htlcStake(channels: Channels, accepted: AcceptedHtlc, conditions: Conditions): Stake {
  const { incoming, outgoing, valueMsat } = accepted;
  const threats: Threat[] = [];
  for (const htlc of outgoing === undefined ? [incoming] : [incoming, outgoing]) {
    const channel = channels.get(htlc.channelIndex ?? -1);
    if (channel === undefined) continue;
    const part = partOfHtlc(channel.data, htlc.amountMsat, conditions);
    threats.push(threatIn(channel, part === 'unbacked' && accepted.isUndecided ? 'htlcs' : part, conditions));
  }
  return { amountMsat: valueMsat, threats };
}

/**
 * Lists the amounts at risk in channels: the incoming HTLCs that we accepted, the HTLCs of our own payments, and our
 * balances.
 */
export function channelStakes(channels: Channels, accepted: readonly AcceptedHtlc[], conditions: Conditions): Stake[] {
  const stakes = accepted.map((htlc) => htlcStake(channels, htlc, conditions));
  const forwarded = new Set<string>();
  for (const { outgoing: { channelIndex, id } = {} } of accepted)
    if (channelIndex !== undefined && id !== undefined) forwarded.add(htlcKey({ channelIndex, id }));
  for (const channel of channels.where(mayBeAtRisk)) {
    const { data, index, htlcs } = channel;
    const isUndoable = isBalanceAtRisk(data, conditions);
    if (htlcs.size === 0 && !isUndoable) continue;
    // `toLocalMsat` still includes the HTLCs that we offered. Fulfilled and forwarded HTLCs are subtracted below.
    let balanceMsat = data.toLocalMsat;
    // For our own payments, normally only dust HTLCs are at risk, because there is no upstream deadline to miss.
    //
    // If the channel is resolving on chain, we count non-dust HTLCs too. Such a channel may still hold the outgoing
    // HTLC of a forward that we have already failed upstream. Here, that HTLC looks like one of our own payments.
    const countsAll = isResolvingOnChain(channel.lifecycle);
    for (const { id, amountMsat, isPaid } of offeredHtlcs(channel, isUndoable)) {
      if (isPaid || forwarded.has(htlcKey({ channelIndex: index, id }))) balanceMsat -= amountMsat;
      else if (!isUndoable && (countsAll || amountMsat < dustLimitMsat(data)))
        stakes.push({ amountMsat, threats: [threatIn(channel, partOfHtlc(data, amountMsat, conditions), conditions)] });
    }
    // Skip the balance if it is negative. Our balance can become negative if we spend the funds of a splice-in, and a
    // reorg then undoes the splice.
    if (isUndoable && balanceMsat >= 0n)
      stakes.push({ amountMsat: balanceMsat, threats: [threatIn(channel, 'fundings', conditions)] });
  }
  return stakes;
}

interface Offered {
  readonly id: bigint;
  readonly amountMsat: Msat;
  readonly isPaid: boolean;
}

/**
 * Lists the HTLCs that we offered in a channel. The channel stops updating `htlcs` once a commitment transaction
 * confirms. From then on, we read the outputs of that commitment instead.
 */
function* offeredHtlcs({ data, htlcs }: LiveChannel, isUndoable: boolean): Iterable<Offered> {
  if (data.fundingSpend === undefined || isUndoable) {
    for (const { details, removal } of htlcs.rows())
      if (details.direction === 'offered')
        yield { id: details.id, amountMsat: details.amountMsat, isPaid: removal?.kind === 'fulfilled' };
    return;
  }
  for (const { kind, htlc, spend, paymentPreimage } of data.outputs)
    if (kind === 'htlc' && htlc?.direction === 'offered' && spend === undefined)
      yield { id: htlc.id, amountMsat: htlc.amountMsat, isPaid: paymentPreimage !== undefined };
}
