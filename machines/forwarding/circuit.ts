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
  /**
   * The short channel id from the onion. It is 0 if a blinded path specifies a next node with which we have no channel.
   */
  readonly shortChannelId: bigint;
  /**
   * The outgoing channel: the one in the onion, or another to the same peer. Undefined if the onion's channel is
   * unknown.
   */
  readonly channelIndex: number | undefined;
  /**
   * Undefined until the channel has offered the HTLC. Cleared if the HTLC is withdrawn unsigned, since its id is then
   * reused.
   */
  readonly id: bigint | undefined;
}

/**
 * Why the incoming HTLC fails: either our own failure, or an error packet from downstream that we relay
 * (BOLT 4, "Returning Errors"). `limit` is set if the incoming peer exceeded its share of the outgoing channel.
 */
export type CircuitFailure =
  | { readonly by: 'us'; readonly failure: FailureMessage; readonly limit?: ShareLimit }
  | { readonly by: 'downstream'; readonly reason: Uint8Array };

/**
 * A circuit pairs the incoming and the outgoing HTLC of a forward. This is its plain data, stored with its chart's
 * state in one database row.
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
   * The incoming HTLC is irrevocably committed, and its onion names the next channel. The event is repeated to retry a
   * waiting forward, and right after `channelRefused`.
   */
  | {
      readonly type: 'forward';
      /** The onion is already peeled: this is the packet for the next node. */
      readonly onionRoutingPacket: Uint8Array;
      /** The next node needs this key if it is inside a blinded path. */
      readonly pathKey?: Uint8Array | undefined;
      readonly channel: OutgoingChannel | undefined;
      readonly blockHeight: number;
      /** Whether the incoming peer's jamming limits let the forward pass, make it wait, or reject it. */
      readonly admission: Admission;
      /**
       * This HTLC's share of the fee for a just-in-time channel, which is deducted from the forwarded amount (bLIP 25).
       */
      readonly extraFeeMsat?: Msat;
    }
  /** The onion names a just-in-time channel that we have promised to open for this payment (bLIP 52). */
  | { readonly type: 'hold' }
  /** The just-in-time channel for a held forward is not available. */
  | { readonly type: 'noChannel'; readonly failure: FailureMessage }
  /** After a restart, the incoming channel reports again that the HTLC is neither fulfilled nor failed. */
  | { readonly type: 'htlcReceived' }
  | { readonly type: 'htlcOffered'; readonly id: bigint }
  /** The outgoing channel refused the HTLC, but another one to the same peer may accept it. */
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
   * The outgoing HTLC was withdrawn unsigned or timed out on chain, so there is no failure from the peer. `mayWait` is
   * true if our restart caused the withdrawal and the peer is expected to reconnect.
   */
  | {
      readonly type: 'htlcReturned';
      readonly code: ReturnCode;
      readonly channelUpdate: Uint8Array;
      readonly mayWait?: boolean;
    }
  /**
   * The incoming HTLC is about to expire while the outgoing HTLC is still unresolved on chain. Unless we fail it, the
   * healthy incoming channel will be force closed too.
   */
  | { readonly type: 'incomingExpires' }
  /** The incoming HTLC is irrevocably resolved. `isPaid` is true if we received its amount. */
  | { readonly type: 'htlcEnded'; readonly isPaid: boolean };

/**
 * The effects of a circuit. The code that performs them supplies request references, and the shared secrets for error
 * packets. `attribution` comes from the next node. The circuit does not store it, since the incoming channel does.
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

/** Restores a circuit from its stored state. */
export function restoreCircuit(
  state: CircuitState,
  data: CircuitData,
  emit: (effect: CircuitEffect) => void,
): CircuitActor {
  const snapshot = forwardingMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(forwardingMachine), { snapshot, input: { data, emit } }).start();
}
