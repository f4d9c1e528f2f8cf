/** Lists the decisions about money that the core leaves to a feature. Each has exactly one owner. */
import type { Purchase } from '../../machines/liquidity/purchase.ts';
import type { Msat, NodeId, Sat } from '../../protocols/units.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { ChainEvent } from '../bitcoin/chain/chain.ts';
import type { LiveChannel } from './channels/live-channel.ts';
import type { ForwardHolder } from './payments/held-forwards.ts';
import type { InvoiceRequest } from './payments/invoice-maker.ts';
import type { JitGate } from './payments/jit-gate.ts';
import type { InvoiceRecord } from './payments/records.ts';
import type { Stake } from './risk/stakes.ts';

export interface Slots {
  /** Makes every invoice, since its payment may have to buy a channel, and says why one cannot be paid. */
  readonly inbound: InboundSlot;
  /** Decides which just-in-time channels the node takes, and what it receives over them. */
  readonly jit: JitGate & {
    expects(nodeId: NodeId, message: MessageOf<'open_channel'>): boolean;
    /** Tells whether the owner has named this LSP, or the node is buying a channel from it. */
    isOwnLsp(nodeId: NodeId): boolean;
  };
  readonly purchases: {
    get(paymentHash: string): Purchase | undefined;
    /** Lists the prices that are paid, or being paid, for channels that have not confirmed. */
    stakes(): Stake[];
  };
  /** Holds the forwards for which a channel is yet to be opened. */
  readonly forwardHolder: ForwardHolder;
  readonly soldChannels: {
    /** Returns why the owner should not close an open channel yet, if it is leased. */
    leaseWarning(channel: LiveChannel): string | undefined;
    /** Returns why no rule of the node may take money out of a channel: it is leased, or is yet to be paid for. */
    reasonToKeep(channel: LiveChannel): string | undefined;
    /** Tells whether the seller's budget has room for the dust that a change adds to a channel. */
    mayCarryDust(channel: LiveChannel, changeMsat: (channel: LiveChannel) => Msat): boolean;
  };
  /** Follows the coins of the fundings that an outside wallet pays for, within the transaction of each block. */
  readonly outsideCoins: { handleChainEvent(event: ChainEvent): void; watchedScripts(): Uint8Array[] };
}

export const slotNames = Object.keys({
  inbound: 0,
  jit: 0,
  purchases: 0,
  forwardHolder: 0,
  soldChannels: 0,
  outsideCoins: 0,
} satisfies Record<keyof Slots, 0>);

/** The core must know these consequences of the features' settings before it is made. Each has one owner too. */
export interface FeatureTerms {
  /** New channels with these peers have this `to_self_delay`, in place of the one for all other peers. */
  readonly toSelfDelays?: ReadonlyMap<NodeId, number>;
  /** A purchase of liquidity may put this much at risk with one peer. The default limits leave room for it. */
  readonly maxPurchaseRiskSat?: Sat;
  /** The node sells channels, and says so in its feature bits. */
  readonly isProvider?: boolean;
}

export interface Range {
  readonly minMsat: Msat;
  readonly maxMsat: Msat;
}

/** A payment arrives now if its amount lies in one of these ranges. */
export interface Receivable {
  readonly channels: Range | undefined;
  /** A payment of such an amount buys a channel. Text says why none does. */
  readonly purchase: Range | string;
}

export interface Obstacle {
  /**
   * With `possible` the payment may arrive all the same. With `passing` it fails now, but the cause should end by itself.
   * With `lasting` it fails until somebody acts.
   */
  readonly kind: 'possible' | 'passing' | 'lasting';
  /** This follows "cannot be paid" or "may fail". It tells what the channels hold, so it is not for every token. */
  readonly reason: string;
  /** The alarm has this advice, where more inbound liquidity is not the cure. */
  readonly advice?: string;
}

export interface InboundSlot {
  receivable(): Promise<Receivable>;
  createInvoice(request: InvoiceRequest & { readonly label?: string }): Promise<InvoiceRecord>;
  /** Writes an open invoice anew if other route hints would make it payable. */
  renew(invoice: InvoiceRecord): Promise<InvoiceRecord>;
  /** Hears of a new invoice whose warning the owner does not see. */
  handedOut(invoice: InvoiceRecord): void;
  obstacleOf(invoice: InvoiceRecord): Obstacle | undefined;
  obstacleOfNew(paymentHash: Uint8Array, askedMsat: Msat | undefined): Obstacle | undefined;
  obstacleTo(amountMsat: Msat | undefined): Obstacle | undefined;
}
