import type { CircuitData, CircuitEvent } from '../../../../machines/forwarding/circuit.ts';
import type { CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import { channelFailure } from '../../../../machines/forwarding/rules.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import type { NextHop } from '../switch/onion-reader.ts';
import { isPassing, type ForwardQueue, type ForwardQueueOptions } from './forward-queue.ts';
import { beganAtMs } from './lanes.ts';
import type { LiveCircuit } from './live-circuit.ts';

/** The longest time that we hold an HTLC while it waits for a just-in-time channel (bLIP 52, "4. Payment"). */
const HOLD_MS = 90_000;
/**
 * An empty `channel_update`, for the failure messages of forwards to a just-in-time channel. The onion of such a
 * forward names a reserved short channel id, for which no real update exists.
 */
const NO_UPDATE = new Uint8Array();

/**
 * The interface through which our LSP service controls forwards to just-in-time channels. Its methods are always called
 * within a turn.
 */
export interface ForwardHolder {
  /** Returns true if this id is reserved for a just-in-time channel. Forwards to such an id must be held. */
  isReserved(shortChannelId: bigint): boolean;
  /**
   * Returns true if the opening fee of a just-in-time channel is still unpaid. Until the fee is paid, the channel must
   * not carry ordinary forwards.
   */
  isUnpaid(channelIndex: number): boolean;
  partHeld(): void;
  /**
   * Called when a forward's outgoing HTLC on this channel is resolved. Also called if the channel refuses to offer the
   * HTLC.
   */
  partEnded(channelIndex: number, isPaid: boolean): void;
}

export interface HeldPart extends CircuitData {
  readonly key: string;
}

export interface Release {
  readonly channelIndex: number;
  readonly cltvExpiryDelta: number;
  readonly extraFeeMsat: Msat;
}

/** Holds the circuits that wait for a just-in-time channel, until the `ForwardHolder` releases or fails them. */
export class HeldForwards {
  holder: ForwardHolder | undefined;
  readonly #circuits = new Map<string, LiveCircuit>();
  readonly #directory: ChannelDirectory;
  readonly #queue: ForwardQueue;
  readonly #timers: Tasks;
  readonly #send: (circuit: LiveCircuit, event: CircuitEvent) => void;
  readonly #mayForward: (circuit: LiveCircuit, channelIndex: number) => boolean;

  constructor(
    options: ForwardQueueOptions,
    queue: ForwardQueue,
    send: (circuit: LiveCircuit, event: CircuitEvent) => void,
    mayForward: (circuit: LiveCircuit, channelIndex: number) => boolean,
  ) {
    this.#directory = options.directory;
    this.#queue = queue;
    this.#timers = new Tasks(options.clock, options.later);
    this.#send = send;
    this.#mayForward = mayForward;
  }

  get size(): number {
    return this.#circuits.size;
  }

  has(key: string): boolean {
    return this.#circuits.has(key);
  }

  wants({ to, pathKey }: NextHop): boolean {
    return typeof to === 'bigint' && pathKey === undefined && this.holder?.isReserved(to) === true;
  }

  /**
   * Returns the forwards that are waiting for a just-in-time channel, oldest first. After a restart, a forward is
   * omitted until we have decoded its onion again.
   */
  parts(): HeldPart[] {
    return [...this.#circuits.values()].flatMap(({ key, actor, request }) => (request ? [{ key, ...actor.data }] : []));
  }

  /**
   * Forwards an HTLC that was waiting for a just-in-time channel. We charge no routing fee, since the invoice's route
   * hint specifies a fee of zero (bLIP 52, "3. Invoice Generation").
   */
  release(key: string, { channelIndex, cltvExpiryDelta, extraFeeMsat }: Release): void {
    const circuit = this.#circuits.get(key);
    if (circuit?.request === undefined) return;
    const { request } = circuit;
    circuit.lane = this.#queue.laneOf(request.channelIndex, channelIndex, circuit.amountMsat);
    const isUnpaid = this.holder?.isUnpaid(channelIndex) === true;
    const admission = isUnpaid ? 'pass' : this.#queue.admission(circuit, channelIndex);
    // Use placeholder limits that the HTLC always satisfies. The channel checks its real limits when we ask it to offer
    // the HTLC.
    const limits = { htlcMinimumMsat: 0n, htlcMaximumMsat: request.next.amountMsat };
    const policy = { feeBaseMsat: 0, feeProportionalMillionths: 0, cltvExpiryDelta, ...limits };
    const isUsable = this.#mayForward(circuit, channelIndex);
    this.#send(circuit, {
      type: 'forward',
      onionRoutingPacket: request.next.onion,
      channel: { channelIndex, policy, olderFees: [], isDisabled: false, isUsable, channelUpdate: NO_UPDATE },
      blockHeight: this.#directory.blockHeight(),
      admission: admission === 'wait' ? 'slots' : admission,
      extraFeeMsat,
    });
    if (circuit.actor.state === 'failing') this.holder?.partEnded(channelIndex, false);
  }

  fail(key: string, failure: FailureMessage = channelFailure(NO_UPDATE)): void {
    const circuit = this.#circuits.get(key);
    if (circuit !== undefined) this.#send(circuit, { type: 'noChannel', failure });
  }

  /**
   * Updates the set of circuits that are waiting for a just-in-time channel, and notifies the `ForwardHolder`. Must be
   * called whenever a circuit is loaded or has processed an event.
   */
  moved(circuit: LiveCircuit, before: CircuitState | undefined): void {
    const { key, actor } = circuit;
    if (actor.state === 'held') {
      this.#circuits.set(key, circuit);
      this.#timers.at(key, beganAtMs(circuit) + HOLD_MS, () => this.fail(key));
      this.holder?.partHeld();
    } else if (before === 'held') {
      this.#circuits.delete(key);
      this.#timers.cancel(key);
    } else if (before !== undefined && isPassing(before) && !isPassing(actor.state)) {
      this.holder?.partEnded(actor.data.outgoing.channelIndex ?? -1, actor.data.paymentPreimage !== undefined);
    }
  }

  clear(): void {
    this.#circuits.clear();
    this.#timers.clear();
  }
}
