import type { LightningOptions } from '../../../lightning/options.ts';
import { sumOf, type Sales } from '../../../lightning/payments/http-records/sales.ts';
import type { NodeApi } from '../../contract.ts';
import type { EventHub } from '../../events.ts';
import { defined } from '../payments/payment-views.ts';

const MINUTE_MS = 60_000;

/** The parts of a node that these methods use. */
export interface SalesApiParts {
  readonly sales: Sales;
  readonly options: Pick<LightningOptions, 'clock'> & { readonly events: EventHub };
}

/** The API's methods for what was sold by HTTP. */
export function salesApi({ sales, options }: SalesApiParts): Pick<NodeApi, 'sales' | 'reportsales'> {
  const { clock, events } = options;
  return {
    sales: async ({ by, since, until, ...rest }) => {
      const query = defined({ ...rest, sinceMs: since, untilMs: until });
      if (by !== undefined) {
        const { total, rows, next } = sales.sums(by, query);
        return { total, sales: [], sums: [...rows], ...(next !== undefined && { next }) };
      }
      const { total, sales: list, next } = sales.list(query);
      return {
        total,
        sales: list.map(({ timeMs, ...sale }) => ({ ...sale, time: timeMs / 1_000 })),
        ...(next !== undefined && { next }),
      };
    },
    reportsales: async ({ shop, source = '', sequence, rows: reported }) => {
      const rows = reported.map(({ route, minute, requests, msat: amountMsat }) => ({
        route,
        timeMs: minute * MINUTE_MS,
        requests,
        amountMsat,
      }));
      const counted = sales.add({ shop, source, sequence, rows });
      if (counted && rows.length > 0) events.publish({ type: 'sale', timeMs: clock.now(), shop, ...sumOf(rows) });
      return { counted };
    },
  };
}
