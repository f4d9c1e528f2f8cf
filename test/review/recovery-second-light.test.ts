/** Made by a model. Flips one bit in a light node's headers, beside a newer checkpoint, a reorg and a retarget. */
import { expect, it, onTestFinished } from 'vitest';
import { readHeader, type Header } from '../../protocols/bitcoin/header.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import type { BlockRef } from '../../src/bitcoin/chain/chain.ts';
import { requiredBits } from '../../src/bitcoin/light/header-rules.ts';
import { HeaderStore } from '../../src/bitcoin/light/header-store.ts';
import { BITCOIN_NETWORKS, type BitcoinNetwork } from '../../src/bitcoin/light/networks.ts';
import { lightChainMigrations } from '../../src/bitcoin/light/schema.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { LightWorld, TIP_HEIGHT } from '../harness/chain/light-world.ts';

const { regtest, main } = BITCOIN_NETWORKS;

function flip(database: Database, height: number, byte: number): void {
  const { bytes } = database.get<{ bytes: Uint8Array }>('SELECT bytes FROM headers WHERE height = ?', height)!;
  database.run('UPDATE headers SET bytes = ? WHERE height = ?', bytes.with(byte, bytes[byte]! ^ 1), height);
}

function headersAfter(first: string, count: number, fill: (view: DataView, place: number) => void = () => {}) {
  const headers: Header[] = [];
  for (let hash = first; headers.length < count; hash = headers.at(-1)!.hash) {
    const bytes = new Uint8Array(80);
    bytes.set(bytesOf(hash).toReversed(), 4);
    fill(new DataView(bytes.buffer), headers.length);
    headers.push(readHeader(bytes));
  }
  return headers;
}

/** Returns the true headers, by height, as an earlier run has fetched them. */
async function trueHeaders(): Promise<Header[]> {
  const world = new LightWorld();
  for (let count = 0; count < 3; count++) world.peer();
  world.start();
  await world.expectTruth();
  const rows = world.database.all<{ bytes: Uint8Array }>('SELECT bytes FROM headers ORDER BY height');
  return rows.map(({ bytes }) => readHeader(bytes));
}

/** Starts with these headers, and follows the chain from the last of them, which is the node's tip. */
async function restart(headers: readonly Header[], flippedHeight: number | undefined, network = regtest) {
  const world = new LightWorld();
  world.database.migrate('light-chain', lightChainMigrations);
  new HeaderStore(world.database, regtest).replaceAbove(0, headers.slice(1));
  if (flippedHeight !== undefined) flip(world.database, flippedHeight, 40);
  for (let count = 0; count < 3; count++) world.peer();
  world.start({ network });
  await world.outcome(world.light.ready());
  const errors: string[] = [];
  let tip: BlockRef = { height: headers.length - 1, hash: headers.at(-1)!.hash };
  world.light.follow(
    tip,
    async (event) => void (tip = event.type === 'blockConnected' ? event.block : event.below),
    ({ message }) => void errors.push(message),
  );
  const { hash } = world.truth.chain.state.tip;
  await world.until('the follower is at the tip', () => errors.length > 0 || tip.hash === hash);
  return errors;
}

const CASES = [
  ['no flip (control)', undefined],
  ['a flipped bit in an old header', 50],
] as const;

it.each(CASES)('undoes a reorg that happened while the node was down, with %s', async (_, flippedHeight) => {
  const common = (await trueHeaders()).slice(0, TIP_HEIGHT - 4);
  const stale = headersAfter(common.at(-1)!.hash, 1, (view) => view.setUint32(72, regtest.easiestBits, true));
  expect(await restart([...common, ...stale], flippedHeight)).toEqual([]);
});

it.each(CASES)('catches up from a tip below the checkpoint of a newer version, with %s', async (_, flippedHeight) => {
  const headers = await trueHeaders();
  const network = { ...regtest, checkpoint: { height: 115, header: hexOf(headers[115]!.bytes) } };
  expect(await restart(headers.slice(0, 109), flippedHeight, network)).toEqual([]);
});

function emptyStore(network: BitcoinNetwork) {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('light-chain', lightChainMigrations);
  return { database, store: new HeaderStore(database, network) };
}

it("expects the true difficulty after a bit of the period's first header has flipped in a running node", () => {
  const { database, store } = emptyStore(main);
  const { height, hash } = store.tip;
  const { time, bits } = store.at(height)!;
  const headers = headersAfter(hash, 2_015, (view, place) => {
    view.setUint32(68, time + 600 * (place + 1), true);
    view.setUint32(72, bits, true);
  });
  store.replaceAbove(height, headers);
  const required = () => requiredBits(main, time + 600 * 2_016, height + 2_016, (at) => store.at(at));
  const trueBits = required();
  // The time is off by 256 seconds. `HeaderSync` bans each peer whose header has other bits than it expects.
  flip(database, height, 69);
  expect(required()).toBe(trueBits);
});

it('keeps the headers below a damaged one, so that it need not fetch them all again', () => {
  const { database, store } = emptyStore(regtest);
  store.replaceAbove(0, headersAfter(store.tip.hash, 3_000));
  flip(database, 3_000, 40);
  expect(new HeaderStore(database, regtest).tip.height).toBeGreaterThanOrEqual(2_999);
});
