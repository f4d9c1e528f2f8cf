/** Declares the moves of whole nodes: the commands of their owners, and the tricks of the dishonest ones. */
import type { SpliceWay } from '../../simulated/splices.ts';
import type { NeighbourName } from '../layouts.ts';
import type { Answer } from '../moves.ts';
import type { OwnerName } from './members.ts';

export type Party = OwnerName | NeighbourName;

/** A shop asks for so many payments, and a payer makes them. With `again`, each order is asked for and paid twice. */
export type TradeDeed = { readonly owner: OwnerName } & (
  | {
      readonly kind: 'order' | 'invoice' | 'holdInvoice' | 'probe';
      readonly payer: Party;
      readonly sat: number;
      readonly count: number;
      readonly again?: boolean | undefined;
    }
  /** An honest payer tries one request at once. The least and the most are those that the node states. */
  | {
      readonly kind: 'saleByInvoice' | 'saleByOrder' | 'saleByApp';
      readonly payer: Party;
      readonly sat: number | 'least' | 'most';
    }
  /** A buyer orders without paying. Later it asks for the same order again, and pays. */
  | { readonly kind: 'cart'; readonly cart: number; readonly sat: number }
  | { readonly kind: 'saleByCart'; readonly cart: number; readonly sat: number; readonly payer: Party }
  | { readonly kind: 'decide'; readonly settle: boolean }
  /** The payer pays the order if the owner's channels cannot. */
  | { readonly kind: 'buy'; readonly provider: OwnerName; readonly sat: number; readonly payer: Party }
);

/** `percent` is the feerate as a share of what the last block asked. Without it the node chooses. */
export type CommandDeed = { readonly owner: OwnerName; readonly percent?: number | undefined } & (
  | { readonly kind: 'open' | 'openZeroConf'; readonly peer: OwnerName; readonly sat: number; readonly pushSat: number }
  | {
      readonly kind: 'openByPsbt';
      readonly peer: OwnerName;
      readonly sat: number;
      /** The owner gives the signed PSBT to the node, lets its wallet broadcast it, cancels, or does both of the last. */
      readonly ending: 'send' | 'broadcast' | 'cancel' | 'cancelAndBroadcast';
    }
  | { readonly kind: 'close'; readonly peer: OwnerName; readonly force: boolean }
  | { readonly kind: 'spliceWith'; readonly peer: OwnerName; readonly way: SpliceWay; readonly sat: number | 'all' }
  | { readonly kind: 'bumpfee' | 'consolidate' | 'closeStream' }
  | { readonly kind: 'openStream'; readonly peer: OwnerName; readonly sat: number }
  | { readonly kind: 'payStream'; readonly sat: number; readonly count: number }
);

export type AppDeed =
  | ({ readonly kind: 'appPay'; readonly to: NeighbourName; readonly sat: number; readonly count: number } & Answer)
  /** The relay delivers all requests of the wallet app again. */
  | { readonly kind: 'replay' };

export type TrickDeed = { readonly owner: OwnerName } &
  /** The node's machine fails in place of sending its n-th next message of a channel, and is back after some minutes. */
  (
    | { readonly kind: 'outage'; readonly message: number; readonly minutes: number }
    /** The node sends nothing more from its next message of this type on. It still acts on chain. */
    | { readonly kind: 'fallSilent'; readonly at: string }
    /** The node aborts its next dual funding in place of sending this message, when it has seen the peer's coins. */
    | { readonly kind: 'abortFunding'; readonly at: 'tx_complete' | 'commitment_signed' }
    /** A miner takes the earliest funding of the node that can still confirm. */
    | { readonly kind: 'releaseFunding' }
    | { readonly kind: 'skim'; readonly sat: number }
    | { readonly kind: 'resume' | 'bribe' | 'hideFunding' | 'spendFunding' | 'publishRevoked' }
  );

/** With `garble`, the stranger's tower that has the victim as its guest begins to lie. */
export type OwnerDeed = TradeDeed | CommandDeed | AppDeed | TrickDeed | { readonly kind: 'garble' };
