/** Tells the maker of an invoice that the node's channels cannot bring it in. */
import { spendableMsat } from '../../../machines/channel/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { toMsat, type Msat } from '../../../protocols/units.ts';
import type { Output } from '../../api/contract.ts';
import { isAllowed } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { awaitsSplice, exposedMsat } from '../channels/splice-exposure.ts';
import type { FeeReserve } from '../fees/fee-reserve.ts';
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
  readonly reserve: Pick<FeeReserve, 'maxUnbackedSat'>;
}

/** Warns if the amount is too large for a channel that waits for a splice. The payee does not choose the channel. */
function spliceWarningOf({ reserve }: InboundParts, channels: LiveChannel[], amountMsat: Msat): string | undefined {
  const isLimited = (channel: LiveChannel): boolean =>
    channel.lifecycle === 'normal' && awaitsSplice(channel.data) && exposedMsat(channel, amountMsat) > 0n;
  const others = channels.filter((channel) => !isLimited(channel));
  const limitMsat = toMsat(reserve.maxUnbackedSat);
  if (others.length === channels.length || amountMsat <= limitMsat) return undefined;
  const restMsat = amountMsat - BigInt(channels.length - others.length) * limitMsat;
  const isCertain = restMsat > 0n && inboundWarningOf(others, restMsat) !== undefined;
  const outcome = isCertain ? 'this invoice cannot be paid' : 'a payment of this invoice may fail';
  return `${outcome} until a splice has its confirmations, since channel.max_unbacked_sat allows only ${reserve.maxUnbackedSat} sat in that channel`;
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
  const inboundWarning = inboundWarningOf(channels, amountMsat, remedy) ?? spliceWarningOf(node, channels, amountMsat);
  if (inboundWarning !== undefined) return { inboundWarning };
  const confirmed = channels.filter((channel) => !trust.isOnTrust(channel));
  if (confirmed.length === channels.length) return undefined;
  const leftMsat = trust.leftMsat();
  if (amountMsat <= leftMsat || inboundWarningOf(confirmed, amountMsat - leftMsat) === undefined) return undefined;
  return {
    inboundWarning: `this invoice cannot be paid until the new channel confirms, since liquidity.max_trusted_sat allows only ${formatMsat(leftMsat)} sat more`,
  };
}
