import { maxOf, minOf, sumOf, type Sat } from '../../../../protocols/units.ts';
import { RESERVE_PER_CHANNEL_SAT } from '../../../bitcoin/wallet/fee-reserve.ts';
import type { NodeParts } from '../../node-parts.ts';
import type { Sale } from './sale-store.ts';
import type { ChannelSales } from './sales.ts';
import type { SellingSettings } from './settings.ts';

/** Buyers read these reasons too, so they name no amounts. */
export const SHORTAGES = {
  capital: 'the provider has too little capital left on offer',
  coins: "the provider's wallet has too few coins",
  budget: "the provider's daily budget for unpaid channels is used up",
  unpaid: "too much of the provider's capital is in unpaid channels",
} as const;

export type Shortage = keyof typeof SHORTAGES;

type CapitalParts = Pick<NodeParts, 'wallet' | 'alarms'>;

const capacityOf = (sales: readonly Sale[]): Sat => sumOf(sales.map(({ capacitySat }) => capacitySat));

/** Holds the provider to the limits that its owner and its wallet set. */
export class Capital {
  readonly #parts: CapitalParts;
  readonly #settings: SellingSettings;
  readonly #sales: ChannelSales;
  /** The budget had no room for this amount when it was last asked. */
  #refusedRiskSat: Sat = 0n;

  constructor(parts: CapitalParts, settings: SellingSettings, sales: ChannelSales) {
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

  /** Returns why this capacity cannot be sold now. `riskSat` is given if the channel is opened before it is paid. */
  shortage(capacitySat: Sat, riskSat?: Sat): Shortage | undefined {
    if (capacitySat > this.#onOfferSat()) return 'capital';
    if (capacitySat > this.#spendableSat()) return 'coins';
    if (riskSat === undefined) return undefined;
    if (!this.mayRisk(riskSat)) return 'budget';
    return capacitySat > this.#unpaidRoomSat() ? 'unpaid' : undefined;
  }

  mayRisk(moreSat: Sat): boolean {
    if (moreSat <= 0n) return true;
    const hasRoom = this.#sales.budgetUsedSat() + moreSat <= this.#settings.unpaidBudgetSat;
    this.#refusedRiskSat = hasRoom ? 0n : moreSat;
    return hasRoom;
  }

  /** Tells the owner that a buyer was turned away, and returns the reason. To be sold out is no cause for alarm. */
  refuse(shortage: Shortage): string {
    const message = `a channel could not be sold: ${SHORTAGES[shortage]}`;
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
