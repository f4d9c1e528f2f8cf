import type { GossipSub } from '@libp2p/gossipsub';

/** gossipsub remembers each message for two minutes, also a worthless one. Beyond this number it forgets them all. */
export const MAX_REMEMBERED = 50_000;

/** Private parts of gossipsub. It has no public way to publish a message that it has seen. */
interface InsideGossipsub {
  readonly seenCache: { readonly entries: Map<string, unknown> };
  readonly fastMsgIdCache: { readonly entries: Map<string, unknown> };
  readonly score: { readonly deliveryRecords: { readonly records: Map<string, unknown>; clear(): void } };
}

export function forgetSeen(pubsub: GossipSub, messageId: string): void {
  const { seenCache, fastMsgIdCache } = pubsub as unknown as InsideGossipsub;
  for (const { entries } of [seenCache, fastMsgIdCache]) entries.delete(messageId);
}

/** A true message that comes again after this is judged again, and goes no further, since the node knows it. */
export function limitMemory(pubsub: GossipSub): void {
  const { seenCache, fastMsgIdCache, score } = pubsub as unknown as InsideGossipsub;
  if (Math.max(seenCache.entries.size, score.deliveryRecords.records.size) < MAX_REMEMBERED) return;
  for (const memory of [seenCache.entries, fastMsgIdCache.entries, score.deliveryRecords]) memory.clear();
}
