/** Lists what each feature declares: its methods, settings and alarms. Clients and pages load these too. */
export * as accounting from './accounting/contract.ts';
export * as audit from './audit/contract.ts';
export * as buying from './buying/contract.ts';
export * as cold from './cold/contract.ts';
export * as history from './history/contract.ts';
export * as lnd from './lnd/contract.ts';
export * as lnurl from './lnurl/contract.ts';
export * as mail from './mail/contract.ts';
export * as nwc from './nwc/contract.ts';
export * as selling from './selling/contract.ts';
export * as tower from './tower/contract.ts';
export * as webhooks from './webhooks/contract.ts';
