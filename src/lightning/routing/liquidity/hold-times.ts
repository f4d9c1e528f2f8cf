import type { FindingRecorder, RouteEdge } from './findings.ts';

/** A hop that takes less is not slow: a far link and a few commits can take this long. */
const SLOW_MS = 3_000;
/** A channel that held an HTLC for this long is trusted least. A shorter delay counts in proportion. */
const WORST_MS = 60_000;
/** A slow channel still works, so it keeps some of its chance. */
const MAX_CERTAINTY = 0.9;

/**
 * Blames the nodes that held an HTLC up (BOLT 4, "Origin node"). `heldMs` has the hold times that the hops signed, and
 * the HTLC went as far as the hop `lastHop`.
 *
 * A hop's own delay is its hold time less that of the next hop. Either of the two may lie, so the blame falls on the
 * channel between them. Around a hop that gives no time the channels share the blame, so that it gains nothing by its
 * silence. Nobody is blamed for the payee's time, since a payee may wait for parts or for its owner. For the same
 * reason a delay is shown and not blamed if no later hop gives a time.
 */
export function blameDelays(
  recorder: FindingRecorder,
  edges: readonly RouteEdge[],
  heldMs: readonly number[],
  lastHop: number,
): void {
  for (const [hop, edge] of edges.slice(0, lastHop + 1).entries()) {
    const [ownMs = 0, ...laterMs] = heldMs.slice(hop, lastHop + 1);
    const silentHops = laterMs.findIndex((ms) => ms > 0);
    const delayMs = ownMs - (laterMs[silentHops] ?? 0);
    if (delayMs < SLOW_MS) continue;
    const suspects = hop === lastHop ? [edge] : edges.slice(hop, hop + silentHops + 1);
    recorder.held(edge, delayMs, suspects, Math.min(MAX_CERTAINTY, delayMs / WORST_MS));
  }
}
