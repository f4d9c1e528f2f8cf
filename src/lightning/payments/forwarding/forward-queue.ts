import type { CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import { MAX_WAIT_MS, type Admission } from '../../../../machines/forwarding/peer-share.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import { beganAtMs, Lanes, type Lane, type LanesOptions, type Place } from './lanes.ts';
import type { LiveCircuit } from './live-circuit.ts';

const PLACES: Partial<Record<CircuitState, Place>> = {
  waiting: 'waiting',
  offering: 'passing',
  offered: 'passing',
  stranded: 'passing',
};

/** Returns whether a circuit in this state has an outgoing HTLC, or has asked for one. */
export const isPassing = (state: CircuitState): boolean => PLACES[state] === 'passing';

export interface ForwardQueueOptions extends LanesOptions {
  readonly directory: ChannelDirectory;
  /**
   * Returns true if the node has just started and the channel's peer has not reconnected yet. If this option is
   * omitted, forwards never wait for a peer.
   */
  readonly awaitsPeer?: (channelIndex: number) => boolean;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
}

/** Queues forwards by lane (incoming peer and outgoing channel), and resumes them when they may proceed. */
export class ForwardQueue {
  readonly lanes: Lanes<LiveCircuit>;
  readonly awaitsPeer: (channelIndex: number) => boolean;
  readonly #directory: ChannelDirectory;
  readonly #clock: ForwardQueueOptions['clock'];
  readonly #timers: Tasks;
  readonly #numAsking: (channelIndex: number) => number;
  /** The lanes whose circuits wait for something other than their own share, and so are tried after each turn. */
  readonly #paused = new Set<Lane<LiveCircuit>>();
  readonly #resume: (key: string) => void;

  /**
   * `resume` is called with the key of a queued circuit, either when the circuit may proceed or when its wait times
   * out. `numAsking` counts the circuits that have asked a channel for an HTLC, and have no response yet.
   */
  constructor(
    options: ForwardQueueOptions,
    resume: (key: string) => void,
    numAsking: (channelIndex: number) => number,
  ) {
    this.#numAsking = numAsking;
    this.lanes = new Lanes(options);
    this.awaitsPeer = options.awaitsPeer ?? (() => false);
    this.#directory = options.directory;
    this.#clock = options.clock;
    this.#timers = new Tasks(options.clock, options.later);
    this.#resume = resume;
  }

  laneOf(incomingIndex: number, outgoingIndex: number | undefined, amountMsat: Msat): Lane<LiveCircuit> | undefined {
    const peer = this.#directory.peerOf(incomingIndex);
    return peer === undefined || outgoingIndex === undefined
      ? undefined
      : this.lanes.of(peer, outgoingIndex, amountMsat);
  }

  mayWait(circuit: LiveCircuit): boolean {
    return this.#clock.now() - beganAtMs(circuit) < MAX_WAIT_MS;
  }

  /**
   * Decides whether the forward may use the outgoing channel now, given the incoming peer's jamming limits. The forward
   * must also wait while that channel is full or quiescent, while the fee reserve has no room (`lacksReserve`), or
   * while the incoming or outgoing peer has yet to reconnect after our restart.
   */
  admission(circuit: LiveCircuit, channelIndex: number, lacksReserve: boolean = false): Admission {
    const lane = circuit.lane && this.lanes.of(circuit.lane.peer, channelIndex, circuit.amountMsat);
    if (lane === undefined) return 'pass';
    const admission = this.lanes.admission(lane, circuit);
    if (admission !== 'pass' && admission !== 'wait') return admission;
    const isPaused = this.#isPaused(channelIndex) || this.awaitsPeer(circuit.actor.data.incoming.channelIndex);
    const isFull = (): boolean => admission === 'pass' && this.lanes.awaitsSlot(lane, this.#numAsking(channelIndex));
    if (!(isPaused || lacksReserve || isFull()) || !this.mayWait(circuit)) return admission;
    this.#paused.add(lane);
    return 'wait';
  }

  get waitsForPause(): boolean {
    return this.#paused.size > 0;
  }

  /** Resumes the circuits that no longer have to wait. */
  continuePaused(): void {
    // Iterate over a copy, because the loop may add entries to `#paused`. `#resumeWaiting` pauses a lane again if the
    // lane's incoming peer is still offline.
    const lanes = [...this.#paused];
    for (const lane of lanes) {
      if (this.#isPaused(lane.channelIndex)) continue;
      this.#paused.delete(lane);
      this.#resumeWaiting(lane);
    }
  }

  /**
   * Call this after a circuit has changed its state or its outgoing channel. Updates the counts for the jamming limits.
   * If the change freed an HTLC slot, a waiting circuit gets that slot.
   */
  moved(circuit: LiveCircuit, before: CircuitState | undefined): void {
    const { lane, key, actor } = circuit;
    const [from, to] = [before && PLACES[before], PLACES[actor.state]];
    if (to === 'waiting') this.#timers.at(key, beganAtMs(circuit) + MAX_WAIT_MS, () => this.#resume(key));
    if (lane === undefined) return;
    const { channelIndex = lane.channelIndex } = actor.data.outgoing;
    if (from === to && channelIndex === lane.channelIndex) return;
    if (channelIndex !== lane.channelIndex) circuit.lane = this.lanes.of(lane.peer, channelIndex, circuit.amountMsat);
    this.lanes.move(lane, circuit, from, undefined);
    this.lanes.move(circuit.lane ?? lane, circuit, undefined, to);
    if (from === 'passing' && to === 'waiting') this.#paused.add(lane);
    if (from === 'waiting' && to !== 'waiting') this.#timers.cancel(key);
    if (from === 'passing') this.#resumeWaiting(lane);
  }

  #isPaused(channelIndex: number): boolean {
    return this.#directory.isPaused(channelIndex) || this.awaitsPeer(channelIndex);
  }

  #resumeWaiting(lane: Lane<LiveCircuit>): void {
    for (const next of lane.waiting) {
      if (this.admission(next, lane.channelIndex) === 'wait') break;
      this.#resume(next.key);
      if (lane.waiting.has(next)) break;
    }
  }

  /** Stops all timers. */
  stop(): void {
    this.#timers.clear();
    this.#paused.clear();
  }
}
