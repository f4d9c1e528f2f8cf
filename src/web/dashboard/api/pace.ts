/** Keeps an open dashboard from loading a hub: the more channels a call examines, the less often it is repeated. */
import { signal } from '@preact/signals';

const LEAST_REST_MS = 400;
const SCAN_MS = 5;
const PAGE_MS = 1;
/** These methods examine every channel or peer. */
const SCANS = [
  'getinfo',
  'overview',
  'channels',
  'peers',
  'peerbackups',
  'balance',
  'receivable',
  'pending',
  'transactions',
];

/** The number of channels of the shown node. It stays 0 in a cluster, whose nodes are small. */
export const numChannels = signal(0);

/** The rest that each load needs for each channel. All calls of a load share one abort signal. */
const restsMs = new WeakMap<AbortSignal, number>();

export function noteCall(load: AbortSignal | undefined, method: string, input: object): void {
  if (load === undefined || !SCANS.includes(method)) return;
  restsMs.set(load, Math.max(restsMs.get(load) ?? 0, 'limit' in input ? PAGE_MS : SCAN_MS));
}

/** Returns how long to wait before the same data is loaded again. */
export const restMsAfter = (load: AbortSignal): number =>
  Math.max(LEAST_REST_MS, (restsMs.get(load) ?? 0) * numChannels.peek());
