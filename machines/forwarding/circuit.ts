import { createActor, type ActorRefFrom } from 'xstate';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { Msat } from '../../protocols/units.ts';
import type { ReturnCode } from '../channel/effects.ts';
import type { HtlcRemoval } from '../htlc/htlc.machine.ts';
import type { Unexpected } from '../payment/stepping.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { forwardingMachine, type CircuitState } from './forwarding.machine.ts';
import type { Admission, ShareLimit } from './peer-share.ts';
import type { HtlcTerms, OutgoingChannel } from './rules.ts';

/** A channel's index and the HTLC's id in it identify an HTLC of this node. */
export interface HtlcLocation {
  readonly channelIndex: number;
  readonly id: bigint;
}

export interface OutgoingHtlc extends HtlcTerms {
  /** The onion names the channel by this id. It is 0 where a blinded path names a node to which no channel leads. */
  readonly shortChannelId: bigint;
  /**
   * The HTLC leaves over this channel: the named one, or another one to the same peer. Undefined where the onion names
   * a channel that is not ours.
   */
  readonly channelIndex: number | undefined;
  /**
   * Undefined until the channel has offered the HTLC, and again after it withdrew it, since the next HTLC then gets the
   * id.
   */
  readonly id: bigint | undefined;
}

/**
 * The incoming HTLC fails either because this node says so, or because a later node does: then its error packet is
 * passed back (BOLT 4, "Returning Errors"). `limit` is given if the incoming peer had its share of the channel.
 */
export type CircuitFailure =
  | { readonly by: 'us'; readonly failure: FailureMessage; readonly limit?: ShareLimit }
  | { readonly by: 'downstream'; readonly reason: Uint8Array };

/**
 * A circuit pairs the incoming with the outgoing HTLC of a forward. This is all its data beside its chart's state:
 * plain data, one row on disk.
 */
export interface CircuitData {
  readonly incoming: HtlcLocation & HtlcTerms;
  readonly outgoing: OutgoingHtlc;
  readonly paymentHash: Uint8Array;
  readonly paymentPreimage: Uint8Array | undefined;
  readonly failure: CircuitFailure | undefined;
}

export type CircuitEvent =
  /**
   * The incoming HTLC is irrevocably committed, and its onion names the next channel. The event comes again after a
   * wait, and right after `channelRefused`.
   */
  | {
      readonly type: 'forward';
      /** The onion is already peeled: this is the packet for the next node. */
      readonly onionRoutingPacket: Uint8Array;
      /** The next node needs this key if it is inside a blinded path. */
      readonly pathKey?: Uint8Array | undefined;
      readonly channel: OutgoingChannel | undefined;
      readonly blockHeight: number;
      /** The incoming peer's share of the channel allows this. */
      readonly admission: Admission;
      /** A held forward pays this share of its channel's price, which is deducted from its amount (bLIP 25). */
      readonly extraFeeMsat?: Msat;
    }
  /** The onion names a channel that this node has promised to open for the payment (bLIP 52). */
  | { readonly type: 'hold' }
  /** The held forward gets no channel. */
  | { readonly type: 'noChannel'; readonly failure: FailureMessage }
  /** After a restart the incoming channel repeats that it holds the HTLC and that nothing was decided about it. */
  | { readonly type: 'htlcReceived' }
  | { readonly type: 'htlcOffered'; readonly id: bigint }
  /** The outgoing channel refused the HTLC, but another one to the same peer may take it. */
  | { readonly type: 'channelRefused' }
  /** The outgoing channel refused the HTLC, or lost the request. No HTLC was sent. */
  | { readonly type: 'htlcRefused'; readonly channelUpdate: Uint8Array }
  | {
      readonly type: 'htlcFulfilled';
      readonly paymentPreimage: Uint8Array;
      readonly attribution?: Uint8Array | undefined;
    }
  | { readonly type: 'htlcFailed'; readonly removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }> }
  /**
   * The outgoing HTLC came to nothing without an answer of the peer: it was withdrawn, or the chain gave it back.
   * `mayWait` says that a start has withdrawn it, and that the peer is expected back.
   */
  | {
      readonly type: 'htlcReturned';
      readonly code: ReturnCode;
      readonly channelUpdate: Uint8Array;
      readonly mayWait?: boolean;
    }
  /**
   * The outgoing HTLC waits on chain, and the incoming one is about to expire. Its channel has no other fault and would
   * have to be closed for it.
   */
  | { readonly type: 'incomingExpires' }
  /** The incoming HTLC is gone for good. `isPaid` tells whether this node got its amount. */
  | { readonly type: 'htlcEnded'; readonly isPaid: boolean };

/**
 * A circuit wants these things done. The payment hub adds what only it knows: references, and the secrets that make
 * error packets. `attribution` is the next node's; the incoming channel stores it with the answer, so no circuit does.
 */
export type CircuitEffect =
  | {
      readonly type: 'offerHtlc';
      readonly channelIndex: number;
      readonly amountMsat: Msat;
      readonly cltvExpiry: number;
      readonly onionRoutingPacket: Uint8Array;
      readonly pathKey: Uint8Array | undefined;
      readonly extraFeeMsat?: Msat | undefined;
    }
  | {
      readonly type: 'fulfillIncoming';
      readonly paymentPreimage: Uint8Array;
      readonly attribution?: Uint8Array | undefined;
    }
  | { readonly type: 'failIncoming'; readonly failure: CircuitFailure; readonly attribution?: Uint8Array | undefined }
  | Unexpected;

export type CircuitActor = ActorRefFrom<typeof forwardingMachine>;

/** Creates a circuit. Its first event must be `forward` or `hold`. */
export function createCircuit(data: CircuitData, emit: (effect: CircuitEffect) => void): CircuitActor {
  return createActor(cachedLogic(forwardingMachine), { input: { data, emit } }).start();
}

/** Brings back a circuit from its row on disk. */
export function restoreCircuit(
  state: CircuitState,
  data: CircuitData,
  emit: (effect: CircuitEffect) => void,
): CircuitActor {
  const snapshot = forwardingMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(forwardingMachine), { snapshot, input: { data, emit } }).start();
}
