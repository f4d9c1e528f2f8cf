/**
 * Accounts for every HTLC that the signer offers. An incoming HTLC covers the offer, or the owner has approved it, or
 * else it counts towards the spending limit. It counts for as long as it is pending, and for a day after it is lost, so
 * that a thief cannot hold the payments of many days and collect them at once.
 */
import { equals } from 'uint8arrays/equals';
import type { HtlcNotice } from '../../../machines/channel/effects.ts';
import { minimumDepthFor, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { GIVE_UP_BLOCKS } from '../../../machines/forwarding/rules.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { coverFault, TOO_MUCH_IN_FLIGHT, type CoverFault, type CoverTerms } from '../../../machines/signer/cover.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Approval, Updates } from '../../../protocols/signer/messages.ts';
import { MAX_MSAT, maxOf, sumOf, toMsat, toSatCeil, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { forceCloseWeight } from '../../bitcoin/sweep/enforcement.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { formatSat } from '../../common/amounts.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { ChannelTest } from '../../lightning/channels/channel-table.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { FeeReserve } from '../../lightning/fees/fee-reserve.ts';
import type { AcceptedHtlc } from '../../lightning/payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';
import { Refusal, type Rules, type SignerPolicy } from './rules.ts';
import type { Offer, SignerStore } from './store.ts';
import { orUnknown, UNKNOWN_USAGE, type UsageKind } from './usage.ts';

export interface LedgerOptions {
  readonly store: SignerStore;
  readonly rules: Rules;
  readonly policy: SignerPolicy;
  readonly channelPolicy: ChannelPolicy;
  readonly channels: ChannelManager;
  readonly reserve: () => FeeReserve;
  readonly height: () => number;
  /** Returns true if the signer may be missing blocks, and so cannot tell whether an HTLC has expired. */
  readonly isChainOld: () => boolean;
}

type Planned = Offer & { readonly paymentHash: Uint8Array; readonly fault: CoverFault | undefined };

const LIMITS = {
  payments: { rule: 'spending_limit', setting: 'daily_limit_sat' },
  fees: { rule: 'fee_limit', setting: 'daily_fee_limit_sat' },
  channels: { rule: 'channel_limit', setting: 'daily_channels' },
} as const;

const UNBACKED: CoverFault = { reason: "the signer's wallet could not pay the fees to enforce it", isPaired: true };

const BACKED = { cover: 'covered by an incoming HTLC', limit: 'within daily_limit_sat', approval: 'as approved' };
const CHARGED = { cover: 'max_forwards_sat', limit: 'daily_limit_sat', approval: 'its approval' };

const mayClose: ChannelTest = ({ data }) => data.remoteShutdownScript !== undefined && data.fundingSpend === undefined;

export class Ledger {
  /** All that was charged to a limit or an approval since the start. `holdings.ts` compares two readings. */
  chargedMsat: Msat = 0n;
  readonly #options: LedgerOptions;
  /** All channels that may be unready. The others were ready at `#readyHeight` or before, and have not changed since. */
  #unchecked: Set<number> | undefined;
  #readyHeight = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  remaining(kind: Exclude<UsageKind, 'splits'>): bigint {
    const { policy, store, channels } = this.#options;
    const limits = {
      payments: () => toMsat(policy.dailyLimitSat) - this.#pendingMsat('limit'),
      forwards: () => toMsat(policy.maxForwardsSat) - this.#pendingMsat('cover'),
      fees: () =>
        toMsat(policy.dailyFeeLimitSat) - sumOf(channels.where(mayClose).map((each) => this.closeFeeMsat(each))),
      channels: () => BigInt(policy.dailyChannels),
      peer_channels: () => BigInt(policy.dailyChannels),
    };
    return maxOf(limits[kind]() - store.usage.used(kind), 0n);
  }

  /** Returns how much more may be forwarded under cover. A forward that has ended on chain counts for a day. */
  get remainingCoverMsat(): Msat {
    return this.remaining('forwards');
  }

  /** Returns what is left of each approval beside the HTLCs in flight. */
  approvals(): Approval[] {
    return this.#options.store.approvals.list().map(({ kind, subject, amountMsat }) => ({
      kind,
      subject,
      amountMsat: kind === 'payment' ? this.#approvedMsat(subject) : amountMsat,
    }));
  }

  /** Charges an amount without a check. Returns a function that takes the charge back, within a later turn. */
  charge(kind: 'payments' | 'fees' | 'forwards', amountMsat: Msat): () => void {
    this.chargedMsat += amountMsat;
    return this.#options.store.usage.charge(kind, amountMsat);
  }

  /**
   * Returns what the closing transactions that we have signed can cost us. Like a payment, this counts for as long as
   * the peer can broadcast them, and for a day after the channel is closed.
   */
  closeFeeMsat({ index, data }: LiveChannel): Msat {
    const { payoutSat } = this.#options.store.channel(index) ?? {};
    return payoutSat === undefined ? 0n : maxOf(data.toLocalMsat - toMsat(payoutSat), 0n);
  }

  /** Reports a rise of `closeFeeMsat`, or its first effect on what the owner holds. */
  chargeClose(amountMsat: Msat): void {
    this.chargedMsat += amountMsat;
  }

  fundingSpent(channel: LiveChannel): void {
    this.charge('fees', this.closeFeeMsat(channel));
  }

  /** Uses up an approval, even if the amount is smaller: after a payment, the thief knows its preimage. */
  chargeApproval(approval: Approval): void {
    this.chargedMsat += approval.amountMsat;
    this.#options.store.approvals.delete(approval);
  }

  /** Refuses `what` unless the daily limit has room for the amount. Charges nothing. */
  expectRoom(kind: keyof typeof LIMITS, amount: bigint, what: string): void {
    const { rule, setting } = LIMITS[kind];
    const { rules, store } = this.#options;
    rules.check(rule, amount === 0n || amount <= this.remaining(kind), () => {
      if (store.usage.used(kind) + (kind === 'payments' ? this.#pendingMsat('limit') : 0n) >= UNKNOWN_USAGE)
        return `${what}: a record of what counts against ${setting} is damaged; check the signer's disk, and wait 24 hours`;
      return kind === 'channels'
        ? `${what}: ${setting} allows no more new channels today`
        : `${what} costs ${formatSat(toSatCeil(amount))}, and ${setting} leaves ${formatSat(toSatFloor(this.remaining(kind)))}`;
    });
  }

  get terms(): CoverTerms {
    const { reserve, height, isChainOld } = this.#options;
    // The sweeper spends at most half of an HTLC on each transaction that enforces it.
    const minCoverSat = 2n * feeOf(forceCloseWeight('anchors', 1, 1), reserve().feeratePerKw);
    return {
      height: height(),
      minCoverMsat: isChainOld() ? MAX_MSAT : toMsat(minCoverSat),
      isReady: (channelIndex) => this.#isReady(channelIndex),
    };
  }

  /**
   * Admits the peers' new channels once they are confirmed, as far as their daily number allows. They have their own
   * number, so that unknown peers cannot keep the owner from opening channels. Call it in a turn.
   */
  admitConfirmed(): void {
    const { store } = this.#options;
    for (const channel of this.unreadyChannels()) {
      if (store.channel(channel.index)?.isAdmitted !== false || !this.#isDeep(channel)) continue;
      if (this.remaining('peer_channels') === 0n) return;
      store.usage.charge('peer_channels', 1n);
      store.updateChannel(channel.index, { isAdmitted: true });
    }
  }

  /** Returns the channels that cannot cover a forward yet, ordered by index. */
  unreadyChannels(): LiveChannel[] {
    const { channels, height } = this.#options;
    const unchecked = (this.#unchecked ??= channels.watch());
    if (height() < this.#readyHeight) this.reset();
    this.#readyHeight = height();
    for (const index of unchecked)
      if (channels.get(index) === undefined || this.#isReady(index)) unchecked.delete(index);
    return [...unchecked].sort((a, b) => a - b).flatMap((index) => channels.get(index) ?? []);
  }

  /** A reorg or a discarded turn can make a channel unready without changing it. */
  reset(): void {
    for (const { index } of this.#options.channels.all()) this.#unchecked?.add(index);
  }

  /** Lists the covered forwards, for which the wallet keeps its fee reserve. */
  accepted(more: readonly Offer[] = []): AcceptedHtlc[] {
    const covered = [...this.#options.store.offers()].filter(({ backing }) => backing === 'cover');
    return [...covered, ...more].flatMap(({ channelIndex, id, amountMsat, incoming }) => {
      if (incoming === undefined) return [];
      const cltvExpiry = this.#row('offered', { channelIndex, id })?.details.cltvExpiry;
      const outgoing = cltvExpiry !== undefined && { channelIndex, id, amountMsat, cltvExpiry, shortChannelId: 0n };
      return { incoming: { ...incoming, amountMsat }, valueMsat: amountMsat, ...(outgoing && { outgoing }) };
    });
  }

  /** Returns whether the wallet could enforce all covered forwards, and these as well. */
  isBacked(more: readonly Offer[] = []): boolean {
    const reserve = this.#options.reserve();
    return reserve.backsAll([]) || reserve.enforcement(this.accepted(more)).unbackedMsat === 0n;
  }

  upstreamExpiry(outgoing: HtlcLocation): number | undefined {
    const incoming = this.#options.store.offer(outgoing)?.incoming;
    return incoming && this.#row('received', incoming)?.details.cltvExpiry;
  }

  /**
   * Refuses to fail an incoming HTLC while it covers an outgoing one (BOLT 2, "Forwarding HTLCs"). Like a node, the
   * signer gives up when the incoming HTLC is about to expire and the outgoing channel is being closed on chain.
   */
  expectMayFail(incoming: HtlcLocation): void {
    const { store, rules, height } = this.#options;
    const offer = store.forward(incoming);
    if (offer?.backing !== 'cover') return;
    const isExpiring = height() >= (this.#row('received', incoming)?.details.cltvExpiry ?? 0) - GIVE_UP_BLOCKS;
    const isUnpaidOnChain = this.#isOnChain(offer) && !store.hasPreimage(incoming);
    // An honest node asks too early if it has seen a block that we have not.
    if (isUnpaidOnChain && !isExpiring && this.#mayFailSoon(offer))
      throw new Refusal(
        'signer_behind',
        `HTLC ${incoming.id} covers an HTLC that has not failed on the signer's chain`,
      );
    rules.check(
      'forward_pending',
      isUnpaidOnChain && isExpiring,
      () => `HTLC ${incoming.id} cannot be failed, since the outgoing HTLC that it covers is pending or fulfilled`,
    );
  }

  /** Called when the channel has failed an incoming HTLC, which then repays nothing. */
  failed(incoming: HtlcLocation): void {
    const offer = this.#options.store.forward(incoming);
    if (offer !== undefined && (offer.backing !== 'cover' || this.#isOnChain(offer))) this.#unpair(offer);
  }

  /**
   * Checks the HTLCs that the channel has added and not signed yet. Returns a function that records them, to be called
   * once they are signed.
   */
  plan(channel: LiveChannel, adds: Updates['adds']): () => void {
    if (adds.length === 0) return () => {};
    const { store } = this.#options;
    const planned = this.#withApprovals(this.#withCover(channel.index, adds));
    const charged = planned.filter(({ backing }) => backing === 'limit');
    const why = charged.find(({ incoming }) => incoming !== undefined)?.fault?.reason;
    const what = why === undefined ? 'a payment' : `a forward that is not covered (${why})`;
    this.expectRoom('payments', sumOf(charged.map(({ amountMsat }) => amountMsat)), what);
    return () => {
      for (const { fault: _fault, paymentHash, ...offer } of planned) {
        store.putOffer(offer);
        const text = `signed HTLC ${offer.id} with the hash ${hexOf(paymentHash)}, ${BACKED[offer.backing]}`;
        store.log.add(offer.incoming ? 'forward' : 'payment', text, { ...offer, channel: nameOf(channel) });
      }
    };
  }

  /** Takes the notices of the signer's own channels, which do not depend on the node's word. */
  notice(channelIndex: number, notice: HtlcNotice): void {
    if (notice.type === 'htlcRefused' || notice.type === 'htlcOffered' || notice.type === 'htlcReceived') return;
    const { store } = this.#options;
    const location = { channelIndex, id: notice.htlc.id };
    if (notice.type === 'htlcEnded') return this.#incomingEnded(location, notice.removal.kind === 'fulfilled');
    const offer = store.offer(location);
    if (offer === undefined) return;
    if (notice.type === 'htlcFulfilled' && offer.incoming !== undefined) {
      const { paymentPreimage } = notice;
      if (this.#row('received', offer.incoming)?.removal === undefined)
        store.putPreimage({ ...offer.incoming, paymentPreimage });
    } else if (notice.type === 'htlcFailed' && !this.#hasPaidFees(offer)) store.deleteOffer(offer);
    else this.#lose(offer, notice.htlc.paymentHash);
  }

  /** Settles the offers of a channel that has ended, except for forwards that still depend on their incoming HTLC. */
  channelEnded(channelIndex: number): void {
    const { store } = this.#options;
    for (const offer of store.offers()) if ((offer.incoming ?? offer).channelIndex === channelIndex) this.#lose(offer);
    store.forgetChannel(channelIndex);
  }

  #withCover(channelIndex: number, adds: Updates['adds']): Planned[] {
    const { terms } = this;
    let roomMsat = this.remainingCoverMsat;
    const taken = new Set<string>();
    const planned = adds.map(({ incoming: named, ...outgoing }): Planned => {
      const isTaken = named !== undefined && (!!this.#options.store.forward(named) || taken.has(htlcKey(named)));
      const incoming = named && this.#row('received', named);
      const channels = { incomingChannel: named?.channelIndex ?? -1, outgoingChannel: channelIndex };
      const fault =
        coverFault({ ...channels, incoming, isTaken, outgoing }, terms) ??
        (outgoing.amountMsat > roomMsat ? TOO_MUCH_IN_FLIGHT : undefined);
      if (fault === undefined) roomMsat -= outgoing.amountMsat;
      const paired = fault?.isPaired === false ? undefined : named;
      if (paired !== undefined) taken.add(htlcKey(paired));
      const { id, amountMsat, paymentHash } = outgoing;
      return { channelIndex, id, amountMsat, paymentHash, incoming: paired, fault, backing: fault ? 'limit' : 'cover' };
    });
    const covered = planned.filter(({ backing }) => backing === 'cover');
    if (covered.length === 0 || this.isBacked(covered)) return planned;
    return planned.map((each) => ({ ...each, fault: each.fault ?? UNBACKED, backing: 'limit' }));
  }

  #withApprovals(planned: readonly Planned[]): Planned[] {
    const roomsMsat = new Map<string, Msat>();
    return planned.map((each) => {
      if (each.incoming !== undefined) return each;
      const hash = hexOf(each.paymentHash);
      const roomMsat = (roomsMsat.get(hash) ?? this.#approvedMsat(each.paymentHash)) - each.amountMsat;
      if (roomMsat < 0n) return each;
      roomsMsat.set(hash, roomMsat);
      return { ...each, backing: 'approval' };
    });
  }

  #approvedMsat(paymentHash: Uint8Array): Msat {
    const amountMsat = this.#options.store.approvals.amountMsat({ kind: 'payment', subject: paymentHash });
    if (amountMsat === 0n) return 0n;
    const isSame = (offer: Offer): boolean =>
      equals(this.#row('offered', offer)?.details.paymentHash ?? paymentHash, paymentHash);
    return maxOf(amountMsat - this.#pendingMsat('approval', isSame), 0n);
  }

  #pendingMsat(backing: Offer['backing'], counts: (offer: Offer) => boolean = () => true): Msat {
    let totalMsat = 0n;
    for (const offer of this.#options.store.offers())
      if (offer.backing === backing && counts(offer)) totalMsat += orUnknown(offer.amountMsat);
    return totalMsat;
  }

  #incomingEnded(incoming: HtlcLocation, isPaid: boolean): void {
    const { store } = this.#options;
    store.deletePreimage(incoming);
    const offer = store.forward(incoming);
    if (offer === undefined) return;
    const isOffChain = !this.#isOnChain(incoming) && !this.#isOnChain(offer);
    if (isPaid && isOffChain && this.terms.isReady(incoming.channelIndex)) store.deleteOffer(offer);
    else this.#unpair(offer);
  }

  /** A forward that is not covered goes on as a payment, if its outgoing HTLC is still pending. */
  #unpair(offer: Offer): void {
    const { store } = this.#options;
    const row = this.#row('offered', offer);
    const isPending = row !== undefined && row.removal?.kind !== 'fulfilled';
    if (offer.backing === 'cover' || !isPending) return this.#lose(offer);
    store.deleteOffer(offer);
    store.putOffer({ ...offer, incoming: undefined });
  }

  /** The sweeper may have spent a part of a covered forward on the close of its incoming channel. */
  #hasPaidFees({ backing, incoming }: Offer): boolean {
    return backing === 'cover' && incoming !== undefined && this.#isOnChain(incoming);
  }

  /** Charges an offer that was paid, or that has ended on chain, where its amount may have gone to miners. */
  #lose(offer: Offer, paymentHash: Uint8Array = new Uint8Array()): void {
    const { store, channels } = this.#options;
    const { backing, amountMsat } = offer;
    store.deleteOffer(offer);
    if (backing === 'approval') this.chargeApproval({ kind: 'payment', subject: paymentHash, amountMsat });
    else this.charge(backing === 'cover' ? 'forwards' : 'payments', amountMsat);
    const channel = channels.get(offer.channelIndex);
    const text = `HTLC ${offer.id} was paid or has ended on chain, and is charged to ${CHARGED[backing]}`;
    store.log.add('paid', text, { amountMsat, channel: channel && nameOf(channel) });
  }

  #isOnChain({ channelIndex }: HtlcLocation): boolean {
    const data = this.#options.channels.get(channelIndex)?.data;
    return data === undefined || (data.failure ?? data.fundingSpend) !== undefined;
  }

  /** Returns whether the HTLC has expired, or a commitment is confirmed that is revoked or has no output for it. */
  #mayFailSoon(offer: Offer): boolean {
    const { channels, height } = this.#options;
    if (height() >= (this.#row('offered', offer)?.details.cltvExpiry ?? 0)) return true;
    const outputs = channels.get(offer.channelIndex)?.data.outputs ?? [];
    return outputs.some(({ kind, htlc }) => kind !== 'htlc' && htlc?.direction === 'offered' && htlc.id === offer.id);
  }

  #isReady(channelIndex: number): boolean {
    const { channels, store } = this.#options;
    const channel = channels.get(channelIndex);
    return channel !== undefined && store.channel(channelIndex)?.isAdmitted === true && this.#isDeep(channel);
  }

  #isDeep({ data: { confirmation, fundingSatoshis }, isFunded }: LiveChannel): boolean {
    const { height, channelPolicy } = this.#options;
    const depth = confirmation === undefined ? 0 : height() - confirmation.blockHeight + 1;
    return isFunded && depth >= minimumDepthFor(fundingSatoshis, channelPolicy);
  }

  #row(direction: 'offered' | 'received', { channelIndex, id }: HtlcLocation): HtlcRow | undefined {
    return this.#options.channels.get(channelIndex)?.htlcs.get(direction, id);
  }
}
