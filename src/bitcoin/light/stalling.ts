import type { Clock } from '../../common/runtime/clock.ts';
import type { Peer } from './peer.ts';

/** Peers stall if fewer bytes than `LEAST_BYTES` come in this time. */
export const PATIENCE_MS = 5_000;
const LEAST_BYTES = 20_000;
/** After this long they count as stalling although bytes come, since they may be slow and not the line. */
export const SLOW_MS = 60_000;

/**
 * Calls back when it is time to ask another peer beside these. While their answers arrive, a second copy would only
 * choke a slow line. The returned function cancels this.
 */
export function whenStalling(clock: Clock, peers: readonly Peer[], onStalling: () => void): () => void {
  const progressBytes = (): number => peers.reduce((sum, peer) => sum + peer.progressBytes, 0);
  let cancel: () => void;
  const wait = (untilMs: number): void => {
    const before = progressBytes();
    cancel = clock.setTimer(PATIENCE_MS, () =>
      progressBytes() - before >= LEAST_BYTES && untilMs < SLOW_MS ? wait(untilMs + PATIENCE_MS) : onStalling(),
    );
  };
  wait(PATIENCE_MS);
  return () => cancel();
}
