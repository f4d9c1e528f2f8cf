import type { PostgresCashier } from '../postgres/postgres-cashier.ts';
import type { SharedCashier } from '../processes/shared-cashier.ts';
import type { Proxies } from './paid-request.ts';
import type { RouteNames } from './route-names.ts';

/** What all frameworks need to let only paid requests pass. */
export interface Gate {
  readonly cashier: Pick<SharedCashier, 'admit'> & Partial<Pick<PostgresCashier, 'flush'>>;
  readonly proxies: Proxies;
  readonly routes: RouteNames;
}
