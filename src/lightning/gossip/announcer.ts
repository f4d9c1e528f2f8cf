import type { ForwardingPolicy } from '../../../machines/forwarding/rules.ts';
import {
  assembleChannelAnnouncement,
  type AnnouncementSignatures,
  type UnsignedChannelAnnouncement,
} from '../../../protocols/gossip/channel-announcement.ts';
import { signChannelUpdate } from '../../../protocols/gossip/channel-update.ts';
import type { InboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import { directionOf, type Direction, type EdgePolicy } from '../routing/graph/channel.ts';
import { defaultAnnouncerTimes, type AnnouncerTimes } from './announcer-times.ts';
import { NodeAnnouncer, type NodeAnnouncerOptions } from './node-announcer.ts';
import { Pace } from './pace.ts';

/** Describes one of our channels, with all that gossip says about it. */
export interface AnnouncedChannel {
  readonly shortChannelId: bigint;
  readonly peer: NodeId;
  /**
   * True once both sides have signed the announcement (`announceChannel`), so that the network may know of the channel.
   * Until then only the peer gets our updates.
   */
  readonly announced: boolean;
  /** True if the channel was opened to be announced. */
  readonly isPublic: boolean;
  /** True while the peer is connected and takes HTLCs. */
  readonly online: boolean;
  /** True if the owner has switched forwarding off. */
  readonly isSwitchedOff?: boolean | undefined;
  readonly inboundFee?: InboundFee | undefined;
  readonly capacityMsat: Msat;
  /** The `max_htlc_value_in_flight_msat` that the peer sent. */
  readonly maxHtlcValueInFlightMsat: Msat;
  /** The fees and limits for routing through the channel. If no maximum is set, the channel's own limit applies. */
  readonly policy: Omit<ForwardingPolicy, 'htlcMaximumMsat'> & Partial<Pick<ForwardingPolicy, 'htlcMaximumMsat'>>;
}

/** An update that waits for the rate limit. */
export interface DelayedUpdate {
  readonly untilMs: number;
  /** The policy that others know meanwhile. */
  readonly known: EdgePolicy;
}

export interface AnnouncerOptions extends NodeAnnouncerOptions {
  readonly chainHash: Uint8Array;
  /** Returns the policy that an earlier run published last for a channel, if that is known. */
  readonly lastPolicy: (shortChannelId: bigint, direction: Direction) => EdgePolicy | undefined;
  /** Sends a message to the channel's peer alone. */
  readonly sendToPeer: (peer: NodeId, message: Uint8Array) => void;
  readonly times?: Partial<AnnouncerTimes>;
}

interface Entry {
  channel: AnnouncedChannel;
  /**
   * The policy that was published last, or sent to the peer before the announcement. Undefined if others may have lost
   * it.
   */
  told: EdgePolicy | undefined;
  /** The last update that reached anybody. Unlike `told`, it is kept while the peer is offline. */
  delivered: EdgePolicy | undefined;
  readonly pace: Pace;
  delayed: DelayedUpdate | undefined;
  toldTheWorld: boolean;
  /** The time in the last update, in seconds since 1970. */
  timestamp: number;
  /** When this run sent its first update, in seconds since 1970. */
  firstTimestamp?: number;
  /** The latest time in any of our updates. It is later than `timestamp` if the clock was set back since. */
  latestTimestamp: number;
  /**
   * `disableNow` last published an update at this time. After a restart, the time of the last update of any kind stands
   * for it: others pass on only so many, and a node that restarts again and again must not use them up.
   */
  disabledNowAt: number;
  cancelTimer: () => void;
}

/**
 * Core Lightning and LDK ignore an update that is more than a day ahead of their clock. One hour of that day is left
 * for the difference between their clock and ours.
 */
const MAX_AHEAD_SECONDS = 23 * 60 * 60;
/** Published times are compared with the clock at this interval, since the clock may be set at any time. */
const RECHECK_MS = 60 * 60_000;

/**
 * Publishes what the network should know of this node: its channels once both sides have signed, its policies when they
 * change, and the node itself. The announcer makes the messages and decides when they leave. Keys and connections are
 * given to it.
 */
export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #times: AnnouncerTimes;
  readonly #channels = new Map<bigint, Entry>();
  readonly #node: NodeAnnouncer;

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#times = { ...defaultAnnouncerTimes, ...options.times };
    this.#node = new NodeAnnouncer(options, this.#times, () =>
      [...this.#channels.values()].some(({ channel }) => channel.announced),
    );
  }

  /**
   * Publishes a channel with the signatures of both sides. BOLT 7 allows this from six confirmations on, which is when
   * the sides exchange `announcement_signatures`. Our policy and our node's announcement follow, since nobody routes
   * through the channel without them.
   */
  announceChannel(
    unsigned: UnsignedChannelAnnouncement,
    ours: AnnouncementSignatures,
    theirs: AnnouncementSignatures,
  ): void {
    const { self, publish } = this.#options;
    publish(assembleChannelAnnouncement(unsigned, bytesOf(self), ours, theirs).raw);
    const entry = this.#channels.get(unsigned.shortChannelId);
    if (entry !== undefined) this.setChannel({ ...entry.channel, announced: true });
    this.#node.announceAnew();
  }

  /**
   * Call this for a new channel, and whenever something about a channel may have changed. BOLT 7 forbids updates before
   * `channel_ready` was received.
   */
  setChannel(channel: AnnouncedChannel): void {
    const known = this.#channels.get(channel.shortChannelId);
    if (
      known !== undefined &&
      known.channel.announced === channel.announced &&
      known.channel.online === channel.online &&
      known.channel.isSwitchedOff === channel.isSwitchedOff &&
      isSamePolicy(this.#policy(known.channel), this.#policy(channel))
    )
      return;
    const entry = known ?? this.#newEntry(channel);
    const wasSwitchedOff = entry.channel.isSwitchedOff === true;
    entry.channel = channel;
    this.#channels.set(channel.shortChannelId, entry);
    this.#consider(entry, wasSwitchedOff);
  }

  /** Publishes the channel's policy again. Nodes drop an update that arrives before the channel's announcement. */
  repeatUpdate(shortChannelId: bigint): void {
    const entry = this.#channels.get(shortChannelId);
    if (entry !== undefined) this.#send(entry);
  }

  /** Publishes nothing more under an id. Payers may go on using it, as they do after a splice. */
  forgetChannel(shortChannelId: bigint): void {
    this.#channels.get(shortChannelId)?.cancelTimer();
    this.#channels.delete(shortChannelId);
  }

  /** Publishes at once that a closing channel takes no more HTLCs. */
  removeChannel(shortChannelId: bigint): void {
    const entry = this.#channels.get(shortChannelId);
    if (entry === undefined) return;
    this.forgetChannel(shortChannelId);
    entry.channel = { ...entry.channel, online: false };
    if (entry.toldTheWorld && entry.told?.disabled === false) this.#send(entry);
  }

  /**
   * Publishes without delay that a channel takes no HTLCs, if that is true and not published yet. BOLT 4, "Failure
   * Messages": the payer whose HTLC is refused gets such an update.
   */
  disableNow(shortChannelId: bigint): void {
    const entry = this.#channels.get(shortChannelId);
    if (entry === undefined || entry.told?.disabled === true || !this.#policy(entry.channel).disabled) return;
    const now = this.#options.clock.now();
    // The absolute value counts, since the clock may have been set back meanwhile.
    if (Math.abs(now - entry.disabledNowAt) < this.#times.disableNowIntervalMs) return;
    entry.disabledNowAt = now;
    this.#tell(entry);
  }

  /** Returns the channel's update that waits for the rate limit, if there is one. */
  delayed(shortChannelId: bigint): DelayedUpdate | undefined {
    return this.#channels.get(shortChannelId)?.delayed;
  }

  announceNode(): void {
    this.#node.announce();
  }

  resumeNode(): void {
    this.#node.resume();
  }

  stop(): void {
    this.#node.stop();
    for (const { cancelTimer } of this.#channels.values()) cancelTimer();
    this.#channels.clear();
  }

  #newEntry(channel: AnnouncedChannel): Entry {
    const told = channel.announced
      ? this.#options.lastPolicy(channel.shortChannelId, this.#direction(channel))
      : undefined;
    const timestamp = told?.timestamp ?? 0;
    return {
      channel,
      told,
      delivered: told,
      pace: new Pace(this.#options.clock, this.#times.pace, told && told.timestamp * 1_000),
      delayed: undefined,
      toldTheWorld: told !== undefined,
      timestamp,
      latestTimestamp: timestamp,
      disabledNowAt: told === undefined ? -Infinity : told.timestamp * 1_000,
      cancelTimer: () => {},
    };
  }

  /** Publishes what has changed: at once if we changed it, and later if the peer came or went. */
  #consider(entry: Entry, wasSwitchedOff = false): void {
    const { channel } = entry;
    entry.cancelTimer();
    entry.delayed = undefined;
    if (!channel.announced && !channel.online) {
      // The peer may come back from a backup, or as another program, so it gets the update again.
      entry.told = undefined;
      return;
    }
    if (channel.announced && !entry.toldTheWorld) return this.#send(entry);
    const { told } = entry;
    const now = this.#policy(channel);
    if (told === undefined || !isSamePolicy({ ...now, disabled: told.disabled }, told)) return this.#tell(entry);
    if (now.disabled !== told.disabled) {
      if (!channel.announced || channel.isSwitchedOff === true || wasSwitchedOff) return this.#tell(entry);
      const delayMs = now.disabled ? this.#times.disableDelayMs : this.#times.enableDelayMs;
      return this.#later(entry, delayMs);
    }
    if (this.#isOutdated(entry)) return this.#tell(entry);
    this.#recheck(entry);
  }

  #later(entry: Entry, delayMs: number): void {
    entry.cancelTimer();
    entry.cancelTimer = this.#options.clock.setTimer(delayMs, () => this.#tell(entry));
  }

  /**
   * Tells whether the last update must be repeated. It must in three cases: the update is old, its time is too far
   * ahead for others to accept, or its time is earlier than that of another update that others accept by now.
   */
  #isOutdated({ timestamp, latestTimestamp }: Entry): boolean {
    const latestTaken = this.#nowSeconds() + MAX_AHEAD_SECONDS;
    return (
      this.#refreshInMs(timestamp) <= 0 ||
      timestamp > latestTaken ||
      (timestamp < latestTimestamp && latestTimestamp <= latestTaken)
    );
  }

  #recheck(entry: Entry): void {
    const delayMs = Math.min(RECHECK_MS, Math.max(0, this.#refreshInMs(entry.timestamp)));
    entry.cancelTimer();
    entry.cancelTimer = this.#options.clock.setTimer(delayMs, () => this.#consider(entry));
  }

  #refreshInMs(timestamp: number): number {
    return timestamp * 1000 + this.#times.refreshMs - this.#options.clock.now();
  }

  /** Publishes the current policy as soon as the rate limit allows. Changes made meanwhile go into the same update. */
  #tell(entry: Entry): void {
    const waitMs = this.#cost(entry) === 0 ? 0 : entry.pace.waitMs();
    if (waitMs === 0 || entry.delivered === undefined) return this.#send(entry);
    entry.delayed = { untilMs: this.#options.clock.now() + waitMs, known: entry.delivered };
    this.#later(entry, waitMs);
  }

  /**
   * Returns how many updates the next one counts for. An update that disables the channel also pays for the update
   * that enables it again, so that a working channel never stays disabled because of the rate limit.
   */
  #cost({ channel, delivered }: Entry): number {
    const next = this.#policy(channel);
    // An offline peer gets nothing, and a peer that already has this policy loses nothing by dropping the update.
    if (!channel.announced && (!channel.online || (delivered !== undefined && isSamePolicy(delivered, next)))) return 0;
    if (delivered === undefined || next.disabled === delivered.disabled) return 1;
    return next.disabled ? 2 : 0;
  }

  /** Publishes the current policy now, and plans the next refresh. */
  #send(entry: Entry): void {
    const { chainHash, sign, publish, sendToPeer } = this.#options;
    const { channel } = entry;
    const direction = this.#direction(channel);
    const policy = { ...this.#policy(channel), timestamp: this.#timestampAfter(entry) };
    // BOLT 7: an update without a `channel_announcement` before it is for the peer alone, and says so.
    const message = signChannelUpdate(
      { ...policy, chainHash, shortChannelId: channel.shortChannelId, direction, dontForward: !channel.announced },
      sign,
    ).raw;
    entry.firstTimestamp ??= this.#nowSeconds();
    // The peer may drop early updates: our earlier run may have dated its last one ahead, or the peer is not ready yet.
    const isEarly = Math.abs(this.#nowSeconds() - entry.firstTimestamp) * 1_000 < this.#times.repeatFirstMs;
    const latestTimestamp = Math.max(entry.latestTimestamp, policy.timestamp);
    entry.pace.charge(this.#cost(entry));
    Object.assign(entry, {
      told: policy,
      delivered: channel.announced || channel.online ? policy : entry.delivered,
      delayed: undefined,
      toldTheWorld: channel.announced,
      timestamp: policy.timestamp,
      latestTimestamp,
    });
    if (channel.announced) publish(message);
    else sendToPeer(channel.peer, message);
    if (this.#channels.get(channel.shortChannelId) !== entry) return;
    if (!channel.announced && isEarly) this.#later(entry, this.#times.repeatFirstMs);
    else this.#recheck(entry);
  }

  /**
   * Returns the policy to publish. BOLT 7: its maximum is at most the capacity and what the peer allows in flight, and
   * at least the minimum.
   *
   * Until a public channel is announced, its maximum is 1 msat less. lnd drops an update that differs from the last one
   * only in its time and in `dont_forward` (`IsKeepAliveUpdate`). It would keep the update that was for itself alone, and
   * pass that on, which other nodes refuse.
   */
  #policy(channel: AnnouncedChannel): Omit<EdgePolicy, 'timestamp'> {
    const { online, announced, isPublic, capacityMsat, maxHtlcValueInFlightMsat, policy } = channel;
    const {
      cltvExpiryDelta,
      feeBaseMsat,
      feeProportionalMillionths,
      htlcMinimumMsat,
      htlcMaximumMsat = capacityMsat,
    } = policy;
    const upper = [htlcMaximumMsat, capacityMsat, maxHtlcValueInFlightMsat].reduce((least, value) =>
      value < least ? value : least,
    );
    return {
      disabled: !online || channel.isSwitchedOff === true || upper < htlcMinimumMsat,
      ...(channel.inboundFee && { inboundFee: channel.inboundFee }),
      cltvExpiryDelta,
      feeBaseMsat,
      feeProportionalMillionths,
      htlcMinimumMsat: upper < htlcMinimumMsat ? upper : htlcMinimumMsat,
      htlcMaximumMsat: isPublic && !announced && upper > htlcMinimumMsat ? upper - 1n : upper,
    };
  }

  #direction({ peer }: AnnouncedChannel): Direction {
    return directionOf(this.#options.self, peer);
  }

  /**
   * Returns the time for the next update. BOLT 7: it is above zero, and later than in every update before. An update
   * that a wrong clock dated far ahead does not count yet: most nodes ignored it, and would ignore a later one too.
   */
  #timestampAfter({ timestamp, latestTimestamp }: Entry): number {
    const now = this.#nowSeconds();
    const taken = [timestamp, latestTimestamp].filter((previous) => previous <= now + MAX_AHEAD_SECONDS);
    return Math.max(now, ...taken.map((previous) => previous + 1));
  }

  #nowSeconds(): number {
    return Math.floor(this.#options.clock.now() / 1000);
  }
}

function isSamePolicy(a: Omit<EdgePolicy, 'timestamp'>, b: Omit<EdgePolicy, 'timestamp'>): boolean {
  const fields = [
    'disabled',
    'cltvExpiryDelta',
    'feeBaseMsat',
    'feeProportionalMillionths',
    'htlcMinimumMsat',
    'htlcMaximumMsat',
  ] as const;
  return (
    fields.every((field) => a[field] === b[field]) &&
    a.inboundFee?.baseMsat === b.inboundFee?.baseMsat &&
    a.inboundFee?.proportionalMillionths === b.inboundFee?.proportionalMillionths
  );
}
