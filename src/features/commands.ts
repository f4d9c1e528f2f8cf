/** Lists the features that have commands. Help loads these, so they import large modules only when a command runs. */
export { audit } from './audit/commands.ts';
export { buying } from './buying/commands.ts';
export { cold } from './cold/commands.ts';
export { failover } from './failover/commands.ts';
export { lnd } from './lnd/commands.ts';
export { lnurl } from './lnurl/commands.ts';
export { mail } from './mail/commands.ts';
export { nwc } from './nwc/commands.ts';
export { selling } from './selling/commands.ts';
export { signer } from './signer/commands.ts';
export { tower } from './tower/commands.ts';
export { webhooks } from './webhooks/commands.ts';
