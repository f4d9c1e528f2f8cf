import type { PaceLimit } from './pace.ts';

/** Says how long the announcer waits before it publishes a change, and before it repeats a message. */
export interface AnnouncerTimes {
  /**
   * The rate of each channel's updates, and of our node's announcements. Nodes drop what exceeds their limit, and do
   * not ask for it again soon. lnd's limit is the strictest: 10 updates at once, then one a minute
   * (`DefaultMaxChannelUpdateBurst`). Our burst leaves room for the updates that never wait: a channel's first, its
   * last, and one that enables it again.
   */
  readonly pace: PaceLimit;
  /** If a peer reconnects within this time, the network never learns that it was offline. */
  readonly disableDelayMs: number;
  /** A peer that came back must stay this long before the network hears of it. The peer itself hears at once. */
  readonly enableDelayMs: number;
  /**
   * The shortest time between two updates that report at once that a channel's peer is offline, because an HTLC was
   * refused. Together with the update that enables the channel again, this is as much as lnd passes on
   * (`DefaultChannelUpdateInterval`, one a minute).
   */
  readonly disableNowIntervalMs: number;
  /**
   * The first update of an unannounced channel goes to the peer again after this time. lnd drops an update under its
   * alias that comes right after channel_ready, and without one its invoices have no hint for the channel.
   */
  readonly repeatFirstMs: number;
  /**
   * The node is announced again this long after a new channel, and no more often. Others ignore a node until they know
   * one of its channels (BOLT 7, "The node_announcement Message"), and may still be checking the first.
   */
  readonly nodeIntervalMs: number;
  /**
   * Updates are repeated after this time. It is well below the two weeks after which other nodes consider a channel
   * abandoned.
   */
  readonly refreshMs: number;
}

export const defaultAnnouncerTimes: AnnouncerTimes = {
  pace: { burst: 6, intervalMs: 60_000 },
  disableDelayMs: 5 * 60_000,
  enableDelayMs: 5_000,
  disableNowIntervalMs: 2 * 60_000,
  repeatFirstMs: 10_000,
  nodeIntervalMs: 10_000,
  refreshMs: 7 * 24 * 60 * 60_000,
};
