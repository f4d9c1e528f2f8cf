import { chainCostSat, forceCloseExtraSat } from '../../../machines/liquidity/sale-prices.ts';
import { BUDGET_PERIOD_MS } from '../../../machines/liquidity/sale.ts';
import { maxOf, minOf, sumOf, toSatCeil, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { RESERVE_PER_CHANNEL_SAT } from '../../bitcoin/wallet/fee-reserve.ts';
import { rowNameOf } from '../../common/storage/damaged-rows.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { hasHtlcs } from '../../lightning/fees/htlcs-at-stake.ts';
import { dustMsat } from '../../lightning/risk/dust.ts';
import type { ProviderParts } from './context.ts';
import { exposureSinceSat } from './exposure.ts';
import type { Sale } from './sale-store.ts';
import type { ChannelSales } from './sales.ts';
import type { SellingSettings } from './settings.ts';

export const SHORTAGES = {
  capital: peerText`the provider has too little capital left on offer`,
  coins: peerText`the provider's wallet has too few coins`,
  budget: peerText`the provider's daily budget for unpaid channels is used up`,
  losses: peerText`the provider's daily budget for losses is used up`,
  unpaid: peerText`too much of the provider's capital is in unpaid channels`,
  damaged: peerText`the provider sells no channels at present`,
} as const;

export type Shortage = keyof typeof SHORTAGES;

/** The budget counts these amounts. */
interface BudgetUse {
  /** Paid channels have cost this beyond their prices. */
  readonly paidSat: Sat;
  /** Unpaid channels have cost this, or may. */
  readonly unpaidSat: Sat;
  /** Force closes would cost this more, because of the dust in flight. */
  readonly dustSat: Sat;
}

const capacityOf = (sales: readonly Sale[]): Sat => sumOf(sales.map(({ capacitySat }) => capacitySat));

/** Holds the provider to the limits that its owner and its wallet set. */
export class Capital {
  readonly #parts: ProviderParts;
  readonly #settings: SellingSettings;
  readonly #sales: ChannelSales;
  /** The budget had no room for this amount when it was last asked. */
  #refusedRiskSat: Sat = 0n;

  constructor(parts: ProviderParts, settings: SellingSettings, sales: ChannelSales) {
    this.#parts = parts;
    this.#settings = settings;
    this.#sales = sales;
  }

  /** Returns the capacity of the largest just-in-time channel that can be opened now. */
  largestJitSat(): Sat {
    return minOf(
      minOf(this.#onOfferSat(), this.#spendableSat()),
      minOf(this.#unpaidRoomSat(), this.#settings.maxChannelSat),
    );
  }

  /**
   * Returns why this capacity cannot be sold now. `riskSat` is given if the channel is opened before it is paid, and
   * `reserveSat` is what its first payment adds to the fee reserve.
   */
  shortage(capacitySat: Sat, riskSat?: Sat, reserveSat: Sat = 0n): Shortage | undefined {
    if (this.#damage() !== undefined) return 'damaged';
    if (capacitySat > this.#onOfferSat()) return 'capital';
    if (capacitySat + maxOf(reserveSat - RESERVE_PER_CHANNEL_SAT, 0n) > this.#spendableSat()) return 'coins';
    if (riskSat === undefined) return undefined;
    if (!this.mayRisk(riskSat)) return 'budget';
    return capacitySat > this.#unpaidRoomSat() ? 'unpaid' : undefined;
  }

  /** Returns why no order of this capacity can be sold now. Orders stop only if paid channels have brought a loss. */
  orderShortage(capacitySat: Sat, feeratePerKw: number): Shortage | undefined {
    const shortage = this.shortage(capacitySat);
    if (shortage !== undefined) return shortage;
    const { paidSat, unpaidSat, dustSat } = this.#budgetUse();
    const riskSat = chainCostSat(feeratePerKw) + forceCloseExtraSat(feeratePerKw, 0, this.#parts.options.channelPolicy);
    if (paidSat === 0n || this.#hasRoom(paidSat + riskSat, unpaidSat + dustSat)) return undefined;
    this.#refusedRiskSat = riskSat;
    return 'losses';
  }

  /** Returns what the node has lost on its sales in the last 24 hours, and may still lose on those or by dust in flight. */
  budgetUsedSat(): Sat {
    const { paidSat, unpaidSat, dustSat } = this.#budgetUse();
    return paidSat + unpaidSat + dustSat;
  }

  /**
   * Tells whether a channel may carry more dust. A sold one may always carry as much as its price, so that no buyer can
   * stop the micropayments of another. The dust that pays for a channel is in its `riskSat` already.
   */
  mayCarryDust(
    channel: LiveChannel,
    changeMsat: (channel: LiveChannel) => Msat,
    changed: Iterable<number> = [],
  ): boolean {
    const sale = this.#sales.ofChannel(channel.index);
    if (sale?.paidAtMs === undefined || this.#dustSat(channel, changeMsat(channel)) <= toSatFloor(sale.feeMsat))
      return true;
    const { paidSat, unpaidSat, dustSat } = this.#budgetUse(changeMsat, [channel.index, ...changed]);
    return this.#hasRoom(paidSat + dustSat, unpaidSat);
  }

  mayRisk(moreSat: Sat): boolean {
    if (moreSat <= 0n) return true;
    const { paidSat, unpaidSat, dustSat } = this.#budgetUse();
    const hasRoom = this.#hasRoom(paidSat + unpaidSat + moreSat, dustSat);
    this.#refusedRiskSat = hasRoom ? 0n : moreSat;
    return hasRoom;
  }

  /** Tells the owner that a buyer was turned away, and returns the reason. To be sold out is no cause for alarm. */
  refuse(shortage: Shortage): PeerText {
    const message = `a channel could not be sold: ${this.#damage() ?? SHORTAGES[shortage]}`;
    if (shortage !== 'capital') this.#parts.alarms.raise('sale_refused', 'provider', { message });
    return SHORTAGES[shortage];
  }

  /** Ends the alarm if a usual channel can be sold again. */
  reviewAlarm(): void {
    const { alarms } = this.#parts;
    if (!alarms.list().some(({ code }) => code === 'sale_refused')) return;
    const shortage = this.shortage(this.#settings.jitChannelSat, this.#refusedRiskSat);
    if (shortage === undefined || shortage === 'capital') alarms.clear('sale_refused', 'provider');
  }

  /** Tells the owner that a damaged sale may count against the limits, or returns undefined if none can. */
  #damage(): string | undefined {
    const { channels, options } = this.#parts;
    for (const { id, channelIndex, endedAtMs } of this.#sales.damaged) {
      const cause = `the stored row ${rowNameOf(['liquidity_sales', id])} is damaged`;
      const channel = channels.get(channelIndex);
      if (channel !== undefined) return `${cause}; to sell again, close its channel ${nameOf(channel)}`;
      if (endedAtMs !== null && endedAtMs >= options.clock.now() - BUDGET_PERIOD_MS)
        return `${cause}; the node sells again within a day`;
    }
    return undefined;
  }

  /**
   * Probes and held dust cost an attacker nothing. So they take at most half of the budget from another use, which
   * `ownSat` counts in full together with the losses of paid channels.
   */
  #hasRoom(ownSat: Sat, othersSat: Sat): boolean {
    const { unpaidBudgetSat } = this.#settings;
    return ownSat + minOf(othersSat, unpaidBudgetSat / 2n) <= unpaidBudgetSat;
  }

  /** `changeMsat` returns how much more dust a channel is to count with. It is 0 for idle channels outside `changed`. */
  #budgetUse(changeMsat: (channel: LiveChannel) => Msat = () => 0n, changed: Iterable<number> = []): BudgetUse {
    const { channels, options } = this.#parts;
    const sinceMs = options.clock.now() - BUDGET_PERIOD_MS;
    const unknownSat = this.#damage() === undefined ? 0n : this.#settings.unpaidBudgetSat;
    const use = { paidSat: unknownSat, unpaidSat: 0n, dustSat: 0n };
    const busy = [...channels.where(hasHtlcs).map(({ index }) => index), ...changed];
    const withDust = busy.flatMap((index) => this.#sales.ofChannel(index) ?? []);
    for (const sale of new Set([...this.#sales.recent(sinceMs), ...withDust])) {
      const usedSat = exposureSinceSat(sale, sinceMs);
      use[sale.paidAtMs === undefined ? 'unpaidSat' : 'paidSat'] += usedSat;
      const channel = channels.get(sale.channelIndex ?? -1);
      const dustSat = channel === undefined ? 0n : this.#dustSat(channel, changeMsat(channel));
      if (dustSat > 0n) use.dustSat += exposureSinceSat(sale, sinceMs, dustSat) - usedSat;
    }
    return use;
  }

  /** A buyer can keep HTLCs in its channel that this node has refused. Those beyond the channel's limit cost nothing. */
  #dustSat(channel: LiveChannel, changeMsat: Msat): Sat {
    return toSatCeil(minOf(dustMsat(channel) + changeMsat, this.#parts.options.channelPolicy.maxDustHtlcExposureMsat));
  }

  /** Probes cost their sender nothing, so unpaid channels may bind only half of the capital, or one usual channel. */
  #unpaidRoomSat(): Sat {
    const { capitalSat, jitChannelSat } = this.#settings;
    const unpaid = this.#sales.live().filter(({ kind, paidAtMs }) => kind === 'jit' && paidAtMs === undefined);
    return maxOf(capitalSat / 2n, jitChannelSat) - capacityOf(unpaid);
  }

  #onOfferSat(): Sat {
    return this.#settings.capitalSat - this.#sales.capitalInUseSat();
  }

  /** Reserved coins count, since the openings that hold them give change. The wallet has the last word. */
  #spendableSat(): Sat {
    const { wallet } = this.#parts;
    const { confirmedSat, reservedSat } = wallet.balance();
    const changeSat = sumOf(wallet.ownChange().map(({ amountSat }) => amountSat));
    const keptSat = wallet.feeReserve().neededSat + RESERVE_PER_CHANNEL_SAT;
    return confirmedSat + reservedSat + changeSat - keptSat - capacityOf(this.#sales.inState('opening'));
  }
}
