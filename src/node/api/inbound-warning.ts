/** Tells the maker of an invoice that the node's channels cannot bring it in. */
import { spendableMsat } from '../../../machines/channel/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';

/** With so many HTLCs in flight, liquidity changes by the moment, and computing it for each invoice slows payments. */
const BUSY_HTLCS = 10;

/** Returns undefined if the channels that are online have enough inbound liquidity, or if one of them is busy. */
export function inboundWarningOf(channels: Iterable<LiveChannel>, amountMsat: Msat = 1n): string | undefined {
  let receivableMsat = 0n;
  let hasOffline = false;
  for (const channel of channels) {
    if (channel.lifecycle !== 'normal' || !channel.isFunded) continue;
    if (channel.value.connection !== 'online') hasOffline = true;
    else if (channel.htlcs.size >= BUSY_HTLCS) return undefined;
    else receivableMsat += spendableMsat(negotiated(channel.data), channel.htlcs, 'remote');
    if (receivableMsat >= amountMsat) return undefined;
  }
  const amount = receivableMsat === 0n ? 'nothing' : `only ${formatMsat(receivableMsat)} sat`;
  const advice = hasOffline
    ? 'Some of its channels are offline: see `runnel channels`'
    : 'It needs inbound liquidity: spend from a channel, or ask a peer to open one to this node';
  return `this invoice cannot be paid yet, since the node can receive ${amount}. ${advice}`;
}
