import { equals } from 'uint8arrays';
import { isBeforeClose } from '../../../machines/channel/lifecycle.ts';
import { hasVariation } from '../../../machines/channel/opening/channel-type.ts';
import { wantsAnnouncement } from '../../../machines/channel/opening/steps.ts';
import { minimumDepthFor } from '../../../machines/channel/policy.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import type { InvoiceState } from '../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData, InvoicePart } from '../../../machines/invoice/invoice.ts';
import { deductedMsat } from '../../../machines/invoice/rules.ts';
import { isPending, type Purchase, type PurchaseEvent } from '../../../machines/liquidity/purchase.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { openingFeeMsat } from '../../../protocols/lsps/lsps2.ts';
import { maxOf, minOf, sumOf, toMsat, type Msat, type NodeId } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { hasFunding } from '../../lightning/chain/zero-conf-watch.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { JitGate } from '../../lightning/payments/receiving/jit-gate.ts';
import type { BuyerParts } from './parts.ts';
import { MONTH_MS, type Purchases } from './purchases.ts';

/** An HTLC waits so long for its channel's funding to reach our mempool. Bitcoin's relay takes some seconds. */
const FUNDING_PATIENCE_MS = 45_000;

/** Tells whether the funding has the confirmations that this node asks of any other peer. */
export const isDeep = (
  { feed, channelPolicy }: BuyerParts,
  { data: { confirmation, fundingSatoshis } }: LiveChannel,
): boolean =>
  confirmation !== undefined &&
  feed.height - confirmation.blockHeight + 1 >= minimumDepthFor(fundingSatoshis, channelPolicy);

/** Decides which channels this node takes without confirmations for a purchase, and what it receives over them. */
export class Trust implements JitGate {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  /** The HTLCs of one channel share a look at the mempool. */
  readonly #checks = new Map<number, Promise<void>>();

  constructor(parts: BuyerParts, purchases: Purchases) {
    this.#parts = parts;
    this.#purchases = purchases;
  }

  /**
   * Tells whether a peer's channel is one for a just-in-time invoice. `open_channel` names no payment, and LDK marks it
   * by no channel type, so each open invoice allows one private channel.
   */
  expects(nodeId: NodeId, message: MessageOf<'open_channel'>): boolean {
    if (wantsAnnouncement(message) || message.pushMsat > 0n) return false;
    const pending = this.#purchases.all().filter((each) => each.provider === nodeId && isPending(each));
    const isOrdered = pending.some(
      ({ kind, capacitySat }) => kind === 'order' && capacitySat === message.fundingSatoshis,
    );
    if (isOrdered && !hasVariation(message, 'option_zeroconf')) return false;
    const offered = pending.filter(
      ({ state, expiresMs }) => state === 'offered' && expiresMs > this.#parts.clock.now(),
    );
    const firstIndex = Math.min(...offered.map(({ firstChannelIndex }) => firstChannelIndex));
    const opened = this.#parts.channels
      .ofPeer(nodeId)
      .filter((each) => each.index >= firstIndex && isBeforeClose(each.lifecycle) && this.isUnbought(each));
    return opened.length < offered.length;
  }

  isOwnLsp(nodeId: NodeId): boolean {
    if (this.#parts.settings.providers.includes(nodeId)) return true;
    return this.#purchases.all().some((each) => each.provider === nodeId && isPending(each));
  }

  /** Tells whether a just-in-time channel has had no payment yet. */
  isUnbought({ data, index }: LiveChannel): boolean {
    return data.isJit === true && data.toLocalMsat === 0n && !this.#isBought(index);
  }

  isOnTrust(channel: LiveChannel): boolean {
    return channel.data.isJit === true && !isDeep(this.#parts, channel);
  }

  /** Returns what this node loses if the funding never confirms: its balance, the fee, and the HTLCs up to `lastId`. */
  atRiskMsat(channel: LiveChannel, lastId: bigint = channel.data.nextRemoteHtlcId): Msat {
    if (!this.isOnTrust(channel)) return 0n;
    let riskMsat =
      channel.data.toLocalMsat + sumOf(this.#purchases.ofChannel(channel.index).map(({ feePaidMsat }) => feePaidMsat));
    for (const { details, removal } of channel.htlcs.rows()) {
      if (details.direction === 'offered') continue;
      if (removal?.kind === 'fulfilled') riskMsat += details.amountMsat;
      else if (removal === undefined && details.id <= lastId)
        riskMsat += details.amountMsat + minOf(details.extraFeeMsat ?? 0n, toMsat(this.#parts.settings.maxPriceSat));
    }
    return riskMsat;
  }

  /** Returns all that is at risk now, and all that was lost within 30 days. Of HTLCs that come together, those after `upTo` do not count. */
  trustedMsat(upTo?: HtlcLocation): Msat {
    const { channels, clock } = this.#parts;
    const risks = new Map<number | undefined, Msat>();
    for (const { channelIndex, atRiskMsat, changedMs } of this.#purchases.watched())
      if (changedMs > clock.now() - MONTH_MS && channels.get(channelIndex ?? -1) === undefined)
        risks.set(channelIndex, atRiskMsat);
    for (const channel of channels.where(isJit))
      risks.set(channel.index, this.atRiskMsat(channel, channel.index === upTo?.channelIndex ? upTo.id : undefined));
    const unknownMsat = this.#purchases.damage('jit') === undefined ? 0n : toMsat(this.#parts.settings.maxTrustedSat);
    return sumOf([...risks.values()]) + unknownMsat;
  }

  leftMsat(): Msat {
    return maxOf(0n, toMsat(this.#parts.settings.maxTrustedSat) - this.trustedMsat());
  }

  admits(channelIndex: number, { id, paymentHash }: HtlcDetails, isForward: boolean): boolean {
    const channel = this.#parts.channels.get(channelIndex);
    if (channel?.data.isJit !== true) return true;
    if (this.#isSpread(channel, paymentHash)) return false;
    if (!this.isOnTrust(channel)) return true;
    if (this.isUnbought(channel) && isForward) return false;
    return this.trustedMsat({ channelIndex, id }) <= toMsat(this.#parts.settings.maxTrustedSat);
  }

  isPayable(channelIndex: number, paymentHash: Uint8Array): boolean {
    const channel = this.#parts.channels.get(channelIndex);
    if (channel === undefined || !this.isOnTrust(channel) || !this.isUnbought(channel)) return true;
    return this.#awaiting(hexOf(paymentHash))?.provider === channel.nodeId;
  }

  /** Every HTLC asks anew, since the provider can replace its funding in the mempool at any time. */
  fundingCheck(channelIndex: number, { paymentHash }: HtlcDetails): Promise<void> | undefined {
    const { channels, chain } = this.#parts;
    const channel = channels.get(channelIndex);
    if (
      channel?.data.isJit !== true ||
      channel.isConfirmed ||
      channel.lifecycle !== 'normal' ||
      chain.light !== undefined
    )
      return undefined;
    if (this.#awaiting(hexOf(paymentHash))?.trustsProvider === true && this.isUnbought(channel)) return undefined;
    const check =
      this.#checks.get(channelIndex) ?? this.#awaitFunding(channel).finally(() => this.#checks.delete(channelIndex));
    this.#checks.set(channelIndex, check);
    return check;
  }

  allowedFeeMsat(paymentHash: Uint8Array, channelIndex: number, totalMsat: Msat): Msat {
    const purchase = this.#awaiting(hexOf(paymentHash));
    if (purchase === undefined || !this.#isSold(purchase, channelIndex)) return 0n;
    const priceMsat = priceFor(purchase, totalMsat);
    if (purchase.state === 'receiving') return purchase.channelIndex === channelIndex ? priceMsat : 0n;
    // An order that another wallet has paid has no `feePaidMsat`.
    const isPaidFor = this.#purchases
      .ofChannel(channelIndex)
      .some(({ kind, state, feePaidMsat }) => kind === 'order' || state === 'receiving' || feePaidMsat > 0n);
    return isPaidFor || this.#purchases.overLimit({ kind: 'jit', priceMsat }) !== undefined ? 0n : priceMsat;
  }

  invoiceChanged(key: string, state: InvoiceState, { parts }: InvoiceData): void {
    const purchase = this.#awaiting(key);
    if (purchase === undefined) return;
    const { clock, feed } = this.#parts;
    const send = (event: PurchaseEvent): Purchase => this.#purchases.send(purchase, event);
    const isTaken = state === 'settling';
    // A provider may give its channel for nothing. That is a purchase too, since its risk must be kept.
    const isGift = ({ channelIndex }: InvoicePart): boolean =>
      isTaken && this.#isSold(purchase, channelIndex) && !this.#isBought(channelIndex);
    const part = parts.find((each) => deductedMsat([each]) > 0n) ?? parts.find(isGift);
    if (part === undefined) {
      send({ type: 'partsFailed' });
      if (state !== 'open' && state !== 'collecting') send({ type: 'lapsed' });
      return;
    }
    send({ type: 'partHeld', channelIndex: part.channelIndex });
    if (isTaken) send({ type: 'paid', feePaidMsat: deductedMsat(parts), nowMs: clock.now(), height: feed.height });
  }

  feePaidMsat(paymentHash: Uint8Array): Msat {
    const purchase = this.#purchases.get(hexOf(paymentHash));
    return purchase?.kind === 'jit' ? purchase.feePaidMsat : 0n;
  }

  #awaiting(key: string): Purchase | undefined {
    const purchase = this.#purchases.get(key);
    return purchase?.state === 'offered' || purchase?.state === 'receiving' ? purchase : undefined;
  }

  #isBought(channelIndex: number): boolean {
    return this.#purchases.ofChannel(channelIndex).some(({ paidMs }) => paidMs !== undefined);
  }

  /** A payment buys one channel. If its parts came over two, no purchase would keep the risk of the second. */
  #isSpread(channel: LiveChannel, paymentHash: Uint8Array): boolean {
    if (this.#awaiting(hexOf(paymentHash)) === undefined) return false;
    const used = this.#parts.channels
      .ofPeer(channel.nodeId)
      .filter(
        ({ data, htlcs }) =>
          data.isJit && [...htlcs.rows()].some(({ details }) => equals(details.paymentHash, paymentHash)),
      );
    return used.length > 1 && used.some((each) => this.isUnbought(each));
  }

  #isSold({ provider }: Purchase, channelIndex: number): boolean {
    const channel = this.#parts.channels.get(channelIndex);
    return channel?.data.isJit === true && channel.nodeId === provider;
  }

  /** Tells the channel whether its funding is in the mempool. Without it, the channel refuses the HTLCs that waited. */
  async #awaitFunding(channel: LiveChannel): Promise<void> {
    const { chain, clock, dispatcher } = this.#parts;
    const look = (): Promise<boolean> => hasFunding(chain, channel).catch(() => false);
    const startMs = clock.now();
    let isThere = await look();
    while (!isThere && channel.isFunded && clock.now() - startMs < FUNDING_PATIENCE_MS) {
      await sleep(clock, Math.min(5 + Math.floor((clock.now() - startMs) / 4), 500));
      isThere = await look();
    }
    if (isThere !== channel.isFunded)
      dispatcher.submit({
        to: 'channel',
        channelIndex: channel.index,
        event: { type: isThere ? 'fundingSeen' : 'fundingMissing' },
      });
  }
}

const isJit = ({ data }: LiveChannel): boolean => data.isJit === true;

const priceFor = ({ priceMsat, feePpm = 0 }: Purchase, totalMsat: Msat): Msat =>
  openingFeeMsat({ min_fee_msat: priceMsat, proportional: feePpm }, totalMsat) ?? priceMsat;
