/** Declares what a test can do with the stand-ins of a mesh that has a graph. */
import type { AmountInput } from '../topology/fields.ts';
import type { Conditions, DemandInput, Model } from './model.ts';

export interface TestNetwork {
  /** The distributions in force, with their defaults. */
  readonly model: Model;
  /** Finds a stand-in by its id in the graph's file, its id in the mesh, or its alias. */
  node(ref: string): StandIn;
  /** Lists the stand-ins that have an enabled channel, from the largest capacity down. */
  nodes(): StandIn[];
  channel(shortChannelId: string | bigint): GraphChannel;
  /** Lists the HTLCs that stand-ins hold now. */
  held(): HeldHtlc[];
  /** Lets the held HTLCs go on, and resolves with their number. */
  release(): Promise<number>;
  /** Lets stand-ins pay each other. Your nodes forward what their channels and fees attract. */
  traffic(demand: DemandInput): Promise<TrafficReport>;
}

/** The numbers of payments. One is still in flight only if one of your nodes holds it. */
export type TrafficReport = Readonly<Record<'succeeded' | 'failed' | 'inFlight', number>>;

export interface StandIn {
  /** The id in this mesh, which your nodes see. It follows from the seed. */
  readonly nodeId: string;
  /** The id in the graph's file. */
  readonly originalId: string;
  readonly alias: string | undefined;
  readonly offline: boolean;
  /** The capacity of its enabled channels in the graph. */
  readonly capacitySat: bigint;
  channels(): GraphChannel[];
  invoice(terms?: InvoiceInput): Promise<Readonly<Record<'invoice' | 'paymentHash', string>>>;
  /** Returns what this stand-in has received for a payment hash, or undefined if it has received nothing. */
  receivedMsat(paymentHash: string): bigint | undefined;
  /** Resolves when the payment has succeeded or failed. */
  pay(terms: {
    invoice: string | undefined;
    amountMsat?: AmountInput;
    maxFeeMsat?: AmountInput;
  }): Promise<StandInPayment>;
  /** Replaces what the seed has drawn for this node. A field that is `undefined` goes back to the seed's value. */
  set(conditions: Conditions): void;
}

type InvoiceInput = Readonly<{ amountMsat?: AmountInput; description?: string; expirySeconds?: number }>;

export interface StandInPayment {
  readonly status: 'succeeded' | 'failed';
  readonly paymentHash: string;
  readonly amountMsat: bigint;
  readonly feeMsat: bigint;
  readonly preimage?: string;
  readonly failure?: { readonly code: string; readonly message: string };
  /** The number of HTLCs that the payer has sent. */
  readonly numAttempts: number;
}

export interface GraphChannel {
  readonly shortChannelId: string;
  readonly nodes: readonly [StandIn, StandIn];
  readonly capacitySat: bigint;
  /** Returns the hidden balance of one of its two nodes, without the HTLCs in flight. */
  balanceMsat(node: string | StandIn): bigint;
  /** Gives one node this balance, and the other node the rest. */
  setBalance(node: string | StandIn, amountMsat: AmountInput): void;
  /** Sets the conditions for HTLCs that cross this channel, in either direction. */
  set(conditions: Conditions): void;
}

export interface HeldHtlc {
  readonly paymentHash: string;
  readonly node: StandIn;
  readonly amountMsat: bigint;
  /** The seconds until the stand-in lets it go on. */
  readonly secondsLeft: number;
}
