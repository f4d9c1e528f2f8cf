import { equals } from 'uint8arrays';
import type { ReturnCode } from '../../../../machines/channel/effects.ts';
import { chooseChannel, type Candidate } from '../../../../machines/forwarding/channel-choice.ts';
import {
  type CircuitData,
  type CircuitEffect,
  type CircuitEvent,
  type CircuitFailure,
  type HtlcLocation,
  type OutgoingHtlc,
} from '../../../../machines/forwarding/circuit.ts';
import type { CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import { isInterceptable } from '../../../../machines/forwarding/interception.ts';
import { GIVE_UP_BLOCKS } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { ForwardHook, type ForwardHookOptions } from '../../hooks/forward-hook.ts';
import type { UnexpectedEvent } from '../records.ts';
import { forwardRecord, type CircuitStore } from '../storage/circuit-store.ts';
import type { CurrentTurn } from '../switch/current-turn.ts';
import type { OwnChannel } from '../switch/directory.ts';
import { htlcKey, htlcOfKey } from '../switch/htlc-key.ts';
import type { HtlcResponder } from '../switch/htlc-responder.ts';
import type { MaskedFailures } from '../switch/masked-failures.ts';
import type { NextHop } from '../switch/onion-reader.ts';
import { lossNotice } from './forward-loss.ts';
import { ForwardQueue, type ForwardQueueOptions } from './forward-queue.ts';
import { HeldForwards } from './held-forwards.ts';
import { type LaneCounts } from './lanes.ts';
import { newCircuit, restoredCircuit, storedCircuit, type ForwardRequest, type LiveCircuit } from './live-circuit.ts';
import { outgoingChannel } from './outgoing-channel.ts';
import { renewRequest } from './withdrawn-forward.ts';

export interface CircuitsOptions extends ForwardQueueOptions, Omit<ForwardHookOptions, 'directory' | 'clock'> {
  readonly store: CircuitStore;
  readonly currentTurn: CurrentTurn;
  readonly upstream: HtlcResponder;
  readonly maskedFailures: MaskedFailures;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}

const REFERENCE = 'forward/';
/** A forward gives up on a channel that it has found full this often, so that no turn can repeat it for ever. */
const MAX_OVERTAKEN = 3;

/** A forward in these states goes on after a restart. One that was queued fails. */
const keepsRequest = ({ actor: { state } }: LiveCircuit): boolean => state === 'held' || state === 'intercepted';

/** Returns the incoming HTLC of the forward that gave this reference to `addHtlc`, or undefined for a payment. */
export function incomingOfReference(reference: string): HtlcLocation | undefined {
  return reference.startsWith(REFERENCE) ? htlcOfKey(reference.slice(REFERENCE.length)) : undefined;
}

/**
 * Manages the unfinished circuits. A circuit links the incoming and outgoing HTLCs of a forward. There can be no more
 * circuits than there are HTLCs in our channels.
 */
export class Circuits {
  readonly held: HeldForwards;
  readonly hook: ForwardHook;
  readonly queue: ForwardQueue;
  readonly #options: CircuitsOptions;
  readonly #byIncoming = new Map<string, LiveCircuit>();
  readonly #byOutgoing = new Map<string, LiveCircuit>();
  readonly #touched = new Set<LiveCircuit>();
  readonly #new = new WeakSet<LiveCircuit>();
  /**
   * The circuits that have asked a channel to offer an HTLC, and are waiting for its response. The channel is expected
   * to respond within the same turn.
   */
  readonly #asking = new Set<LiveCircuit>();

  constructor(options: CircuitsOptions) {
    this.#options = options;
    this.queue = new ForwardQueue(
      options,
      (key) => this.#resume(key),
      (channelIndex) => this.#numAsking(channelIndex),
    );
    this.held = new HeldForwards(
      options,
      this.queue,
      this.#send.bind(this),
      (...to) => this.#mayForward(...to) === true,
    );
    this.hook = new ForwardHook(options, {
      send: this.#send.bind(this),
      resume: (circuit) => this.#resumeIntercepted(circuit),
      channelUpdate: ({ actor }) => this.#channelUpdate(actor.data),
      find: (key) => {
        const incoming = htlcOfKey(key);
        return this.#byIncoming.get(key)?.actor ?? (incoming && options.store.get(incoming.channelIndex, incoming.id));
      },
    });
    this.#load();
  }

  get live(): ReadonlyMap<string, LiveCircuit> {
    return this.#byIncoming;
  }

  get laneCounts(): LaneCounts {
    return this.queue.lanes.counts;
  }

  /** Finds an unfinished forward by one of its two HTLCs. */
  dataOf(end: { readonly incoming: HtlcLocation } | { readonly outgoing: HtlcLocation }): CircuitData | undefined {
    const circuit =
      'incoming' in end ? this.#byIncoming.get(htlcKey(end.incoming)) : this.#byOutgoing.get(htlcKey(end.outgoing));
    return circuit?.actor.data;
  }

  /** Given the outgoing HTLC of a forward, returns the incoming HTLC. Works for failed forwards too. */
  incomingOf(outgoing: HtlcLocation): CircuitData['incoming'] | undefined {
    const live = this.#byOutgoing.get(htlcKey(outgoing))?.actor;
    return (live ?? this.#options.store.failedByOutgoingHtlc(outgoing.channelIndex, outgoing.id))?.data.incoming;
  }

  /**
   * Creates a circuit for an incoming HTLC. Unless a hook has to agree first, asks one of our channels with the next
   * node to offer the outgoing HTLC.
   */
  forward(request: ForwardRequest): void {
    const { directory, clock } = this.#options;
    const outgoing = outgoingChannel(directory, request.next);
    const lane = this.queue.laneOf(request.channelIndex, outgoing.channel?.channelIndex, request.next.amountMsat);
    const circuit = newCircuit(request, outgoing, lane, clock.now());
    this.#byIncoming.set(circuit.key, circuit);
    this.#new.add(circuit);
    if (this.hook.point.isActive) this.#intercept(circuit, request);
    else this.#pass(circuit, request.next, outgoing.channel);
  }

  /** Handles an `htlcReceived` notice that is replayed after a restart. Returns false if the HTLC has no circuit. */
  received(htlc: HtlcLocation, readAgain: () => ForwardRequest | undefined): boolean {
    const circuit = this.#byIncoming.get(htlcKey(htlc));
    if (circuit !== undefined && keepsRequest(circuit)) {
      const request = circuit.request === undefined ? readAgain() : undefined;
      if (request !== undefined) circuit.request = { ...request, isRestored: true };
    } else if (circuit !== undefined) circuit.readAgain = readAgain;
    return this.#tell(circuit, { type: 'htlcReceived' });
  }

  /**
   * Handles a channel's `htlcOffered` response. `reference` identifies the request that the channel is answering.
   * Returns false if no circuit made that request.
   */
  offered(reference: string, { id }: HtlcDetails): boolean {
    return this.#tell(this.#byReference(reference), { type: 'htlcOffered', id });
  }

  refused(reference: string): boolean {
    const circuit = this.#byReference(reference);
    if (circuit === undefined) return false;
    const { request, actor, refusedBy } = circuit;
    const { channelIndex = -1 } = actor.data.outgoing;
    // Our own payments may have taken the last slot in this turn. The forward then waits for that channel.
    const isFull = circuit.lane !== undefined && this.queue.lanes.awaitsSlot(circuit.lane, 0);
    if (isFull && this.queue.mayWait(circuit) && circuit.numOvertaken < MAX_OVERTAKEN) circuit.numOvertaken++;
    else refusedBy.push(channelIndex);
    if (request === undefined || actor.state !== 'offering') this.#refuse(circuit);
    else this.#admit(circuit, request.next, this.#named(actor.data));
    return true;
  }

  fulfilled(
    htlc: HtlcLocation,
    paymentPreimage: Uint8Array,
    attribution?: Uint8Array,
    fulfillmentPayload?: Uint8Array,
  ): boolean {
    const circuit = this.#byOutgoing.get(htlcKey(htlc)) ?? this.#failedBefore(htlc);
    return this.#tell(circuit, { type: 'htlcFulfilled', paymentPreimage, attribution, fulfillmentPayload });
  }

  failed(htlc: HtlcLocation, removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }>): boolean {
    return this.#tell(this.#byOutgoing.get(htlcKey(htlc)), { type: 'htlcFailed', removal });
  }

  returned(htlc: HtlcLocation, code: ReturnCode): boolean {
    const circuit = this.#byOutgoing.get(htlcKey(htlc));
    if (circuit === undefined) return false;
    const mayWait = code === 'temporary_channel_failure' && this.queue.awaitsPeer(htlc.channelIndex);
    circuit.isWithdrawn = mayWait;
    const channelUpdate = this.#channelUpdate(circuit.actor.data);
    return this.#tell(circuit, { type: 'htlcReturned', code, channelUpdate, mayWait });
  }

  ended(htlc: HtlcLocation, removal: HtlcRemoval): boolean {
    const isPaid = removal.kind === 'fulfilled';
    return this.#tell(this.#byIncoming.get(htlcKey(htlc)), { type: 'htlcEnded', isPaid });
  }

  /**
   * Fails back an incoming HTLC that is about to expire while its outgoing HTLC is still unresolved on chain. An
   * outgoing HTLC can stay unresolved if it is worth less than the fee of the timeout transaction. Failing back
   * prevents a force close of the incoming channel as well.
   */
  blockHeight(height: number): void {
    this.hook.blockHeight(height);
    const late = [...this.#byIncoming.values()].filter(
      ({ actor: { state, data } }) => state === 'offered' && height >= data.incoming.cltvExpiry - GIVE_UP_BLOCKS,
    );
    if (late.length === 0) return;
    const isOpen = new Map(
      Array.from(this.#options.directory.channels(), (each) => [each.channelIndex, !each.isDisabled]),
    );
    for (const circuit of late) {
      const { incoming, outgoing } = circuit.actor.data;
      const isOutgoingOver = isOpen.get(outgoing.channelIndex ?? -1) === false;
      if (isOutgoingOver && isOpen.get(incoming.channelIndex) === true)
        this.#send(circuit, { type: 'incomingExpires' });
    }
  }

  /**
   * Runs at the start of a turn. Handles circuits that asked a channel to offer an HTLC in an earlier turn, but got no
   * response. To find out whether the HTLC was offered, we look in the channel for an HTLC with the circuit's onion.
   * This works because every onion is unique.
   */
  reconcile(): void {
    // Iterate over a copy, because a circuit may request an outgoing HTLC during this loop, which adds the circuit to
    // `#asking`. We must not mistake such a new request for one that the channel failed to answer.
    const unanswered = [...this.#asking];
    for (const circuit of unanswered) {
      const { data } = circuit.actor;
      const offered = this.#options.directory.offeredHtlcs(data.outgoing.channelIndex ?? -1);
      const found = offered.find(({ onionRoutingPacket }) => equals(sha256(onionRoutingPacket), circuit.onionHash));
      if (found === undefined) this.#refuse(circuit);
      else this.#send(circuit, { type: 'htlcOffered', id: found.id });
    }
  }

  /** After a restart, warns again about each unfinished forward whose funds are still at risk. */
  repeatWarnings(): void {
    for (const circuit of this.#byIncoming.values()) this.#options.currentTurn.afterCommit(() => this.#warn(circuit));
  }

  persist(): void {
    const { store, clock } = this.#options;
    for (const circuit of this.#touched) {
      const { actor } = circuit;
      if (actor.isFinished) {
        circuit.finishedAtMs ??= clock.now();
        this.#forget(circuit);
      }
      if (actor.isChanged) store.save(storedCircuit(circuit), this.#new.delete(circuit));
      actor.markSaved();
    }
    this.#touched.clear();
  }

  reset(): void {
    const before = new Map(this.#byIncoming);
    this.#byIncoming.clear();
    this.#byOutgoing.clear();
    this.#touched.clear();
    this.#asking.clear();
    this.queue.lanes.clear();
    this.stop();
    this.#load();
    for (const [key, circuit] of this.#byIncoming)
      if (keepsRequest(circuit)) circuit.request = before.get(key)?.request;
    this.hook.askAgain();
  }

  /** Stops all timers. */
  stop(): void {
    this.queue.stop();
    this.held.clear();
    this.hook.clear();
  }

  #load(): void {
    for (const row of this.#options.store.live()) {
      const { incoming, outgoing } = row.data;
      const circuit = restoredCircuit(
        row,
        this.queue.laneOf(incoming.channelIndex, outgoing.channelIndex, outgoing.amountMsat),
      );
      this.#byIncoming.set(circuit.key, circuit);
      this.#index(circuit);
      this.queue.moved(circuit, undefined);
      this.held.moved(circuit, undefined);
      this.hook.moved(circuit, undefined);
    }
  }

  /** The hook may settle whatever it is shown, so the fee reserve must have room for the incoming HTLC beforehand. */
  #intercept(circuit: LiveCircuit, { channelIndex, htlc }: ForwardRequest): void {
    const { directory, currentTurn } = this.#options;
    if (!this.hook.isAttached) currentTurn.afterCommit(() => this.hook.point.reportMissing());
    const mayAsk =
      this.hook.isAttached &&
      isInterceptable(circuit.actor.data, directory.blockHeight()) &&
      !directory.isCrowdedOut(channelIndex, htlc, { purpose: 'forward' }, () => this.asked());
    if (mayAsk) this.#send(circuit, { type: 'intercept' });
    else this.#refuse(circuit);
  }

  #resumeIntercepted(circuit: LiveCircuit): void {
    const { directory, clock } = this.#options;
    const { request } = circuit;
    circuit.resumedAtMs = clock.now();
    this.#send(circuit, { type: 'resume' });
    if (request === undefined || directory.mustRejectHtlc(request.channelIndex, request.htlc, { purpose: 'forward' }))
      return this.#refuse(circuit);
    // The hook may have opened the outgoing channel meanwhile.
    const { channel } = outgoingChannel(directory, request.next);
    circuit.lane = this.queue.laneOf(request.channelIndex, channel?.channelIndex, circuit.amountMsat);
    this.#pass(circuit, request.next, channel);
  }

  #pass(circuit: LiveCircuit, next: NextHop, named: OwnChannel | undefined): void {
    if (named !== undefined || !this.held.wants(next)) this.#admit(circuit, next, named);
    else if (this.#mayBeStale(circuit)) this.#refuse(circuit);
    else this.#send(circuit, { type: 'hold' });
  }

  /**
   * A stale database may show an incoming HTLC that was removed long ago, and only its peer's `channel_reestablish` would
   * reveal that. It may also lack an outgoing HTLC, in any channel with the next node.
   */
  #mayBeStale({ request }: LiveCircuit, next?: OwnChannel): boolean {
    if (request?.isRestored !== true) return false;
    const { directory } = this.#options;
    const onward = next === undefined ? [] : [...directory.channels()].filter(({ peer }) => peer === next.peer);
    return (
      directory.byIndex(request.channelIndex)?.isOffline !== false ||
      onward.some(({ isOffline, isDisabled }) => isOffline === true || isDisabled)
    );
  }

  /**
   * Selects the best channel to the next node, and sends the `forward` event to the circuit. If no channel is suitable,
   * the forward fails with an error about the channel named in the onion.
   */
  #admit(circuit: LiveCircuit, { to, onion, pathKey }: NextHop, named: OwnChannel | undefined): void {
    const { directory } = this.#options;
    const { actor, refusedBy } = circuit;
    const { incoming, outgoing } = actor.data;
    const blockHeight = directory.blockHeight();
    const lacksReserve = new Set<number>();
    const isBarred = ({ channelIndex }: OwnChannel): boolean => {
      if (this.held.holder?.isUnpaid(channelIndex) === true) return true;
      const answer = this.#mayForward(circuit, channelIndex, circuit.lane !== undefined && this.queue.mayWait(circuit));
      if (answer === 'wait') lacksReserve.add(channelIndex);
      return answer === false;
    };
    // If we have just restarted and the outgoing peer has not reconnected yet, treat the outgoing channel as usable, so
    // that we queue the forward instead of failing it. A failure would be costly, because lnd payers avoid a route for
    // a long time after one failure.
    if (named?.isOffline === true && this.queue.awaitsPeer(named.channelIndex)) named = { ...named, isUsable: true };
    if (named !== undefined && isBarred(named)) named = { ...named, isUsable: false };
    const inboundFees = directory.inboundFees(incoming.channelIndex);
    const discounted = (channel: OwnChannel): Candidate =>
      inboundFees.length === 0 ? channel : { inboundFees, ...channel };
    const choice =
      named &&
      chooseChannel({
        incoming,
        outgoing,
        blockHeight,
        isBlinded: pathKey !== undefined,
        named: typeof to === 'bigint' ? discounted(named) : undefined,
        toPeer: () =>
          directory
            .toPeer(named.peer)
            .filter((each) => !isBarred(each))
            .map(discounted),
        refusedBy,
        admissionTo: (channelIndex) => this.queue.admission(circuit, channelIndex, lacksReserve.has(channelIndex)),
      });
    if (choice === undefined && refusedBy.length > 0) return this.#refuse(circuit);
    const { channel, admission } = choice ?? { channel: named && discounted(named), admission: 'pass' };
    if (admission === 'pass' && this.#mayBeStale(circuit, named)) return this.#refuse(circuit);
    if (actor.state === 'offering') this.#send(circuit, { type: 'channelRefused' });
    this.#send(circuit, {
      type: 'forward',
      onionRoutingPacket: onion,
      pathKey,
      channel: channel && { channelUpdate: this.#channelUpdate(actor.data, named), ...channel },
      blockHeight,
      admission,
    });
  }

  /**
   * Returns the outgoing HTLCs that we are about to offer. For each of them, a circuit has made the request, but the
   * outgoing channel has not acted on it yet. The circuit passed as `except` is skipped.
   */
  asked(except?: LiveCircuit): OutgoingHtlc[] {
    return [...this.#asking].filter((each) => each !== except).map(({ actor }) => actor.data.outgoing);
  }

  #mayForward(circuit: LiveCircuit, channelIndex: number, mayWait?: boolean): boolean | 'wait' {
    return this.#options.directory.mayForward(channelIndex, circuit.actor.data, () => this.asked(circuit), mayWait);
  }

  #numAsking(channelIndex: number): number {
    let count = 0;
    for (const { lane } of this.#asking) if (lane?.channelIndex === channelIndex) count++;
    return count;
  }

  #refuse(circuit: LiveCircuit): void {
    this.#send(circuit, { type: 'htlcRefused', channelUpdate: this.#channelUpdate(circuit.actor.data) });
  }

  /** Resumes a waiting circuit. Both channels may have changed in the meantime, so all checks run again. */
  #resume(key: string): void {
    const circuit = this.#byIncoming.get(key);
    if (circuit?.actor.state !== 'waiting') return;
    const { directory } = this.#options;
    if (circuit.isWithdrawn === true) renewRequest(circuit, directory);
    const { request, actor } = circuit;
    if (request === undefined || directory.mustRejectHtlc(request.channelIndex, request.htlc, { purpose: 'forward' }))
      this.#refuse(circuit);
    else this.#admit(circuit, request.next, this.#named(actor.data));
  }

  /**
   * Looks up a failed circuit by its outgoing HTLC. We need this lookup if the outgoing HTLC is fulfilled after we have
   * already failed the incoming HTLC.
   */
  #failedBefore({ channelIndex, id }: HtlcLocation): LiveCircuit | undefined {
    const row = this.#options.store.failedByOutgoingHtlc(channelIndex, id);
    return row && restoredCircuit(row, undefined);
  }

  #tell(circuit: LiveCircuit | undefined, event: CircuitEvent): boolean {
    if (circuit === undefined) return false;
    this.#send(circuit, event);
    return true;
  }

  #send(circuit: LiveCircuit, event: CircuitEvent): void {
    const { currentTurn } = this.#options;
    if (!this.#touched.has(circuit)) {
      this.#touched.add(circuit);
      const before = circuit.actor.state;
      currentTurn.afterCommit(() => {
        if (circuit.actor.state !== before) this.#publish(circuit, before);
      });
    }
    const { state } = circuit.actor;
    const { outgoing } = circuit.actor.data;
    for (const effect of circuit.actor.send(event)) this.#perform(circuit, effect);
    if (outgoing.id !== circuit.actor.data.outgoing.id) this.#forgetOutgoing(outgoing);
    this.#index(circuit);
    this.held.moved(circuit, state);
    this.hook.moved(circuit, state);
    this.queue.moved(circuit, state);
  }

  #publish(circuit: LiveCircuit, before: CircuitState): void {
    const { publish } = this.#options;
    const forward = forwardRecord(storedCircuit(circuit));
    publish({ type: 'forward', forward });
    if (circuit.lane !== undefined) {
      if (forward.limit === undefined) this.queue.lanes.eased(circuit.lane);
      else if (before !== 'failing') this.queue.lanes.refused(circuit.lane, forward.limit);
    }
    this.#warn(circuit);
    if (before === 'stranded' && circuit.actor.state === 'failed')
      publish({ type: 'lossAverted', key: REFERENCE + circuit.key });
  }

  #warn(circuit: LiveCircuit): void {
    const notice = lossNotice(circuit, REFERENCE + circuit.key);
    if (notice !== undefined) this.#options.publish(notice);
  }

  #perform(circuit: LiveCircuit, effect: CircuitEffect): void {
    const { currentTurn, upstream, onUnexpected } = this.#options;
    const { incoming, paymentHash } = circuit.actor.data;
    switch (effect.type) {
      case 'offerHtlc': {
        const { channelIndex, amountMsat, cltvExpiry, onionRoutingPacket, pathKey, extraFeeMsat = 0n } = effect;
        currentTurn.offerHtlc(channelIndex, {
          reference: REFERENCE + circuit.key,
          amountMsat,
          paymentHash,
          cltvExpiry,
          onionRoutingPacket,
          ...(pathKey && { pathKey }),
          ...(extraFeeMsat > 0n && { extraFeeMsat }),
        });
        return;
      }
      case 'fulfillIncoming':
        upstream.fulfill(
          incoming,
          circuit.sharedSecret,
          effect.paymentPreimage,
          effect.attribution,
          effect.fulfillmentPayload,
        );
        return;
      case 'failIncoming':
        this.#fail(circuit, effect.failure, effect.attribution);
        return;
      case 'unexpected':
        onUnexpected({ actor: 'forwarding', key: circuit.key, state: circuit.actor.state, event: effect.event });
    }
  }

  /**
   * Fails the incoming HTLC (BOLT 4, "Returning Errors"). We create an error packet for a local failure, and wrap the
   * received packet for a downstream failure.
   *
   * If we are the introduction node of a blinded path, we always return `invalid_onion_blinding`. If we are a later hop
   * of a blinded path, the incoming channel takes care of masking the failure.
   */
  #fail(
    { actor, sharedSecret, introducedOnionHash }: LiveCircuit,
    failure: CircuitFailure,
    attribution?: Uint8Array,
  ): void {
    const { upstream, maskedFailures } = this.#options;
    const { incoming } = actor.data;
    if (introducedOnionHash !== undefined) maskedFailures.fail(incoming, sharedSecret, introducedOnionHash);
    else if (failure.by === 'us') upstream.fail(incoming, sharedSecret, failure.failure);
    else upstream.passFailure(incoming, sharedSecret, failure.reason, attribution);
  }

  #named({ outgoing }: CircuitData): OwnChannel | undefined {
    return this.#options.directory.byShortChannelId(outgoing.shortChannelId);
  }

  /**
   * Returns the `channel_update` for a failure message. It always describes the channel named in the onion, even if we
   * tried another channel to the same peer.
   */
  #channelUpdate(data: CircuitData, named: OwnChannel | undefined = this.#named(data)): Uint8Array {
    return named === undefined
      ? new Uint8Array()
      : this.#options.directory.channelUpdate(named.channelIndex, data.outgoing.shortChannelId);
  }

  #byReference(reference: string): LiveCircuit | undefined {
    return reference.startsWith(REFERENCE) ? this.#byIncoming.get(reference.slice(REFERENCE.length)) : undefined;
  }

  #index(circuit: LiveCircuit): void {
    if (circuit.actor.state === 'offering') this.#asking.add(circuit);
    else this.#asking.delete(circuit);
    const { channelIndex, id } = circuit.actor.data.outgoing;
    if (channelIndex !== undefined && id !== undefined) this.#byOutgoing.set(htlcKey({ channelIndex, id }), circuit);
  }

  #forget(circuit: LiveCircuit): void {
    this.#byIncoming.delete(circuit.key);
    this.#forgetOutgoing(circuit.actor.data.outgoing);
  }

  #forgetOutgoing({ channelIndex, id }: OutgoingHtlc): void {
    if (channelIndex !== undefined && id !== undefined) this.#byOutgoing.delete(htlcKey({ channelIndex, id }));
  }
}
