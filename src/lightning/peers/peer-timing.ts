import type { PeerTiming } from '../../../machines/peer/peer.machine.ts';

export const defaultPeerTiming: PeerTiming = {
  pingIntervalMs: 60_000,
  pongTimeoutMs: 30_000,
  // The side that is dialled waits a whole round trip for `init`, as it does for a pong.
  initTimeoutMs: 30_000,
  lastingMs: 10_000,
  firstRetryMs: 1_000,
  longestRetryMs: 60_000,
};
