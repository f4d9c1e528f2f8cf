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

/** Identifies an HTLC within this node, by the index of its channel and its id in that channel. */
export interface HtlcLocation {
  readonly channelIndex: number;
  readonly id: bigint;
}

export interface OutgoingHtlc extends HtlcTerms {
  /**
   * The short channel id from the onion. It is 0 if a blinded path names only the next node, and we have no channel
   * with that node.
   */
  readonly shortChannelId: bigint;
  /**
   * The index of the outgoing channel. This is either the channel named in the onion or another channel to the same
   * peer. Undefined if the onion names an unknown channel.
   */
  readonly channelIndex: number | undefined;
  /**
   * The id of the outgoing HTLC, or undefined until the channel has offered the HTLC. If we withdraw the HTLC before
   * signing it into a commitment, this field is reset to undefined, because the channel will reuse the id.
   */
  readonly id: bigint | undefined;
}

/**
 * Why the incoming HTLC fails. Either we create the failure ourselves, or we relay an error packet from downstream
 * (BOLT 4, "Returning Errors"). `limit` is set if the incoming peer exceeded one of its jamming limits on the outgoing
 * channel.
 */
export type CircuitFailure =
  | { readonly by: 'us'; readonly failure: FailureMessage; readonly limit?: ShareLimit }
  | { readonly by: 'downstream'; readonly reason: Uint8Array };

/**
 * The data of a circuit, which pairs the incoming and outgoing HTLCs of a forward. This data and the statechart's
 * current state are stored in one database row.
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
   * The incoming HTLC is irrevocably committed, and its onion names the next channel. The event is sent again to retry
   * a waiting forward, or to try another channel right after `channelRefused`.
   */
  | {
      readonly type: 'forward';
      /** The onion is already peeled: this is the packet for the next node. */
      readonly onionRoutingPacket: Uint8Array;
      /** The path key for the next node. Set if that node is inside a blinded path. */
      readonly pathKey?: Uint8Array | undefined;
      readonly channel: OutgoingChannel | undefined;
      readonly blockHeight: number;
      /**
       * The result of checking the incoming peer's jamming limits: the forward may proceed, must wait, or is rejected.
       */
      readonly admission: Admission;
      /** This HTLC's share of the fee for a just-in-time channel. We deduct it from the forwarded amount (bLIP 25). */
      readonly extraFeeMsat?: Msat;
    }
  /** A hook is to decide about the forward. */
  | { readonly type: 'intercept' }
  /** The hook lets the forward go on. It is then checked like a new one. */
  | { readonly type: 'resume' }
  /** The hook fails the forward, or has not answered in time. */
  | { readonly type: 'hookFailed'; readonly failure: CircuitFailure }
  /** The hook takes the place of the next node, and knows the preimage. */
  | { readonly type: 'hookSettled'; readonly paymentPreimage: Uint8Array }
  /** The onion names a just-in-time channel that we have promised to open for this payment (bLIP 52). */
  | { readonly type: 'hold' }
  /** The forward was waiting for a just-in-time channel, but that channel is not available. */
  | { readonly type: 'noChannel'; readonly failure: FailureMessage }
  /** After a restart, the incoming channel repeats this event if the HTLC is not yet fulfilled or failed. */
  | { readonly type: 'htlcReceived' }
  | { readonly type: 'htlcOffered'; readonly id: bigint }
  /** The outgoing channel refused the HTLC, but another channel to the same peer may accept the HTLC. */
  | { readonly type: 'channelRefused' }
  /** No HTLC was sent: the outgoing channel either refused the HTLC, or never answered our request to offer it. */
  | { readonly type: 'htlcRefused'; readonly channelUpdate: Uint8Array }
  | {
      readonly type: 'htlcFulfilled';
      readonly paymentPreimage: Uint8Array;
      readonly attribution?: Uint8Array | undefined;
      readonly fulfillmentPayload?: Uint8Array | undefined;
    }
  | { readonly type: 'htlcFailed'; readonly removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }> }
  /**
   * The outgoing HTLC ended without a failure message from the peer. Either the HTLC timed out on chain, or we withdrew
   * it before signing it into a commitment. `mayWait` is true if our own restart caused the withdrawal and we expect
   * the peer to reconnect.
   */
  | {
      readonly type: 'htlcReturned';
      readonly code: ReturnCode;
      readonly channelUpdate: Uint8Array;
      readonly mayWait?: boolean;
    }
  /**
   * The incoming HTLC is about to expire while the outgoing HTLC is still unresolved on chain. We must fail the
   * incoming HTLC now. Otherwise the healthy incoming channel will be force closed too.
   */
  | { readonly type: 'incomingExpires' }
  /** The incoming HTLC is irrevocably resolved. `isPaid` is true if we received its amount. */
  | { readonly type: 'htlcEnded'; readonly isPaid: boolean };

/**
 * The effects of a circuit. The effect handler fills in two values:
 * - for `offerHtlc`, a reference that links the channel's response to this circuit
 * - for `failIncoming`, the shared secret that encrypts the error packet
 *
 * `attribution` and `fulfillmentPayload` come from the next node. The circuit passes them on without storing them,
 * because the incoming channel stores them.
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
      readonly fulfillmentPayload?: Uint8Array | undefined;
    }
  | { readonly type: 'failIncoming'; readonly failure: CircuitFailure; readonly attribution?: Uint8Array | undefined }
  | Unexpected;

export type CircuitActor = ActorRefFrom<typeof forwardingMachine>;

/** Creates a circuit. Its first event must be `forward`, `hold`, `intercept` or `htlcRefused`. */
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
