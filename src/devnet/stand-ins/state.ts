/** All that changes in a network of stand-ins, as plain data. Snapshots and saved meshes hold it. */
import type { HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Overrides } from './conditions.ts';
import type { Add } from './messages.ts';

/** An HTLC came over an edge of the graph, or over a gateway's real channel. A payer's part has a record like an HTLC. */
export type Source =
  | { readonly type: 'edge'; readonly edge: number; readonly upstream: number }
  | { readonly type: 'gateway'; readonly key: string }
  /** The real channel has timed the HTLC out on chain. */
  | { readonly type: 'expired' }
  | { readonly type: 'payer' };

/** An HTLC passes these phases in order, and skips those that do not apply. */
export type Phase =
  | { readonly name: 'arriving'; readonly untilMs: number }
  | { readonly name: 'held'; readonly untilMs: number }
  /** `exit` names the outgoing HTLC if that is in a gateway's real channel. */
  | { readonly name: 'forwarded'; readonly outgoingMsat: Msat; readonly exit?: string }
  /** The payee waits for the other parts of the payment. */
  | { readonly name: 'accepted'; readonly untilMs: number; readonly amtToForwardMsat: Msat; readonly totalMsat: Msat }
  | { readonly name: 'returning'; readonly untilMs: number; readonly removal: HtlcRemoval }
  /** The gateway removes the HTLC from its real channel. */
  | { readonly name: 'removing'; readonly removal: HtlcRemoval };

export interface Htlc extends Add {
  readonly serial: number;
  /** The stand-in that has received it. */
  readonly node: number;
  source: Source;
  phase: Phase;
  receivedAtMs: number;
  /** Known once the onion is peeled. */
  sharedSecret?: Uint8Array;
  introducedOnionHash?: Uint8Array | undefined;
}

export interface OpenInvoice {
  readonly node: number;
  readonly preimage: Uint8Array;
  readonly paymentSecret: Uint8Array;
  readonly amountMsat: Msat | undefined;
  readonly expiresAtMs: number;
}

/** What the stand-ins did for a payment that succeeded. */
export interface Receipt {
  payee?: number;
  receivedMsat?: Msat;
  readonly feesMsat: Msat[];
  isFromStandIn?: true;
}

/** Invoices and receipts are listed by payment hash, and the other records by the index of their edge or node. */
export interface NetworkState extends Overrides {
  readonly movedMsat: Record<number, Msat>;
  readonly htlcs: Record<number, Htlc>;
  readonly invoices: Record<string, OpenInvoice>;
  readonly receipts: Record<string, Receipt>;
  /** What each stand-in has received, earned and been given by a test, less what it has paid. */
  readonly gainedMsat: Record<number, Msat>;
  /** The part of that which is in a gateway's real channels. */
  readonly bridgedMsat: Record<number, Msat>;
  numHtlcs: number;
  numDemanded: number;
  blockHeight: number;
}

export const emptyState = (): NetworkState => ({
  nodes: {},
  channels: {},
  movedMsat: {},
  htlcs: {},
  invoices: {},
  receipts: {},
  gainedMsat: {},
  bridgedMsat: {},
  numHtlcs: 0,
  numDemanded: 0,
  blockHeight: 0,
});

export function credit(accounts: Record<number, Msat>, node: number, amountMsat: Msat): void {
  accounts[node] = (accounts[node] ?? 0n) + amountMsat;
}
