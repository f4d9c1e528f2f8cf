import { ApiError } from '../../api/api-error.ts';
import type { Client } from '../../sdk/client/client.ts';
import type { NodeOptions } from './options.ts';

const LOOK_MS = 500;

/**
 * Resolves when `up` does, and tells the progress meanwhile. Rejects with `node_starting` if the node only waits for its
 * chain, and gets no further, for `timeoutMs`. An app without peers would otherwise hang without a word.
 */
export async function untilUp(
  up: Promise<void>,
  client: Pick<Client, 'getinfo'>,
  timeoutMs: number,
  onProgress: NodeOptions['onProgress'],
): Promise<void> {
  let wake = (): void => {};
  let isOver = false;
  const end = (): void => {
    isOver = true;
    wake();
  };
  up.then(end, end);
  const pause = async (): Promise<boolean> => {
    const timer = setTimeout(() => wake(), LOOK_MS);
    if (!isOver) await new Promise<void>((resolve) => (wake = resolve));
    clearTimeout(timer);
    return !isOver;
  };
  let last: { readonly startup?: string; readonly height?: number | undefined } = {};
  let stalledMs = 0;
  while (await pause()) {
    // A node that fails meanwhile says why by `up`.
    const { startup, sync } = (await client.getinfo().catch(() => undefined)) ?? {};
    if (startup === undefined) continue;
    if (startup !== last.startup) onProgress?.(startup);
    // Looks are counted, and not the clock's time, so that a laptop's sleep is no reason to give up.
    stalledMs = startup.startsWith('waits for') && sync?.height === last.height ? stalledMs + LOOK_MS : 0;
    last = { startup, height: sync?.height };
    if (stalledMs < timeoutMs) continue;
    const message = `the node has got no further for ${timeoutMs / 1_000} s: it ${startup}`;
    const hint = 'check the option `chain`; `chainTimeoutSeconds` waits longer, and `waitForChain: false` not at all';
    throw new ApiError('unavailable', 'node_starting', message, { hint });
  }
  await up;
}
