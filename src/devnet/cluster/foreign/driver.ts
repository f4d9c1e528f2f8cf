/** Describes what the cluster asks of a node of another implementation, whichever it is. */
import { z } from 'zod';
import type { Msat, Sat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Output } from '../../../features/all/contract.ts';

export type Invoice = Output<'invoices'>['invoices'][number];
export type Graph = Output<'graph'>;
export type Policy = Omit<NonNullable<Graph['channels'][number]['policy1']>, `updatedAt${string}`>;
export type Route = Output<'payment'>['attempts'][number]['route'];

export interface Info {
  readonly nodeId: string;
  readonly color: string;
  readonly version: string;
  readonly blockHeight: number;
  readonly isSynced: boolean;
}

export interface Peer {
  readonly nodeId: string;
  readonly address?: string | undefined;
}

export interface Channel {
  readonly channelId: string;
  readonly fundingOutpoint: string;
  readonly shortChannelId?: string | undefined;
  readonly nodeId: string;
  readonly state: 'confirming' | 'normal' | 'shuttingDown' | 'closing';
  /** The implementation's own word for the state. */
  readonly ownState: string;
  readonly isOnline: boolean;
  readonly isOpener: boolean;
  readonly isAnnounced: boolean;
  readonly capacitySat: Sat;
  /** The balances leave out HTLCs, and still hold what the opener pays for the commitment, as Runnel's do. */
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly spendableMsat: Msat;
  readonly receivableMsat: Msat;
  readonly htlcs: readonly { readonly isOffered: boolean; readonly amountMsat: Msat }[];
}

export interface Opening {
  readonly nodeId: string;
  readonly fundingSat: Sat;
  readonly pushMsat: Msat;
  readonly isPrivate?: boolean;
}

export interface InvoiceTerms {
  readonly amountMsat?: Msat | undefined;
  readonly description: string;
  readonly expirySeconds: number;
}

export interface PaymentLimits {
  readonly maxFeeMsat: Msat;
  readonly timeoutSeconds: number;
}

export interface Payment {
  readonly paymentHash: string;
  readonly status: Output<'payment'>['status'];
  readonly destination: string;
  readonly amountMsat: Msat;
  readonly feeMsat: Msat;
  /** A keysend has no invoice. */
  readonly invoice?: string | undefined;
  readonly createdAt: number;
  readonly preimage?: string | undefined;
  readonly failure?: string | undefined;
  /** The routes of the parts that arrived. Only lnd tells what each hop took, so the others have none. */
  readonly routes: readonly Route[];
}

export interface Forward {
  readonly feeMsat: Msat;
  readonly timeMs: number;
}

/** Each function rejects with `ForeignRefusal` if the node refuses. Lists have the oldest entry first. */
export interface Driver {
  /** False if all channels have one CLTV delta, which `setPolicy` cannot change. */
  readonly setsCltvDelta: boolean;
  /** Rejects while the node is starting. */
  info(): Promise<Info>;
  newAddress(): Promise<string>;
  onchain(): Promise<{ readonly confirmedSat: Sat; readonly unconfirmedSat: Sat }>;
  /** Returns the peers that are connected. */
  peers(): Promise<readonly Peer[]>;
  /** May resolve before both sides have said `init`. */
  connect(nodeId: string, address: string): Promise<void>;
  disconnect(nodeId: string): Promise<void>;
  /** Resolves with the funding's txid. */
  open(opening: Opening): Promise<string>;
  /** Returns the channels that have a funding transaction and are not over. */
  channels(): Promise<readonly Channel[]>;
  /** Resolves once the close has begun. */
  close(channel: Pick<Channel, 'channelId' | 'fundingOutpoint'>, how: { readonly force: boolean }): Promise<void>;
  policy(channel: Channel): Promise<Policy>;
  setPolicy(channel: Channel, policy: Policy): Promise<void>;
  graph(): Promise<Graph>;
  /** Resolves with the text of the invoice. */
  createInvoice(terms: InvoiceTerms): Promise<string>;
  /** Returns all invoices, or the one with this hash. Keysends that arrived are among them. */
  invoices(paymentHash?: string): Promise<readonly Invoice[]>;
  /** Resolves once the payment has ended. The amount is for an invoice that names none. */
  pay(invoice: string, amountMsat: Msat | undefined, limits: PaymentLimits): Promise<Payment>;
  keysend(nodeId: string, amountMsat: Msat, limits: PaymentLimits): Promise<Payment>;
  payments(): Promise<readonly Payment[]>;
  /** Returns the forwards that were settled. */
  forwards(): Promise<readonly Forward[]>;
  /** Called when the node has got its first channel with a peer. */
  onFirstChannel?(nodeId: string): Promise<void>;
}

/** The bitcoind that all share, as another implementation wants to be told of it. */
export interface ForeignChain {
  readonly rpcPort: number;
  readonly cookieFile: string;
  readonly dataDir: string;
  /** The program that Core Lightning asks it through. */
  readonly bitcoinCli: string;
  /** Blocks and transactions are published at an address each. */
  readonly zmqBlock: string;
  readonly zmqTransaction: string;
}

/** Says where a node lives. */
export interface Place {
  readonly alias: string;
  readonly dataDir: string;
  /** The port of 127.0.0.1 for its peers. */
  readonly port: number;
  readonly chain: ForeignChain;
}

/** Says how to start a node of a cluster, and how to speak to it then. */
export interface Launch {
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly driver: Driver;
  /** The name of the implementation's own command line, and the arguments with which it reaches this node. */
  readonly commandLine: readonly [string, ...string[]];
}

/** Thrown when a node refuses a call. The message has the node's own words. */
export class ForeignRefusal extends ApiError {
  constructor(title: string, words: string) {
    super('refused', 'foreign_refused', `${title} refused: ${words}`);
  }
}

export const unreachable = (title: string, cause: unknown): ApiError =>
  new ApiError('unavailable', 'foreign_unreachable', `${title} does not answer: ${(cause as Error).message}`, {
    hint: "see the node's log",
    cause,
  });

/** Reads an answer of a node. Throws `ApiError` if it has another form, as it may in another version. */
export function readAnswer<T>(title: string, call: string, schema: z.core.$ZodType<T>, answer: unknown): T {
  const { data, error } = z.safeParse(schema, answer);
  if (error === undefined) return data;
  const message = `${title} answered ${call} in a form that Runnel does not know: ${z.prettifyError(error)}`;
  throw new ApiError('unavailable', 'foreign_answer', message, {
    hint: 'use a version that docs/devnet/mixed-clusters.md names',
  });
}
