/** The decisions about money that the core delegates to features. Exactly one feature implements each slot. */
import type { Purchase } from '../../machines/liquidity/purchase.ts';
import type { Msat, NodeId, Sat } from '../../protocols/units.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { ChainEvent } from '../bitcoin/chain/chain.ts';
import type { LiveChannel } from './channels/live-channel.ts';
import type { ForwardHolder } from './payments/forwarding/held-forwards.ts';
import type { InvoiceRequest } from './payments/receiving/invoice-maker.ts';
import type { JitGate } from './payments/receiving/jit-gate.ts';
import type { InvoiceRecord } from './payments/records.ts';
import type { Stake } from './risk/stakes.ts';

export interface Slots {
  /** Creates all invoices, since receiving may require buying a channel, and explains why an invoice is unpayable. */
  readonly inbound: InboundSlot;
  /** Decides which just-in-time channels the node accepts, and what it receives over them. */
  readonly jit: JitGate & {
    expects(nodeId: NodeId, message: MessageOf<'open_channel'>): boolean;
    /** Returns whether the owner has configured this LSP, or the node is buying a channel from it. */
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
    /** Returns why automatic rules must not move funds out of a channel: it is leased, or its fee is still unpaid. */
    reasonToKeep(channel: LiveChannel): string | undefined;
    /**
     * Returns whether our LSP budget allows the additional dust exposure `changeMsat` in a channel. `changed` has the
     * indexes of any other channels for which `changeMsat` is not zero.
     */
    mayCarryDust(channel: LiveChannel, changeMsat: (channel: LiveChannel) => Msat, changed?: Iterable<number>): boolean;
  };
  /** Tracks the inputs of externally funded channels. It runs within each block's database transaction. */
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

/** Values from feature settings that the core needs at construction. Exactly one feature provides each value. */
export interface FeatureTerms {
  /** Per-peer overrides of `to_self_delay` for new channels. */
  readonly toSelfDelays?: ReadonlyMap<NodeId, number>;
  /** A purchase of liquidity may put this much at risk with one peer. The default limits leave room for it. */
  readonly maxPurchaseRiskSat?: Sat;
  /** Whether the node acts as an LSP, which it advertises in its feature bits. */
  readonly isProvider?: boolean;
  /** Whether the owner lets the node exchange `channel_attestation` with its peers. */
  readonly attestsChannels?: boolean;
}

export interface Range {
  readonly minMsat: Msat;
  readonly maxMsat: Msat;
}

/** The ranges of amounts that the node can currently receive. */
export interface Receivable {
  readonly channels: Range | undefined;
  /** The amounts that can be received by buying a channel, or the reason why no channel can be bought. */
  readonly purchase: Range | string;
}

export interface Obstacle {
  /**
   * `possible`: the payment may still succeed. `passing`: it fails now, but the cause is temporary. `lasting`: it fails
   * until somebody intervenes.
   */
  readonly kind: 'possible' | 'passing' | 'lasting';
  /** Printed after "cannot be paid" or "may fail". It reveals channel balances, so not every token may see it. */
  readonly reason: string;
  /** The advice for the alarm, if more inbound liquidity would not solve the problem. */
  readonly advice?: string;
}

export interface InboundSlot {
  receivable(): Promise<Receivable>;
  /** `onMade` runs in the turn that creates the invoice. */
  createInvoice(
    request: InvoiceRequest & { readonly label?: string },
    onMade?: (made: InvoiceRecord) => void,
  ): Promise<InvoiceRecord>;
  /** Encodes an open invoice again if different route hints would make it payable. */
  renew(invoice: InvoiceRecord): Promise<InvoiceRecord>;
  /** Called for a new invoice that goes directly to a payer, so that the owner would not see its warning. */
  handedOut(invoice: InvoiceRecord): void;
  obstacleOf(invoice: InvoiceRecord): Obstacle | undefined;
  obstacleOfNew(paymentHash: Uint8Array, askedMsat: Msat | undefined): Obstacle | undefined;
  obstacleTo(amountMsat: Msat | undefined): Obstacle | undefined;
}
