import type { SlotKind } from '../../../../machines/channel/commitments/balances.ts';
import {
  admission,
  type Admission,
  type PeerShares,
  type PeerUse,
  type ShareLimit,
} from '../../../../machines/forwarding/peer-share.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { PaymentsNotice } from '../records.ts';
import type { ChannelDirectory } from '../switch/directory.ts';

/** The fields of a forward that `Lane` needs in order to track an incoming peer's use of an outgoing channel. */
export interface LaneForward {
  readonly createdAtMs: number;
  /** When a hook resumed the forward. */
  readonly resumedAtMs?: number;
  readonly amountMsat: Msat;
}

/** The time that a hook has taken does not count against the incoming peer. */
export const beganAtMs = ({ createdAtMs, resumedAtMs }: LaneForward): number => resumedAtMs ?? createdAtMs;

/** The forwards that come from one peer and leave over one channel, in one kind of slot. */
export class Lane<Forward extends LaneForward> implements PeerUse {
  /** The queued forwards, oldest first. */
  readonly waiting = new Set<Forward>();
  readonly key: string;
  readonly peer: NodeId;
  readonly channelIndex: number;
  readonly kind: SlotKind;
  amountMsat = 0n;
  heldMsat = 0n;
  readonly #young = new Set<Forward>();
  readonly #held = new Set<Forward>();

  constructor(peer: NodeId, channelIndex: number, kind: SlotKind = 'any') {
    this.key = laneKey(peer, channelIndex, kind);
    this.kind = kind;
    this.peer = peer;
    this.channelIndex = channelIndex;
  }

  get count(): number {
    return this.#young.size + this.#held.size;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  add(forward: Forward): void {
    this.#young.add(forward);
    this.amountMsat += forward.amountMsat;
  }

  remove(forward: Forward): void {
    this.amountMsat -= forward.amountMsat;
    if (this.#held.delete(forward)) this.heldMsat -= forward.amountMsat;
    else this.#young.delete(forward);
  }

  /**
   * Marks the forwards that were created at or before `beganByMs` as held. "Held" means that a forward is taking a long
   * time to resolve downstream. Each forward is marked only once, so the amortized cost is constant.
   */
  age(beganByMs: number): this {
    for (const forward of this.#young) {
      if (beganAtMs(forward) > beganByMs) break;
      this.#young.delete(forward);
      this.#held.add(forward);
      this.heldMsat += forward.amountMsat;
    }
    return this;
  }
}

const slotsKey = (channelIndex: number, kind: SlotKind): string => `${channelIndex}${kind === 'any' ? '' : '/outputs'}`;
const laneKey = (peer: NodeId, channelIndex: number, kind: SlotKind): string =>
  `${peer}/${slotsKey(channelIndex, kind)}`;

/**
 * The stage of a forward, for the purpose of jamming limits:
 * - `passing`: the forward has an outgoing HTLC, or has requested one.
 * - `waiting`: the forward is queued.
 * - undefined: any other state.
 */
export type Place = 'passing' | 'waiting' | undefined;

/** Counts of queued, stuck and rejected forwards, for the node's jamming metrics. */
export interface LaneCounts {
  readonly waiting: number;
  readonly heldCount: number;
  readonly heldMsat: Msat;
  /** The number of forwards rejected since startup, counted separately for each jamming limit. */
  readonly refused: Readonly<Record<ShareLimit, number>>;
}

export interface LanesOptions {
  readonly peerShares: PeerShares;
  readonly directory: Pick<ChannelDirectory, 'slots' | 'slotKind' | 'freeMsat'>;
  readonly clock: Clock;
  readonly publish: (notice: PaymentsNotice) => void;
}

/**
 * Tracks the slots and liquidity that each incoming peer uses in each outgoing channel. The counts are not persisted,
 * since they are rebuilt from the stored circuits.
 */
export class Lanes<Forward extends LaneForward> {
  readonly #options: LanesOptions;
  readonly #lanes = new Map<string, Lane<Forward>>();
  /** The number of forwards in flight, and the lanes that have any, by outgoing channel and kind of slot. */
  readonly #passing = new Map<string, { count: number; readonly lanes: Set<Lane<Forward>> }>();
  /** The keys of the lanes that were reported as jammed. */
  readonly #jammed = new Set<string>();
  readonly #refused = { slots: 0, liquidity: 0 };

  constructor(options: LanesOptions) {
    this.#options = options;
  }

  get counts(): LaneCounts {
    const counts = { waiting: 0, heldCount: 0, heldMsat: 0n, refused: { ...this.#refused } };
    for (const lane of this.#lanes.values()) {
      counts.waiting += lane.waiting.size;
      counts.heldCount += this.#aged(lane).heldCount;
      counts.heldMsat += lane.heldMsat;
    }
    return counts;
  }

  /**
   * Gets or creates the lane for forwards from `peer` to the outgoing channel `channelIndex`. We never remove empty
   * lanes, because their number is bounded: there are at most two lanes per pair of channels.
   */
  of(peer: NodeId, channelIndex: number, amountMsat: Msat): Lane<Forward> {
    const kind = this.#options.directory.slotKind(channelIndex, amountMsat);
    const known = this.#lanes.get(laneKey(peer, channelIndex, kind));
    if (known !== undefined) return known;
    const lane = new Lane<Forward>(peer, channelIndex, kind);
    this.#lanes.set(lane.key, lane);
    return lane;
  }

  admission(lane: Lane<Forward>, forward: Forward): Admission {
    const { peerShares, directory, clock } = this.#options;
    const { channelIndex, kind } = lane;
    const room = {
      slots: directory.slots(channelIndex, kind).total,
      othersCount: (this.#passing.get(slotsKey(channelIndex, kind))?.count ?? 0) - lane.count,
      freeMsat: () => directory.freeMsat(channelIndex),
    };
    return admission(peerShares, this.#aged(lane), room, clock.now() - beganAtMs(forward));
  }

  /**
   * Returns true if the lane's channel has no free slot, but is likely to have one soon. `numAsked` forwards have
   * requested a slot that the channel still counts as free.
   */
  awaitsSlot({ channelIndex, kind }: Lane<Forward>, numAsked: number): boolean {
    const { total, free } = this.#options.directory.slots(channelIndex, kind);
    if (free > numAsked) return false;
    const lanes = [...(this.#passing.get(slotsKey(channelIndex, kind))?.lanes ?? [])];
    return lanes.reduce((sum, each) => sum + this.#aged(each).heldCount, 0) < total;
  }

  move(lane: Lane<Forward>, forward: Forward, from: Place, to: Place): void {
    if (from === 'waiting') lane.waiting.delete(forward);
    if (from === 'passing') lane.remove(forward);
    if (to === 'waiting') lane.waiting.add(forward);
    if (to === 'passing') lane.add(forward);
    const key = slotsKey(lane.channelIndex, lane.kind);
    const passing = this.#passing.get(key) ?? { count: 0, lanes: new Set() };
    passing.count += Number(to === 'passing') - Number(from === 'passing');
    if (lane.count > 0) passing.lanes.add(lane);
    else passing.lanes.delete(lane);
    this.#passing.set(key, passing);
  }

  /** Reports the lane as jammed. Call this once the rejection of a forward is on disk. */
  refused(lane: Lane<Forward>, limit: ShareLimit): void {
    const { key, peer, channelIndex, count, amountMsat } = lane;
    this.#refused[limit] += 1;
    this.#jammed.add(key);
    this.#options.publish({ type: 'jam', key, peer, channelIndex, limit, count, amountMsat });
  }

  /** Reports that the lane is no longer jammed. Does nothing while the lane has queued or long-pending forwards. */
  eased(lane: Lane<Forward>): void {
    if (!this.#jammed.has(lane.key) || lane.waiting.size > 0 || this.#aged(lane).heldCount > 0) return;
    this.#jammed.delete(lane.key);
    this.#options.publish({ type: 'jamOver', key: lane.key });
  }

  clear(): void {
    this.#lanes.clear();
    this.#passing.clear();
  }

  #aged(lane: Lane<Forward>): Lane<Forward> {
    const { clock, peerShares } = this.#options;
    return lane.age(clock.now() - 1_000 * peerShares.heldSeconds);
  }
}
