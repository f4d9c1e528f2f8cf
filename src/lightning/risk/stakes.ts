/** Lists the amounts that peers could take. Each is listed once, however many peers and ways could take it. */
import { isEndingOnChain } from '../../../machines/channel/lifecycle.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { AcceptedHtlc } from '../payments/accepted-htlcs.ts';
import { htlcKey } from '../payments/htlc-key.ts';
import { dustLimitMsat } from './dust.ts';
import { isBalanceAtRisk, isChosenFunding, partOfHtlc, type Conditions, type RiskPart } from './threats.ts';

/** This peer could take a stake in this way. */
export interface Threat {
  readonly peer: NodeId;
  readonly part: RiskPart;
  /** The stake depends on the funding of the channel with this index, which the owner has chosen to rely on. */
  readonly chosenIndex?: number | undefined;
}

/** A forward has a threat from each of its two peers, and every other stake has one. */
export interface Stake {
  readonly amountMsat: Msat;
  readonly threats: readonly Threat[];
}

export type Channels = Pick<ChannelManager, 'all' | 'get'>;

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
    if (channel !== undefined)
      threats.push(threatIn(channel, partOfHtlc(channel.data, htlc.amountMsat, conditions), conditions));
  }
  return { amountMsat: valueMsat, threats };
}

/** Lists what is at stake in channels: the accepted HTLCs, our own ones, and the balances. */
export function channelStakes(channels: Channels, accepted: readonly AcceptedHtlc[], conditions: Conditions): Stake[] {
  const stakes = accepted.map((htlc) => htlcStake(channels, htlc, conditions));
  const forwarded = new Set<string>();
  for (const { outgoing: { channelIndex, id } = {} } of accepted)
    if (channelIndex !== undefined && id !== undefined) forwarded.add(htlcKey({ channelIndex, id }));
  for (const channel of channels.all()) {
    const { data, index, htlcs } = channel;
    const isUndoable = isBalanceAtRisk(data, conditions);
    if (htlcs.size === 0 && !isUndoable) continue;
    // The balance includes the offered HTLCs.
    let balanceMsat = data.toLocalMsat;
    // Our own payment loses nothing by waiting. But a channel on chain may hold a forward that was given up upstream.
    const countsAll = isEndingOnChain(channel.lifecycle);
    for (const { id, amountMsat, isPaid } of offeredHtlcs(channel, isUndoable)) {
      if (isPaid || forwarded.has(htlcKey({ channelIndex: index, id }))) balanceMsat -= amountMsat;
      else if (!isUndoable && (countsAll || amountMsat < dustLimitMsat(data)))
        stakes.push({ amountMsat, threats: [threatIn(channel, partOfHtlc(data, amountMsat, conditions), conditions)] });
    }
    // After a reorg, this node may have paid more than it has on the funding that remains.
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

/** The rows of HTLCs stay as they were when a block took the commitment. From then on the outputs tell what is open. */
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
