/** Lists the features that run in a node. None may depend on its place in this list. */
export { accounting } from './accounting/feature.ts';
export { audit } from './audit/feature.ts';
export { buying } from './buying/feature.ts';
export { cold } from './cold/feature.ts';
export { history } from './history/feature.ts';
export { lnurl } from './lnurl/feature.ts';
export { mail } from './mail/feature.ts';
export { nwc } from './nwc/feature.ts';
export { selling } from './selling/feature.ts';
export { webhooks } from './webhooks/feature.ts';
