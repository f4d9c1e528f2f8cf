import { equals } from 'uint8arrays/equals';
import type { Sign } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { signNodeAnnouncement } from '../../../protocols/gossip/node-announcement.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { AnnouncerTimes } from './announcer-times.ts';
import { Pace } from './pace.ts';

export interface NodeProfile {
  readonly alias: string;
  readonly rgbColor: Uint8Array;
  readonly features: Uint8Array;
  readonly addresses: readonly NodeAddress[];
}

export interface NodeAnnouncerOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  /** Signs with the node's key. */
  readonly sign: Sign;
  readonly profile: () => NodeProfile;
  /** These functions return the announcement that an earlier run published last, and its time, if they are known. */
  readonly lastNodeAnnouncement: () => Uint8Array | undefined;
  readonly lastNodeTimestamp: () => number | undefined;
  /** Publishes a message to the network, in the order of the calls. */
  readonly publish: (message: Uint8Array) => void;
}

/** Publishes this node's `node_announcement`. */
export class NodeAnnouncer {
  readonly #options: NodeAnnouncerOptions;
  readonly #times: AnnouncerTimes;
  readonly #hasAnnouncedChannel: () => boolean;
  readonly #pace: Pace;
  #timestamp = 0;
  #announcedAt = -Infinity;
  /** Other nodes may drop an announcement from before this time, since earlier runs may have used up their limit. */
  #unsureUntilMs = -Infinity;
  #cancelTimer: () => void = () => {};

  constructor(options: NodeAnnouncerOptions, times: AnnouncerTimes, hasAnnouncedChannel: () => boolean) {
    this.#options = options;
    this.#times = times;
    this.#hasAnnouncedChannel = hasAnnouncedChannel;
    this.#pace = new Pace(options.clock, times.pace);
  }

  /**
   * Publishes this node's name and addresses, and repeats them before they grow old. Other nodes ignore them until one
   * of our channels is announced.
   */
  announce(): void {
    const { clock, lastNodeTimestamp, publish } = this.#options;
    const { refreshMs, pace } = this.#times;
    this.stop();
    if (!this.#hasAnnouncedChannel()) return;
    const waitMs = this.#pace.waitMs();
    if (waitMs > 0) return this.#announceIn(waitMs);
    this.#pace.charge(1);
    // BOLT 7: an announcement's time must be later than in every announcement before. Other nodes accept a time however
    // far ahead of the clock it is.
    this.#timestamp = Math.max(Math.floor(clock.now() / 1000), this.#timestamp + 1, (lastNodeTimestamp() ?? 0) + 1);
    publish(this.#announcement(this.#timestamp));
    this.#announcedAt = clock.now();
    const isUnsure = this.#announcedAt < this.#unsureUntilMs;
    this.#announceIn(isUnsure ? pace.intervalMs : refreshMs);
  }

  /** Announces the node now, unless that has just happened, and in any case after a while. */
  announceAnew(): void {
    const { nodeIntervalMs } = this.#times;
    // The absolute value counts, since the clock may have been set back meanwhile.
    if (Math.abs(this.#options.clock.now() - this.#announcedAt) >= nodeIntervalMs) this.announce();
    this.#announceIn(nodeIntervalMs);
  }

  /**
   * Goes on from the announcement of an earlier run. Call this at a start, once the channels are set and the profile
   * has its addresses. A changed profile is published at once, and again when the peers are likely to be back.
   */
  resume(): void {
    const { clock, lastNodeAnnouncement, lastNodeTimestamp } = this.#options;
    const { refreshMs, pace } = this.#times;
    const [last, timestamp = 0] = [lastNodeAnnouncement(), lastNodeTimestamp()];
    const ageMs = clock.now() - timestamp * 1000;
    if (Math.abs(ageMs) < pace.intervalMs) this.#unsureUntilMs = clock.now() + pace.intervalMs;
    // Signatures are deterministic, so the same profile gives the same bytes.
    if (last === undefined || !equals(last, this.#announcement(timestamp))) return this.announceAnew();
    this.#announceIn(Math.min(refreshMs, Math.max(0, refreshMs - ageMs)));
  }

  stop(): void {
    this.#cancelTimer();
  }

  #announceIn(delayMs: number): void {
    this.stop();
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => this.announce());
  }

  #announcement(timestamp: number): Uint8Array {
    const { self, sign, profile } = this.#options;
    return signNodeAnnouncement({ ...profile(), nodeId: bytesOf(self), timestamp }, sign).raw;
  }
}
