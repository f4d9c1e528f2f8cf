import { ApiError } from '../../api/api-error.ts';
import type { Client } from '../../sdk/client/client.ts';
import type { NodeOptions } from './options.ts';

const LOOK_MS = 500;
/** A node that is reading gets this much more time, since it waits a minute for a Bitcoin peer that stalls. */
const STALLING_PEERS_MS = 120_000;

const CAUSES = {
  p2p: "check this machine's connection and clock, and the option chain.peers if you have set it",
  bitcoind: 'check that bitcoind runs, and that the options network and chain are right',
};

/**
 * Resolves when `up` does, and tells the progress meanwhile. Rejects with `node_starting` if the node gets no further
 * with its chain for `timeoutMs`. An app without peers would otherwise hang without a word.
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
  let told: string | undefined;
  let height: number | undefined;
  let stalledMs = 0;
  while (await pause()) {
    // A node that fails meanwhile says why by `up`.
    const info = await client.getinfo().catch(() => undefined);
    if (info?.startup === undefined) continue;
    const { startup, sync, alarms, chainBackend = 'bitcoind' } = info;
    if (startup !== told) onProgress?.((told = startup));
    // Peers that come and go change the text, but only another height is progress.
    const hasMoved = sync?.height !== undefined && sync.height !== height;
    height = sync?.height ?? height;
    // Looks are counted, and not the clock's time, so that a laptop's sleep is no reason to give up.
    stalledMs = hasMoved ? 0 : stalledMs + LOOK_MS;
    const isWaiting = startup.startsWith('waits for');
    if (stalledMs < timeoutMs + (isWaiting ? 0 : STALLING_PEERS_MS)) continue;
    const alarm = isWaiting ? undefined : alarms.find(({ code }) => code === 'chain_away');
    const message =
      `the node has made no progress for ${stalledMs / 1_000} s: it ` +
      `${startup}${alarm ? `; ${alarm.message}` : ''}`;
    const hint =
      `${CAUSES[chainBackend]}; raise \`chainTimeoutSeconds\` to wait longer, or set \`waitForChain: false\` not to ` +
      'wait';
    throw new ApiError('unavailable', 'node_starting', message, { hint });
  }
  await up;
}
