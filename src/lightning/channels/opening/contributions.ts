import { hasOwnFunds } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { LARGE_CHANNEL_SATOSHIS, type ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { attemptsOf } from '../../../../machines/channel/splice/attempts.ts';
import { termsFault, type ChainView } from '../../../../machines/channel/splice/confirmable.ts';
import type { Contribution, OwnPart, SpliceCheck } from '../../../../machines/channel/splice/splice-data.ts';
import { NO_PART } from '../../../../machines/channel/splice/steps.ts';
import { USUAL_FEERATE_PER_KW } from '../../../../machines/channel/updates/fee-exposure.ts';
import type { Fault } from '../../../../machines/interactive/rules.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { minOf, sumOf, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import type { UtxoChoice, Wallet } from '../../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import { estimateFor } from '../../fees/feerates.ts';
import type { PeerLog } from '../../peers/peer-log.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { ChannelStore } from '../channel-store.ts';
import type { LiveChannel } from '../live-channel.ts';
import {
  dustLimitOf,
  reservesUtxos,
  refused,
  spliceReference,
  selectUtxos,
  withParents,
} from '../splicing/own-utxos.ts';
import { openingWeight, replacementOf } from '../splicing/splice-plans.ts';
import { ContributionStore } from './contribution-store.ts';

/** The owner's settings for how much we contribute when a peer opens a dual-funded channel. */
export interface ContributionRule {
  /** The maximum total contribution per peer. The entry `any` applies to each peer that is not listed. */
  readonly amountsSat: ReadonlyMap<NodeId | 'any', Sat>;
  /** The maximum total contribution to all open channels (default: the sum of `amountsSat`). */
  readonly totalSat?: Sat | undefined;
}

export const totalOf = ({ amountsSat, totalSat }: ContributionRule): Sat => totalSat ?? sumOf([...amountsSat.values()]);

export interface ContributionsOptions {
  readonly channels: Pick<ChannelManager, 'all' | 'get'>;
  readonly channelStore: Pick<ChannelStore, 'loadIfSound'>;
  readonly database: Database;
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly clock: Clock;
  readonly peerLog: PeerLog;
  readonly channelPolicy: ChannelPolicy;
  readonly contributions?: ContributionRule | undefined;
  /** Returns the UTXOs that are to fund a channel that we open, if they were chosen. */
  readonly choiceFor?: (channel: LiveChannel) => UtxoChoice | undefined;
}

/**
 * A peer's quota: the maximum number of our contributions from the last 24 hours that may remain unconfirmed. Once the
 * quota is used up, we stop contributing to that peer's dual-funded channels. Each peer listed in `amountsSat` has its
 * own quota, and all unlisted peers share a single quota.
 *
 * The quota limits UTXO probing, in which a peer starts an open just to learn our inputs at no cost.
 */
export const UNCONFIRMED_A_DAY = 3;
/**
 * The highest funding feerate that we accept, as a multiple of our own estimate. We need a limit because the peer
 * chooses the feerate, but we pay the fee for our own inputs and outputs.
 */
const MAX_FEERATE_FACTOR = 2;
const FEERATE_TARGET_BLOCKS = 2;
/**
 * We contribute at most this multiple of the opener's contribution. The opener's balance is therefore at least 2 % of
 * the capacity, so the channel reserve (1 % of the capacity) locks up at most half of that balance.
 */
export const MAX_FACTOR_OF_OPENER = 49n;

/** Decides our contribution to a dual-funded channel: as opener, as accepter, or in the peer's RBF attempt. */
export class Contributions {
  readonly #options: ContributionsOptions;
  readonly #store: ContributionStore;
  /**
   * The amount that we have offered to contribute to each channel. We track it here because the channel's row records
   * the amount only once the funding transaction is built.
   */
  readonly #offeredSat = new WeakMap<LiveChannel, Sat>();

  constructor(options: ContributionsOptions) {
    this.#options = options;
    this.#store = new ContributionStore(options.database);
  }

  /**
   * Reserves UTXOs and returns our contribution, or the reason to decline the peer's RBF attempt. If the wallet cannot
   * contribute, rejects with a `RunnelError` for the owner.
   */
  async partOf(channel: LiveChannel, check: SpliceCheck, view: ChainView): Promise<OwnPart | PeerText> {
    const { wallet, chain, peerLog } = this.#options;
    const { data } = channel;
    const last = attemptsOf(data).at(-1);
    if (last === undefined && data.isOpener) return this.#take(channel, data.fundingSatoshis, check);
    if (last?.contribution.inputs.length === 0) return NO_PART;
    const fault = termsFault(check, view) ?? (await this.#feerateFault(check, view));
    if (last !== undefined) {
      if (fault !== undefined || !reservesUtxos(channel))
        return fault ?? peerText`the funding transaction can no longer confirm`;
      return withParents(this.#repriced(channel, last.contribution, check), wallet, chain);
    }
    // If we cannot contribute, accept the channel without adding funds. This follows the recommendation in
    // BOLT 2, "The open_channel2 Message".
    return this.#offer(channel, check, fault).catch((error: unknown) => {
      if (!(error instanceof RunnelError)) throw error;
      const { nodeId: peer } = channel;
      peerLog(peer)?.info({ peer }, `this node contributes nothing to the peer's channel: ${error.message}`);
      return NO_PART;
    });
  }

  async #feerateFault({ feeratePerKw }: SpliceCheck, { floorFeeratePerKw }: ChainView): Promise<Fault> {
    const estimate = (await estimateFor(this.#options.chain, FEERATE_TARGET_BLOCKS)) ?? 0;
    const most = Math.max(MAX_FEERATE_FACTOR * Math.max(estimate, floorFeeratePerKw), USUAL_FEERATE_PER_KW);
    return feeratePerKw > most
      ? peerText`expected a feerate of at most ${most} sat/kw, got ${feeratePerKw}`
      : undefined;
  }

  /**
   * Adjusts our earlier contribution to the feerate of the peer's RBF attempt. We pay nothing for the transaction's
   * common fields, since the RBF initiator pays for them (BOLT 2, "Fee bumping: tx_init_rbf and tx_ack_rbf").
   */
  #repriced(channel: LiveChannel, before: Contribution, { feeratePerKw }: SpliceCheck): Contribution {
    return replacementOf(before, feeratePerKw, dustLimitOf(channel), openingWeight(false));
  }

  async #offer(channel: LiveChannel, check: SpliceCheck, fault: Fault): Promise<OwnPart> {
    const { contributions: rule, clock, wallet } = this.#options;
    const entry = rule?.amountsSat.has(channel.nodeId) === true ? channel.nodeId : 'any';
    const allowedSat = rule?.amountsSat.get(entry);
    if (rule === undefined || allowedSat === undefined) return NO_PART;
    if (fault !== undefined) throw refused(fault);
    if (this.#numUnconfirmed(entry) >= UNCONFIRMED_A_DAY)
      throw refused(`${UNCONFIRMED_A_DAY} earlier contributions of the last day have not confirmed`);
    const openerSat = channel.data.fundingSatoshis;
    const amountSat = [
      allowedSat - this.#givenSat(({ nodeId }) => nodeId === channel.nodeId),
      totalOf(rule) - this.#givenSat(() => true),
      this.#maxCapacitySat(channel) - openerSat,
      // If the peer is not listed in `amountsSat`, contribute no more than the peer does.
      entry === 'any' ? openerSat : openerSat * MAX_FACTOR_OF_OPENER,
    ].reduce(minOf);
    if (amountSat <= 0n)
      throw refused('the limit of channel.contribute, of its total, or of channel.max_funding_sat is reached');
    return this.#take(channel, amountSat, check, () => {
      // If the peer is not listed in `amountsSat`, require that the wallet's remaining UTXOs still cover the fee
      // reserve (the funds that we keep to pay for force closes). Without a full fee reserve, we would have to reject
      // HTLCs. Our change output does not count toward the fee reserve, because the peer can keep the funding
      // transaction unconfirmed for a day.
      const { availableSat, neededSat } = wallet.feeReserve();
      if (entry === 'any' && availableSat < neededSat)
        throw refused(`the wallet would keep less than the fee reserve of ${formatSat(neededSat)} in confirmed UTXOs`);
      this.#store.add(entry, channel.index, clock.now());
      this.#offeredSat.set(channel, amountSat);
    });
  }

  #numUnconfirmed(entry: NodeId | 'any'): number {
    const { channelStore, clock } = this.#options;
    const hasConfirmed = (index: number | undefined): boolean => {
      // Read from the store rather than from memory, since the channel may have closed by now.
      const data = index === undefined ? undefined : channelStore.loadIfSound(index)?.data;
      // Also check that we contributed to this channel. The open that we contributed to may have been aborted, and an
      // unrelated channel may have reused the channel index.
      return data?.shortChannelId !== undefined && !data.isOpener && hasOwnFunds(data);
    };
    return this.#store.ofLastDay(entry, clock.now()).filter((index) => !hasConfirmed(index)).length;
  }

  /**
   * Sums the amounts that we have contributed, or offered to contribute, to channels that peers opened. Includes only
   * the live channels that match `isCounted`.
   */
  #givenSat(isCounted: (channel: LiveChannel) => boolean): Sat {
    const givenSat = (channel: LiveChannel): Sat => {
      const { funding, dualFunding } = channel.data;
      if (funding !== undefined) return dualFunding?.localContributionSat ?? 0n;
      return this.#offeredSat.get(channel) ?? 0n;
    };
    return sumOf(
      [...this.#options.channels.all()].filter((each) => !each.data.isOpener && isCounted(each)).map(givenSat),
    );
  }

  #maxCapacitySat({ data }: LiveChannel): Sat {
    const { maxFundingSatoshis } = this.#options.channelPolicy;
    return hasNegotiated(data, 'option_support_large_channel')
      ? maxFundingSatoshis
      : minOf(maxFundingSatoshis, LARGE_CHANNEL_SATOSHIS - 1n);
  }

  async #take(
    channel: LiveChannel,
    amountSat: Sat,
    { feeratePerKw }: SpliceCheck,
    taken?: () => void,
  ): Promise<OwnPart> {
    const { wallet, chain, channels } = this.#options;
    // Reserve or release UTXOs only while this channel still exists. If the open was aborted, the channel's UTXOs are
    // already released. Another channel may also have reused the channel index. Reservations are keyed by that index,
    // so we could change the other channel's reservation by mistake.
    const isLive = (): boolean => channels.get(channel.index) === channel;
    if (!isLive()) throw refused('the open was aborted');
    try {
      const commonWeight = openingWeight(channel.data.isOpener);
      const choice = this.#options.choiceFor?.(channel);
      const contribution = selectUtxos(wallet, channel, { amountSat, feeratePerKw, commonWeight, choice });
      taken?.();
      return await withParents(contribution, wallet, chain);
    } catch (error) {
      if (isLive()) wallet.release(spliceReference(channel.index));
      throw error;
    }
  }
}
