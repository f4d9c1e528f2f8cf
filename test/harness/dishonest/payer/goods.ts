/** What the shop sells, and what that is worth. The paywall gets the prices, and the books count by the same list. */
import { vi } from 'vitest';
import type { Msat } from '../../../../protocols/units.ts';
import type { Meter, Price } from '../../../../src/sdk/paywall/paywall.ts';
import { turns } from '../world.ts';
import type { Order } from './moves.ts';

/** The item `rest` costs what its request says. */
export type Wish = Omit<Order, 'item'> & { readonly item: Order['item'] | 'rest'; readonly restMsat?: Msat };

/** Answers above 64 KiB are not kept for a repeated request. */
const LARGE_BYTES = 70_000;
const PARTS = 4;
const PART_BYTES = 1_000;
const PART_MS = 500;

/** Few of these prices are whole satoshis. */
export function priceOf({ tier, item, isFine, restMsat = 0n }: Wish): Exclude<Price, { price: string }> {
  const msat = (tier === 'basic' ? 1_001n : 1_200_500n) * (isFine ? 3n : 1n);
  if (item === 'rest') return { msat: restMsat };
  if (item === 'metered') return { maxMsat: msat };
  if (item === 'bytes') return { msatPerByte: msat / BigInt(PART_BYTES) };
  return item === 'seconds' ? { msatPerSecond: msat } : { msat };
}

/** Returns what a client has got if so many bytes of the answer have reached it. By default all have. */
export function worthMsat(wish: Wish, bytes = PARTS * PART_BYTES): Msat {
  const price = priceOf(wish);
  if ('msat' in price) return price.msat;
  if ('maxMsat' in price) return price.maxMsat / 2n;
  if ('msatPerByte' in price) return price.msatPerByte * BigInt(bytes);
  return (price.msatPerSecond * BigInt(Math.floor(bytes / PART_BYTES) * PART_MS)) / 1_000n;
}

/** Returns what must be signed for a request to be served to its end. */
export function neededMsat(wish: Wish): Msat {
  const price = priceOf(wish);
  return 'maxMsat' in price ? price.maxMsat : worthMsat(wish);
}

export interface Goods {
  readonly status: number;
  readonly body: string | AsyncIterable<Uint8Array>;
}

/** Does the work of a handler. */
export function make(wish: Wish, meter: Meter): Goods {
  const { item } = wish;
  if (item === 'broken') return { status: 500, body: 'broken' };
  if (item === 'bytes' || item === 'seconds') return { status: 200, body: parts(item === 'seconds' ? PART_MS : 0) };
  if (item === 'metered') meter.charge(worthMsat(wish));
  return { status: 200, body: 'x'.repeat(item === 'large' ? LARGE_BYTES : 1) };
}

async function* parts(eachMs: number): AsyncGenerator<Uint8Array> {
  for (let part = 0; part < PARTS; part++) {
    await turns(1);
    // A faked timer that another one sets is due a millisecond later at the earliest, as the end of a pause is.
    vi.advanceTimersByTime(eachMs).advanceTimersByTime(1);
    yield new Uint8Array(PART_BYTES);
  }
}
