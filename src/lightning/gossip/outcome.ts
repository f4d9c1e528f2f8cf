import type { GossipVerdict } from '../network/network.ts';
import type { FundingFault } from './funding-check.ts';

/** Names the reasons for verdicts. They are labels of metrics, so their names must not change. */
export type GossipReason =
  | 'new'
  | 'malformed'
  | 'bad_signature'
  | 'duplicate'
  | 'stale'
  | 'future'
  | 'other_chain'
  | 'unknown_type'
  | 'oversized'
  | 'dont_forward'
  | 'bad_addresses'
  | 'unknown_channel'
  | 'unknown_node'
  | 'spent'
  | FundingFault
  | 'equivocation'
  | 'blacklisted'
  | 'contested'
  | 'graph_full'
  | 'origin_limited'
  | 'rate_limited'
  | 'busy'
  | 'storage_unavailable';

/** Holds the verdict on a message, and what follows for the messages that had waited for it. */
export interface GossipOutcome {
  readonly verdict: GossipVerdict;
  readonly reason: GossipReason;
  /** Messages that had come too early and are now accepted. They have not been passed on yet, and should be now. */
  readonly released: readonly Uint8Array[];
}

export const ACCEPT: GossipOutcome = { verdict: 'accept', reason: 'new', released: [] };
export const REJECT_MALFORMED: GossipOutcome = { verdict: 'reject', reason: 'malformed', released: [] };
export const REJECT_SIGNATURE: GossipOutcome = { verdict: 'reject', reason: 'bad_signature', released: [] };

/** Returns the outcome for a message that this node cannot judge now. The message is not at fault. */
export function later(reason: GossipReason): GossipOutcome {
  return { verdict: 'later', reason, released: [] };
}

export function ignore(reason: GossipReason): GossipOutcome {
  return { verdict: 'ignore', reason, released: [] };
}
