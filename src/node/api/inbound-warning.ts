/** Tells the maker of an invoice that the node's channels cannot bring it in. */
import { spendableMsat } from '../../../machines/channel/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Output } from '../../api/contract.ts';
import { isAllowed } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { Buyer } from '../liquidity/buying/buyer.ts';
import { aliasOf } from './channels/shown-channel.ts';
import { defined } from './payments/payment-views.ts';
import type { NodeNames } from './reads.ts';

/** With so many HTLCs in flight, liquidity changes by the moment, and computing it for each invoice slows payments. */
const BUSY_HTLCS = 10;
const BUY = 'It needs inbound liquidity: buy a channel with `runnel liquidity buy <sat>`';

/** Returns undefined if the channels that are online have enough inbound liquidity, or if one of them is busy. */
export function inboundWarningOf(
  channels: Iterable<LiveChannel>,
  amountMsat: Msat = 1n,
  remedy: string = BUY,
): string | undefined {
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
  const advice = hasOffline ? 'Some of its channels are offline: see `runnel channels`' : remedy;
  return `this invoice cannot be paid yet, since the node can receive ${amount}. ${advice}`;
}

export interface InboundParts extends NodeNames {
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly buyer: Buyer;
}

/** Returns the channel that a new invoice buys, or else the warning if it cannot be paid. */
export function inboundNotes(
  node: InboundParts,
  { paymentHash, amountMsat = 1n }: Pick<Output<'invoice'>, 'paymentHash' | 'amountMsat'>,
  caller: Token | undefined,
): Pick<Output<'invoice'>, 'jit' | 'inboundWarning'> | undefined {
  const { purchases, invoices, trust, settings } = node.buyer;
  const purchase = purchases.get(paymentHash);
  if (purchase?.kind === 'jit') {
    const { provider, priceMsat, feePpm, leaseBlocks } = purchase;
    return { jit: defined({ provider, alias: aliasOf(node, provider), priceMsat, feePpm, leaseBlocks }) };
  }
  // A token that may only make invoices must not learn what the channels hold.
  if (!isAllowed(caller, ['read'])) return undefined;
  const refusal = invoices.refusalOf(paymentHash);
  const consent = settings.maxPriceSat === 0n ? ', or set liquidity.max_price_sat so that payments buy their own' : '';
  const remedy = refusal === undefined ? `${BUY}${consent}` : `It buys no channel: ${refusal}`;
  const channels = [...node.channels.all()].filter((channel) => !trust.isUnbought(channel));
  const inboundWarning = inboundWarningOf(channels, amountMsat, remedy);
  if (inboundWarning !== undefined) return { inboundWarning };
  const confirmed = channels.filter((channel) => !trust.isOnTrust(channel));
  if (confirmed.length === channels.length) return undefined;
  const leftMsat = trust.leftMsat();
  if (amountMsat <= leftMsat || inboundWarningOf(confirmed, amountMsat - leftMsat) === undefined) return undefined;
  return {
    inboundWarning: `this invoice cannot be paid until the new channel confirms, since liquidity.max_trusted_sat allows only ${formatMsat(leftMsat)} sat more`,
  };
}
