/**
 * Names all that can take effect in a life. A move counts where its effect is seen, and not where it is tried, so that a
 * move which has stopped working shows as a zero.
 */
import type { Deed } from './moves.ts';

/** Nodes do these by themselves, so no move asks for them. */
type Automatic =
  | 'jitSale'
  | 'orderedSale'
  | 'inboundRule'
  | 'coldMove'
  | 'towerPenalty'
  | 'lightNode'
  | 'requestPaid'
  | 'zeroFeeClose'
  | 'contribution';

/** These count as `feerate`, `abort` and `release`. */
type Variant = 'forgedFeerate' | 'abortFunding' | 'releaseFunding';

export type Effect = Exclude<Deed['kind'], Variant> | Automatic;
export type Effects = Record<Effect, number>;
export type Note = (effect: Effect) => void;

export const noEffects = (): Effects => ({
  forward: 0,
  receive: 0,
  send: 0,
  offline: 0,
  comeBack: 0,
  stall: 0,
  feerate: 0,
  broadcast: 0,
  pin: 0,
  cycle: 0,
  error: 0,
  spike: 0,
  noEstimates: 0,
  wait: 0,
  forceClose: 0,
  withdraw: 0,
  restart: 0,
  sleep: 0,
  splice: 0,
  peerSplice: 0,
  bumpSplice: 0,
  peerBumpSplice: 0,
  join: 0,
  abort: 0,
  withhold: 0,
  release: 0,
  doubleSpend: 0,
  reorg: 0,
  order: 0,
  invoice: 0,
  holdInvoice: 0,
  saleByInvoice: 0,
  saleByOrder: 0,
  saleByApp: 0,
  cart: 0,
  saleByCart: 0,
  probe: 0,
  decide: 0,
  buy: 0,
  open: 0,
  openZeroConf: 0,
  openByPsbt: 0,
  close: 0,
  spliceWith: 0,
  bumpfee: 0,
  consolidate: 0,
  openStream: 0,
  payStream: 0,
  closeStream: 0,
  appPay: 0,
  replay: 0,
  outage: 0,
  fallSilent: 0,
  resume: 0,
  bribe: 0,
  hideFunding: 0,
  spendFunding: 0,
  publishRevoked: 0,
  skim: 0,
  garble: 0,
  jitSale: 0,
  orderedSale: 0,
  inboundRule: 0,
  coldMove: 0,
  towerPenalty: 0,
  lightNode: 0,
  requestPaid: 0,
  zeroFeeClose: 0,
  contribution: 0,
});
