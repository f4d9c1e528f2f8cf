/** Lists the features that have a page in the dashboard. A `page.tsx` imports only types: its `load` fetches the rest. */
export { accounting } from './accounting/page.tsx';
export { buying } from './buying/page.tsx';
export { nwc } from './nwc/page.tsx';
export { webhooks } from './webhooks/page.tsx';
