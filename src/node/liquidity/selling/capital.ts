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
  unpaid: "half of the provider's capital is in unpaid channels",
} as const;

export type Shortage = keyof typeof SHORTAGES;

type CapitalParts = Pick<NodeParts, 'wallet' | 'alarms'>;

const capacityOf = (sales: readonly Sale[]): Sat => sumOf(sales.map(({ capacitySat }) => capacitySat));

/** Holds the provider to the limits that its owner and its wallet set. */
export class Capital {
  readonly #parts: CapitalParts;
  readonly #settings: SellingSettings;
  readonly #sales: ChannelSales;

  constructor(parts: CapitalParts, settings: SellingSettings, sales: ChannelSales) {
    this.#parts = parts;
    this.#settings = settings;
    this.#sales = sales;
  }

  /** Returns the capacity that can be sold now. */
  roomSat(): Sat {
    return maxOf(minOf(this.#onOfferSat(), this.#spendableSat()), 0n);
  }

  /** Returns why this capacity cannot be sold now. `riskSat` is given if the channel is opened before it is paid. */
  shortage(capacitySat: Sat, riskSat?: Sat): Shortage | undefined {
    if (capacitySat > this.#onOfferSat()) return 'capital';
    if (capacitySat > this.#spendableSat()) return 'coins';
    if (riskSat === undefined) return undefined;
    if (!this.mayRisk(riskSat)) return 'budget';
    const unpaid = this.#sales.live().filter(({ kind, paidAtMs }) => kind === 'jit' && paidAtMs === undefined);
    return 2n * capacityOf(unpaid) >= this.#settings.capitalSat ? 'unpaid' : undefined;
  }

  mayRisk(moreSat: Sat): boolean {
    return moreSat <= 0n || this.#sales.budgetUsedSat() + moreSat <= this.#settings.unpaidBudgetSat;
  }

  /** Tells the owner that a buyer was turned away, and returns the reason. To be sold out is no cause for alarm. */
  refuse(shortage: Shortage): string {
    const message = `a channel could not be sold: ${SHORTAGES[shortage]}`;
    if (shortage !== 'capital') this.#parts.alarms.raise('sale_refused', 'provider', { message });
    return SHORTAGES[shortage];
  }

  /** Ends the alarm if a usual channel can be sold again, and half of the budget is free. */
  reviewAlarm(): void {
    const { alarms } = this.#parts;
    if (!alarms.list().some(({ code }) => code === 'sale_refused')) return;
    const { jitChannelSat, unpaidBudgetSat } = this.#settings;
    const shortage = this.shortage(jitChannelSat, unpaidBudgetSat / 2n);
    if (shortage === undefined || shortage === 'capital') alarms.clear('sale_refused', 'provider');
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
