import type { NodeOptions } from '../../node-options.ts';
import { SaleStore } from './sale-store.ts';
import { ChannelSales } from './sales.ts';
import { defaultSelling, type SellingSettings } from './settings.ts';

/** Keeps the node's sales of channels. */
export class Provider {
  readonly settings: SellingSettings;
  readonly sales: ChannelSales;

  constructor({ database, clock, selling = defaultSelling }: NodeOptions) {
    this.settings = selling;
    this.sales = new ChannelSales(new SaleStore(database), clock, () => {});
  }
}
