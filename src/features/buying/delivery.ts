/** Tells a purchase what has become of its payment and its channel. Nothing here rests on the provider's word. */
import { isBeforeClose, isOpen, takesUpdates } from '../../../machines/channel/lifecycle.ts';
import { DELIVERY_BLOCKS } from '../../../machines/liquidity/purchase.machine.ts';
import { isFinished, isPending, type Purchase, type PurchaseEvent } from '../../../machines/liquidity/purchase.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { leaseStartHeight } from '../selling/lease.ts';
import type { BuyerParts } from './parts.ts';
import type { Purchases } from './purchases.ts';
import { isDeep, type Trust } from './trust.ts';

/** An overdue channel is given up after so many more blocks, as BOLT 2 lets a node forget any funding. */
const GIVE_UP_BLOCKS = 2_016;

/** What this node has added to a dual funding is not the provider's delivery. */
const providedSat = ({ fundingSatoshis, dualFunding }: LiveChannel['data']): Sat =>
  fundingSatoshis - (dualFunding?.localContributionSat ?? 0n);

/** Runs at the end of each turn, so a purchase is written together with the payment or channel that changed it. */
export function followDelivery(parts: BuyerParts, purchases: Purchases, trust: Trust, watched: Purchase): void {
  const { channels, payments, clock } = parts;
  const { height } = parts.feed;
  let purchase = watched;
  const send = (event: PurchaseEvent): void => void (purchase = purchases.send(purchase, event));

  if (
    purchase.kind === 'order' &&
    (purchase.paidMs === undefined || (purchase.feePaidMsat === 0n && isPending(purchase)))
  ) {
    const payment = payments.inTurnApi.payments.stateOf(purchase.paymentHash);
    if (payment === 'succeeded') send({ type: 'paid', feePaidMsat: purchase.priceMsat, nowMs: clock.now(), height });
    else if (payment !== undefined && payment !== 'failed' && purchase.state === 'ordered')
      send({ type: 'paymentSent', height });
  }
  if (purchase.state === 'ordered') return;

  const channel =
    purchase.kind === 'order' && isPending(purchase)
      ? orderedChannel(parts, purchases, purchase)
      : channels.get(purchase.channelIndex ?? -1);
  if (channel !== undefined) {
    const { index: channelIndex, data } = channel;
    const startHeight = leaseStartHeight(channel) ?? data.openedAtHeight;
    const hasLeaseMoved = isPending(purchase) && purchase.leaseEndHeight !== startHeight + purchase.leaseBlocks;
    if (channelIndex !== purchase.channelIndex || purchase.state === 'paid' || hasLeaseMoved) {
      const channelId = data.channelId && hexOf(data.channelId);
      send({ type: 'opened', channelIndex, channelId, capacitySat: providedSat(data), height: startHeight });
    }
    const atRiskMsat = trust.atRiskMsat(channel);
    if (atRiskMsat !== purchase.atRiskMsat) send({ type: 'riskChanged', atRiskMsat });
    const event = isFinished(purchase) ? undefined : channelEvent(parts, purchase, channel);
    if (event !== undefined) send(event);
  }

  const lateBlocks = height - (purchase.dueHeight ?? Infinity);
  if (!isPending(purchase) || lateBlocks < 0) return;
  if (purchase.state !== 'overdue')
    send({ type: 'late', problem: `the agreed channel has not confirmed within ${DELIVERY_BLOCKS} blocks` });
  if (lateBlocks >= GIVE_UP_BLOCKS) send({ type: 'broken', problem: 'it never delivered the channel' });
}

function channelEvent(
  parts: BuyerParts,
  { state, leaseEndHeight = 0 }: Purchase,
  channel: LiveChannel,
): PurchaseEvent | undefined {
  const leftBlocks = leaseEndHeight - parts.feed.height;
  if (channel.lifecycle === 'abandoned') return { type: 'broken', problem: 'the funding transaction never confirmed' };
  if (!isBeforeClose(channel.lifecycle)) {
    // This is the turn in which the close began, so the peer's shutdown cannot be an answer to ours.
    const { remoteShutdownScript, failure, ending } = channel.data;
    const isByProvider = remoteShutdownScript !== undefined || failure?.by === 'remote' || ending?.owner === 'remote';
    if (state === 'overdue')
      return { type: 'broken', problem: 'the channel was closed while its funding transaction was overdue' };
    // However short its lease was, a channel that never confirmed was not delivered.
    if (isByProvider && leftBlocks <= 0 && !channel.isConfirmed)
      return { type: 'broken', problem: 'it closed the channel before its funding transaction confirmed' };
    if (!isByProvider || leftBlocks <= 0) return { type: 'released' };
    return { type: 'broken', problem: `it closed the channel ${leftBlocks} blocks before the end of the lease` };
  }
  if (state === 'leased') {
    if (leftBlocks <= 0) return { type: 'released' };
    const takenSat = -sumOf(channel.data.formerFundings?.map((each) => each.remoteContributionSat) ?? []);
    if (takenSat <= 0n) return undefined;
    const problem = `it spliced ${takenSat} sat out of the channel ${leftBlocks} blocks before the end of the lease`;
    return { type: 'broken', problem };
  }
  if (channel.lifecycle === 'normal' && isDeep(parts, channel)) return { type: 'confirmed' };
  const isMissing = state === 'confirming' && channel.value.announcement === 'missing';
  return isMissing
    ? { type: 'late', problem: 'the funding transaction is neither confirmed nor in the mempool' }
    : undefined;
}

/**
 * Returns the channel that fulfils an order: a new one of the provider with at least the capacity. A provider whose
 * batch fails opens another, so the choice may change until one has confirmed.
 *
 * bLIP 51 lets a provider open more than was ordered, and `open_channel` does not tell such a channel from one for a
 * just-in-time invoice. So one of those counts too, if there is no other and no payment has bought it until it is deep.
 */
function orderedChannel(parts: BuyerParts, purchases: Purchases, order: Purchase): LiveChannel | undefined {
  const { provider, firstChannelIndex, capacitySat = 0n } = order;
  const others = purchases.all().filter((each) => each !== order && each.provider === provider);
  const all = parts.channels.ofPeer(provider).filter((channel) => {
    const { index, data, lifecycle, isConfirmed } = channel;
    if (data.isOpener || index < firstChannelIndex || providedSat(data) < capacitySat) return false;
    if (lifecycle === 'opening' || !(isConfirmed || isOpen(lifecycle) || takesUpdates(lifecycle))) return false;
    const suitsBetter = (other: Purchase): boolean =>
      isPending(other) && other.capacitySat === providedSat(data) && other.capacitySat > capacitySat;
    return !others.some((other) => other.channelIndex === index || suitsBetter(other));
  });
  const fitting = all.filter(({ data }) => data.isJit !== true);
  if (fitting.length === 0) return order.paidMs === undefined ? undefined : all.find((each) => isDeep(parts, each));
  return (
    fitting.find(({ isConfirmed }) => isConfirmed) ??
    fitting.find(({ index }) => index === order.channelIndex) ??
    fitting.at(-1)
  );
}
