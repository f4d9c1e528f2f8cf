/**
 * Accounts for every HTLC that the signer offers. An offer is either covered by an incoming HTLC, or charged to the
 * spending limit. The signer takes a charge back only when it has seen that the offer cost us nothing.
 */
import type { HtlcNotice } from '../../../machines/channel/effects.ts';
import { minimumDepthFor, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { GIVE_UP_BLOCKS } from '../../../machines/forwarding/rules.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { coverFault, TOO_MUCH_IN_FLIGHT, type CoverFault, type CoverTerms } from '../../../machines/signer/cover.ts';
import type { Updates } from '../../../protocols/signer/messages.ts';
import { MAX_MSAT, maxOf, sumOf, toMsat, toSatCeil, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { forceCloseWeight } from '../../bitcoin/sweep/enforcement.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { FeeReserve } from '../../lightning/fees/fee-reserve.ts';
import type { AcceptedHtlc } from '../../lightning/payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';
import type { Rules, SignerPolicy } from './rules.ts';
import type { Offer, SignerStore, Usage } from './store.ts';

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

type Planned = Omit<Offer, 'chargedPeriod'> & { readonly fault: CoverFault | undefined };

const LIMITS = {
  payments: { rule: 'spending_limit', setting: 'daily_limit_sat' },
  fees: { rule: 'fee_limit', setting: 'daily_fee_limit_sat' },
  channels: { rule: 'channel_limit', setting: 'daily_channels' },
} as const;

export class Ledger {
  readonly #options: LedgerOptions;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  remaining(kind: Usage): bigint {
    const { dailyLimitSat, dailyFeeLimitSat, dailyChannels } = this.#options.policy;
    const limits = { payments: toMsat(dailyLimitSat), fees: toMsat(dailyFeeLimitSat), channels: BigInt(dailyChannels) };
    return maxOf(limits[kind] - this.#options.store.used(kind), 0n);
  }

  /** Returns how much more may be forwarded under cover. Forwards that were lost beyond the spending limit count too. */
  get remainingCoverMsat(): Msat {
    const { policy, store } = this.#options;
    let usedMsat = maxOf(store.used('payments') - toMsat(policy.dailyLimitSat), 0n);
    for (const { chargedPeriod, amountMsat } of store.forwards())
      if (chargedPeriod === undefined) usedMsat += amountMsat;
    return maxOf(toMsat(policy.maxForwardsSat) - usedMsat, 0n);
  }

  /** Refuses `what` unless the daily limit has room for the amount. Charges nothing. */
  expectRoom(kind: Usage, amount: bigint, what: string): void {
    const { rule, setting } = LIMITS[kind];
    this.#options.rules.check(rule, amount === 0n || amount <= this.remaining(kind), () =>
      kind === 'channels'
        ? `${what}: ${setting} allows no more new channels today`
        : `${what} costs ${formatSat(toSatCeil(amount))}, and ${setting} leaves ${formatSat(toSatFloor(this.remaining(kind)))}`,
    );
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

  /** Admits the peers' new channels once they are confirmed, as far as the daily number allows. Call it in a turn. */
  admitConfirmed(): void {
    const { channels, store, rules } = this.#options;
    for (const channel of channels.all()) {
      const record = store.channel(channel.index);
      if (record?.isAdmitted !== false || !this.#isDeep(channel)) continue;
      if (this.remaining('channels') === 0n && rules.applies('channel_limit')) return;
      store.charge('channels', 1n);
      store.putChannel(channel.index, { ...record, isAdmitted: true });
    }
  }

  /** Lists the covered forwards, for which the wallet keeps its fee reserve. */
  accepted(more: readonly Omit<Offer, 'chargedPeriod'>[] = []): AcceptedHtlc[] {
    const covered = [...this.#options.store.forwards()].filter(({ chargedPeriod }) => chargedPeriod === undefined);
    return [...covered, ...more].flatMap(({ channelIndex, id, amountMsat, incoming }) => {
      if (incoming === undefined) return [];
      const cltvExpiry = this.#row('offered', { channelIndex, id })?.details.cltvExpiry;
      const outgoing = cltvExpiry !== undefined && { channelIndex, id, amountMsat, cltvExpiry, shortChannelId: 0n };
      return { incoming: { ...incoming, amountMsat }, valueMsat: amountMsat, ...(outgoing && { outgoing }) };
    });
  }

  /** Returns whether the wallet could enforce all covered forwards, and these as well. */
  isBacked(more: readonly Planned[] = []): boolean {
    const reserve = this.#options.reserve();
    return reserve.backsAll([]) || reserve.proposal(this.accepted(more), false).unbackedMsat === 0n;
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
    const { store, rules, channels, height } = this.#options;
    const offer = store.forward(incoming);
    if (offer === undefined || offer.chargedPeriod !== undefined) return;
    const isExpiring = height() >= (this.#row('received', incoming)?.details.cltvExpiry ?? 0) - GIVE_UP_BLOCKS;
    const givesUp = isExpiring && channels.get(offer.channelIndex)?.lifecycle !== 'normal';
    rules.check(
      'forward_pending',
      givesUp && !store.hasPreimage(incoming),
      () => `HTLC ${incoming.id} cannot be failed, since the outgoing HTLC that it covers is pending or fulfilled`,
    );
  }

  /**
   * Checks the HTLCs that the channel has added and not signed yet. Returns a function that records them, to be called
   * once they are signed.
   */
  plan(channel: LiveChannel, adds: Updates['adds']): () => void {
    const { store, rules } = this.#options;
    const { terms } = this;
    let roomMsat = rules.applies('forward_limit') ? this.remainingCoverMsat : MAX_MSAT;
    const taken = new Set<string>();
    let planned = adds.map(({ incoming: named, ...outgoing }): Planned => {
      const isTaken = named !== undefined && (store.forward(named) !== undefined || taken.has(htlcKey(named)));
      const location = isTaken && rules.applies('cover_once') ? undefined : named;
      const incoming = location && this.#row('received', location);
      const channels = { incomingChannel: location?.channelIndex ?? -1, outgoingChannel: channel.index };
      const fault =
        coverFault({ ...channels, incoming, outgoing }, terms, rules.applies) ??
        (outgoing.amountMsat > roomMsat ? TOO_MUCH_IN_FLIGHT : undefined);
      if (fault === undefined) roomMsat -= outgoing.amountMsat;
      const paired = fault?.isPaired === false ? undefined : location;
      if (paired !== undefined) taken.add(htlcKey(paired));
      return { channelIndex: channel.index, id: outgoing.id, amountMsat: outgoing.amountMsat, incoming: paired, fault };
    });
    const covered = planned.filter(({ fault }) => fault === undefined);
    if (covered.length > 0 && rules.applies('fee_funds') && !this.isBacked(covered)) {
      const unbacked = { reason: "the signer's wallet could not pay the fees to enforce it", isPaired: true };
      planned = planned.map((each) => ({ ...each, fault: each.fault ?? unbacked }));
    }
    const charged = planned.filter(({ fault }) => fault !== undefined);
    const why = charged.find(({ incoming }) => incoming !== undefined)?.fault?.reason;
    const what = why === undefined ? 'a payment' : `a forward that is not covered (${why})`;
    this.expectRoom('payments', sumOf(charged.map(({ amountMsat }) => amountMsat)), what);
    return () => {
      for (const { fault, ...offer } of planned)
        store.putOffer({ ...offer, chargedPeriod: fault && store.charge('payments', offer.amountMsat) });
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
      return;
    }
    // An HTLC that ends on chain stays charged, since its amount may have gone to miners.
    if (notice.type === 'htlcFailed') store.refund(offer);
    store.deleteOffer(offer);
  }

  #incomingEnded(incoming: HtlcLocation, isPaid: boolean): void {
    const { store, rules } = this.#options;
    store.deletePreimage(incoming);
    const offer = store.forward(incoming);
    if (offer === undefined) return;
    store.deleteOffer(offer);
    if (isPaid && (this.#isReady(incoming.channelIndex) || !rules.applies('cover_confirmed'))) store.refund(offer);
    // A covered forward was lost after all, or may yet be. The thief cannot spend that amount a second time.
    if (!isPaid && offer.chargedPeriod === undefined) store.charge('payments', offer.amountMsat);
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
