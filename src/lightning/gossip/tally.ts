import type { GossipReason } from './outcome.ts';

/** Counts the gossip that came in since the start, for metrics. */
export class GossipTally {
  /** The number of judged messages by reason. */
  readonly outcomes = new Map<GossipReason, number>();
  /** The bytes of broadcast messages, and of answers to queries. */
  broadcastBytes = 0;
  syncBytes = 0;

  judged(reason: GossipReason): void {
    this.outcomes.set(reason, (this.outcomes.get(reason) ?? 0) + 1);
  }
}
