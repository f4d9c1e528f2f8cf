/**
 * A gateway is a whole node that has the key of a stand-in, and with it the real channels to the user's nodes. It
 * exchanges these messages with the network of stand-ins, in one process or between two.
 *
 * An incoming HTLC is named by its channel and its id, and an outgoing one by the hash of its onion. So a gateway stores
 * nothing of its own: after a restart, its channels repeat their notices, and `ready` says which HTLCs are left.
 */
import type { HtlcTerms } from '../../../machines/forwarding/rules.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import type { InboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { FailureMessage } from '../../../protocols/onion/failures.ts';
import { digestOf } from '../../../protocols/onion/placeholder.ts';
import type { NextHop } from '../../lightning/payments/switch/onion-reader.ts';
import type { EdgePolicy, GraphChannel } from '../../lightning/routing/graph/channel.ts';
import type { LocalChannel } from '../../lightning/routing/route-request.ts';

export type Add = Pick<HtlcDetails, 'amountMsat' | 'paymentHash' | 'cltvExpiry' | 'onionRoutingPacket' | 'pathKey'>;

export const onionKey = (onion: Uint8Array): string => hexOf(digestOf(onion));

/** The HTLC that is to be forwarded, with the inbound fee of the channel over which it came. */
export interface Incoming extends HtlcTerms {
  readonly inboundFee?: InboundFee | undefined;
}

/** The real channels, for stand-ins that pay: the gateway's own, and those that it knows from gossip. */
export interface GatewayView {
  readonly own: readonly LocalChannel[];
  readonly announced: readonly { readonly channel: GraphChannel; readonly policies: (EdgePolicy | undefined)[] }[];
}

export type ToGateway =
  /** Without `incoming`, the stand-in is the payer. */
  | { readonly type: 'offer'; readonly paymentHash: Uint8Array; readonly next: NextHop; readonly incoming?: Incoming }
  | { readonly type: 'remove'; readonly key: string; readonly removal: HtlcRemoval }
  /** Asks for a `view`. */
  | { readonly type: 'look' };

export type FromGateway =
  | { readonly type: 'ready'; readonly received: readonly string[]; readonly offered: readonly string[] }
  | { readonly type: 'height'; readonly height: number }
  | { readonly type: 'received'; readonly key: string; readonly add: Add }
  | { readonly type: 'ended'; readonly key: string; readonly isPaid: boolean }
  /** The peer has removed an outgoing HTLC. */
  | { readonly type: 'removed'; readonly key: string; readonly removal: HtlcRemoval }
  /** The gateway could not offer an HTLC, or has taken it back. */
  | { readonly type: 'refused'; readonly key: string; readonly failure: FailureMessage }
  | ({ readonly type: 'view' } & GatewayView);

/** One end of the link between a gateway and the network. */
export interface Link<Sent, Received> {
  send(message: Sent): void;
  listen(listener: (message: Received) => void): void;
}
