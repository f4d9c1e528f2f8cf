/** Lists what the benchmark can measure. */
import { podcastRecord } from '../../../src/lightning/payments/tips/podcast-record.ts';
import { DISTANT_ALONE, ROUND_TRIP_MS } from './distant.ts';
import { SMALL, type Load } from './load.ts';
import type { Conditions } from './nodes/lines.ts';

/** Rows on the same stage share their nodes, which saves their warming up. */
export interface Stage extends Conditions {
  readonly hops: number;
  /** Only the middle node is the contender's then. The ends are always this checkout's. */
  readonly isRouter?: boolean;
}

export interface Row {
  /** The argument that chooses the row. Several rows may have the same. */
  readonly name: string;
  readonly title: string;
  readonly stage: Stage;
  readonly load: Load;
  /** Other implementations fail what a channel has no room for, and are not run on a slow disk. */
  readonly isRunnelOnly?: boolean;
}

const ONE_HOP: Stage = { hops: 1 };
/**
 * Each end has five channels with the router. A payer would send all into one of them. But the router takes only ten
 * HTLCs in each, so 50 payments from either end need all ten channels.
 */
const ROUTER: Stage = { hops: 2, isRouter: true, width: 5, forwarderHtlcs: 10 };
const EMPTY_PAYEE: Stage = { hops: 1, isPayeeEmpty: true };
const LARGE: Load = { ...SMALL, amountMsat: 1_000_000n };
const ALONE: Load = { ...SMALL, atOnce: 1 };
const DISTANT: Stage = { hops: 1, roundTripMs: ROUND_TRIP_MS };

/** The record of this episode has about 300 bytes. */
const EPISODE = {
  podcast: 'The Slow Water Show',
  url: 'https://feeds.podcasts.example/slow-water-show/feed.xml',
  episode: 'Episode 214: What the beavers knew about flood control',
  sender: 'listener@app.example',
};
/** An app pays for each minute of an episode. */
let minutes = 0;
const STREAMED: Load = {
  ...SMALL,
  isKeysend: true,
  records: () => [
    podcastRecord(EPISODE, { amountMsat: SMALL.amountMsat, totalMsat: 10_000n, ts: 60 * (minutes++ % 90) }),
  ],
};

export const rows = {
  small: { name: 'small', title: '1 hop, 100 at once', stage: ONE_HOP, load: SMALL },
  alone: { name: 'alone', title: '1 hop, one alone', stage: ONE_HOP, load: ALONE },
  http: { name: 'http', title: '1 hop, 100 at once, by HTTP', stage: ONE_HOP, load: { ...SMALL, isByHttp: true } },
  large: {
    name: 'large',
    title: '1 hop, 100 at once, 1,000,000 msat',
    stage: ONE_HOP,
    load: LARGE,
  },
  smallEmpty: {
    name: 'empty',
    title: 'an empty wallet, 100 at once',
    stage: EMPTY_PAYEE,
    load: SMALL,
    isRunnelOnly: true,
  },
  largeEmpty: {
    name: 'empty',
    title: 'an empty wallet, 100 at once, 1,000,000 msat',
    stage: EMPTY_PAYEE,
    load: LARGE,
    isRunnelOnly: true,
  },
  burst: {
    name: 'burst',
    title: '1 hop, 1,000 at once',
    stage: ONE_HOP,
    load: { ...SMALL, atOnce: 1_000 },
    isRunnelOnly: true,
  },
  keysend: { name: 'keysend', title: '1 hop, 100 at once, keysend', stage: ONE_HOP, load: STREAMED },
  hops: { name: 'hops', title: '3 hops, 50 at once', stage: { hops: 3 }, load: { ...SMALL, atOnce: 50 } },
  slow: {
    name: 'slow',
    title: '1 hop, 100 at once, 5 ms more for a sync',
    stage: { hops: 1, syncDelayMs: 5 },
    load: SMALL,
    isRunnelOnly: true,
  },
  busyDistant: { name: 'distant', title: 'a distant peer, 100 at once', stage: DISTANT, load: SMALL },
  idleDistant: { name: 'distant', title: 'a distant peer, one alone', stage: DISTANT, load: DISTANT_ALONE },
  busyRouter: { name: 'router', title: 'a router, 100 at once', stage: ROUTER, load: { ...SMALL, isBothWays: true } },
  idleRouter: { name: 'router', title: 'a router, one alone', stage: ROUTER, load: ALONE },
} as const satisfies Record<string, Row>;

export const DEFAULT_ROWS = ['small', 'alone', 'hops', 'slow', 'router'];
