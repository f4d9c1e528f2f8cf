import type { Rate } from '../../common/runtime/rate-limiter.ts';

/** Bounds what gossip may cost, and sets the times that BOLT 7 leaves to each node. */
export interface GossipLimits {
  /** BOLT 7: a channel is announced from this many confirmations on, six by default. */
  readonly minConfirmations: number;
  /** BOLT 7, "Pruning the Network View": a channel is forgotten this many blocks after its output was spent. */
  readonly forgetSpentAfterBlocks: number;
  /**
   * BOLT 7, "Recommendation on Pruning Stale Entries": a channel is forgotten after this time without updates, two
   * weeks.
   */
  readonly staleAfterSeconds: number;
  /** A timestamp may be this far in the future. */
  readonly maxFutureSeconds: number;
  /** Longer messages are ignored, as BOLT 7 allows. No message with today's fields is that long. */
  readonly maxMessageBytes: number;
  /** The rate at which messages of one peer are checked. */
  readonly perForwarder: Rate;
  /**
   * The rate at which one peer may send announcements without a funding output. Those beyond it count as lies. A single
   * one may be true on another view of the chain. But it costs its maker nothing, and us four signatures and a question
   * to the chain.
   */
  readonly unfounded: Rate;
  /** The bad messages that a Lightning peer may pass on, beside those that its sound ones make up for (see `Flaws`). */
  readonly flawed: Rate;
  /**
   * The rate at which messages of one origin are passed on: updates of one direction of a channel, or announcements of
   * one node.
   */
  readonly perOrigin: Rate;
  /** Announcements that may be checked at once. Syncs and broadcasts together stay below it. */
  readonly maxChainLookups: number;
  /**
   * Announcements of one channel that may wait while another one of the same channel is checked. Each peer may have
   * one.
   */
  readonly maxWaitingForChannel: number;
  /** Places in the chain that are remembered because an announcement was wrong there, and for how long. */
  readonly maxFalsePlaces: number;
  readonly falsePlaceMs: number;
  /** Channels that a light node keeps on the word of trusted peers, and on that of strangers. */
  readonly maxUnchecked: { readonly trusted_peer: number; readonly stranger: number };
  /**
   * The channels that one stranger may add, so that it cannot fill the room of all. Those that have dialled in count as
   * one, since node ids cost nothing.
   */
  readonly perStranger: Rate;
  /** Messages that one peer sent over its link and that may wait for a verdict: of a stranger, and of a channel's peer. */
  readonly maxDirectPerPeer: number;
  readonly maxDirectPerKeptPeer: number;
  /** Channels and nodes for which messages that came too early are kept. Each has a few short ones. */
  readonly maxPending: number;
  readonly maxBlacklisted: number;
  /** Peers and origins whose rate is counted. */
  readonly maxRateKeys: number;
  /** New messages are refused while this many wait to be written. */
  readonly maxUnsaved: number;
  /**
   * Accepted messages of others may wait this long to be written. If a crash loses them, the next sync brings them back.
   */
  readonly saveDelayMs: number;
  /** Channels that a peer may list in a sync, and channels that one query asks for. */
  readonly maxSyncChannels: number;
  readonly syncBatch: number;
  /** Channels that a peer may list in a sync although the chain does not know them. */
  readonly maxFalseChannels: number;
  /** Nodes that a sync asks about although this node has their announcements, since there may be newer ones. */
  readonly nodesRenewed: number;
  /**
   * The shortest time between the beginnings of two rounds. In a round, the node asks again for the announcements that
   * it already has.
   */
  readonly nodeRoundMs: number;
  /**
   * The rate of queries from one peer. One token pays for 500 channels that the peer asks about, or for 2,000 that are
   * looked through.
   */
  readonly perSyncPeer: Rate;
  /** Peers with which the node regularly catches up. The interval grows from the shortest to the longest. */
  readonly maxSyncPeers: number;
  readonly minSyncIntervalMs: number;
  readonly maxSyncIntervalMs: number;
  /** The Lightning peers that get their first sync at once although all turns are taken: chosen ones, and others. */
  readonly firstSyncs: Rate;
  /**
   * News shorten the interval to this time for each known channel, since a sync costs bytes for each. Mainnet's graph
   * so stays at the longest interval, and no smaller one costs more an hour.
   */
  readonly syncIntervalMsPerChannel: number;
}

const DAY = 24 * 60 * 60;

export const defaultGossipLimits: GossipLimits = {
  minConfirmations: 6,
  forgetSpentAfterBlocks: 72,
  staleAfterSeconds: 14 * DAY,
  maxFutureSeconds: DAY,
  maxMessageBytes: 2048,
  perForwarder: { burst: 2_000, perSecond: 100 },
  unfounded: { burst: 16, perSecond: 1 / 75 },
  flawed: { burst: 500, perSecond: 1 / 10 },
  perOrigin: { burst: 20, perSecond: 1 / 30 },
  maxChainLookups: 512,
  maxWaitingForChannel: 32,
  maxFalsePlaces: 10_000,
  falsePlaceMs: 60 * 60_000,
  maxUnchecked: { trusted_peer: 100_000, stranger: 160_000 },
  perStranger: { burst: 80_000, perSecond: 1 / 60 },
  maxDirectPerPeer: 512,
  maxDirectPerKeptPeer: 16_384,
  maxPending: 500,
  maxBlacklisted: 1_000,
  maxRateKeys: 20_000,
  maxUnsaved: 10_000,
  saveDelayMs: 1_000,
  maxSyncChannels: 200_000,
  syncBatch: 500,
  maxFalseChannels: 48,
  nodesRenewed: 500,
  nodeRoundMs: 20 * 60_000,
  perSyncPeer: { burst: 500, perSecond: 5 },
  maxSyncPeers: 3,
  minSyncIntervalMs: 5_000,
  maxSyncIntervalMs: 60 * 60_000,
  firstSyncs: { burst: 5, perSecond: 1 / 600 },
  syncIntervalMsPerChannel: 72,
};
