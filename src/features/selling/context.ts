import type { CoreParts } from '../../api/core-parts.ts';
import type { Own } from '../../node/feature.ts';
import type { Capital } from './capital.ts';
import type * as contract from './contract.ts';
import type { SaleFeerates } from './sale-feerates.ts';
import type { ChannelSales } from './sales.ts';
import type { SellingSettings } from './settings.ts';

/** A provider uses these parts of its node. */
export type ProviderParts = Omit<CoreParts, 'alarms' | 'sales'> & Pick<Own<typeof contract>, 'alarms'>;

/** The files of this folder share these. */
export interface Selling extends ProviderParts {
  readonly settings: SellingSettings;
  readonly sales: ChannelSales;
  readonly capital: Capital;
  readonly feerates: SaleFeerates;
  /** Has the provider review its sales in one of the next turns. */
  readonly wake: () => void;
}
