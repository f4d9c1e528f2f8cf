/**
 * The in-memory form of a circuit, which pairs the incoming and outgoing HTLCs of a forward. Includes the circuit's
 * actor, and the data needed to store and queue the circuit.
 */
import {
  createCircuit,
  restoreCircuit,
  type CircuitData,
  type CircuitEffect,
  type CircuitEvent,
} from '../../../../machines/forwarding/circuit.ts';
import type { CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { LiveActor } from '../../../common/runtime/live-actor.ts';
import { type StoredCircuit } from '../storage/circuit-store.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import type { NextHop, ReadOnion } from '../switch/onion-reader.ts';
import { type Lane, type LaneForward } from './lanes.ts';
import type { outgoingChannel } from './outgoing-channel.ts';

export interface LiveCircuit extends Omit<StoredCircuit, 'state' | 'data'>, LaneForward {
  readonly key: string;
  readonly actor: LiveActor<CircuitEvent, CircuitEffect, CircuitState, CircuitData>;
  /**
   * The lane (incoming peer and outgoing channel) whose jamming limits apply to this forward. The lane changes if we
   * choose another outgoing channel. Undefined if the incoming or outgoing channel is unknown.
   */
  lane: Lane<LiveCircuit> | undefined;
  /**
   * The incoming HTLC and its decoded onion, kept so that a delayed forward can proceed later. This field is not
   * persisted, which has two consequences after a restart:
   * - We fail any forward that was queued.
   * - If a forward is waiting for a hook or a just-in-time channel, we decode its onion again.
   */
  request: ForwardRequest | undefined;
  /**
   * Decodes the incoming onion again, for a circuit that was restored from disk. This function is set when the incoming
   * channel repeats its `htlcReceived` notice after the restart.
   */
  readAgain?: () => ForwardRequest | undefined;
  /** True if the outgoing HTLC was dropped because the node restarted before signing it into a commitment. */
  isWithdrawn?: boolean;
  /** The indexes of the channels that have refused the HTLC. Like `request`, this list is not persisted. */
  readonly refusedBy: number[];
  /** How often another HTLC took the slot that this forward had asked for. It is not persisted either. */
  numOvertaken: number;
  resumedAtMs?: number;
  finishedAtMs: number | undefined;
}

/** An HTLC to be forwarded: the received HTLC, and what its onion asks for. */
export interface ForwardRequest extends Pick<ReadOnion, 'sharedSecret' | 'introducedOnionHash'> {
  readonly channelIndex: number;
  readonly htlc: HtlcDetails;
  readonly next: NextHop;
  /** True if the HTLC was read from the database after a restart, rather than received from the peer. */
  readonly isRestored?: boolean;
}

/** Creates the circuit for a new incoming HTLC. */
export function newCircuit(
  request: ForwardRequest,
  { shortChannelId, channel }: ReturnType<typeof outgoingChannel>,
  lane: LiveCircuit['lane'],
  createdAtMs: number,
): LiveCircuit {
  const { channelIndex, htlc, next, sharedSecret, introducedOnionHash } = request;
  const data: CircuitData = {
    incoming: { channelIndex, id: htlc.id, amountMsat: htlc.amountMsat, cltvExpiry: htlc.cltvExpiry },
    outgoing: {
      shortChannelId,
      channelIndex: channel?.channelIndex,
      id: undefined,
      amountMsat: next.amountMsat,
      cltvExpiry: next.cltvExpiry,
    },
    paymentHash: htlc.paymentHash,
    paymentPreimage: undefined,
    failure: undefined,
  };
  return {
    key: htlcKey(data.incoming),
    actor: new LiveActor((emit) => createCircuit(data, emit)),
    lane,
    request,
    refusedBy: [],
    numOvertaken: 0,
    amountMsat: next.amountMsat,
    sharedSecret,
    onionHash: sha256(next.onion),
    introducedOnionHash,
    createdAtMs,
    finishedAtMs: undefined,
  };
}

/** Restores a circuit from its row. */
export function restoredCircuit({ state, data, ...rest }: StoredCircuit, lane: LiveCircuit['lane']): LiveCircuit {
  const actor = new LiveActor((emit: (effect: CircuitEffect) => void) => restoreCircuit(state, data, emit));
  const { amountMsat } = data.outgoing;
  const key = htlcKey(data.incoming);
  return {
    ...rest,
    lane,
    amountMsat,
    request: undefined,
    refusedBy: [],
    numOvertaken: 0,
    key,
    actor: actor.markSaved(),
  };
}

export function storedCircuit(circuit: LiveCircuit): StoredCircuit {
  const { actor, sharedSecret, onionHash, introducedOnionHash, createdAtMs, finishedAtMs } = circuit;
  return {
    state: actor.state,
    data: actor.data,
    sharedSecret,
    onionHash,
    introducedOnionHash,
    createdAtMs,
    finishedAtMs,
  };
}
