import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { ChainRpcError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { Mempool } from '../../../../src/bitcoin/chain/mempool.ts';
import { TxidList } from '../../../../src/bitcoin/chain/txid-list.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const txidOf = (number: number): string => hexOf(sha256(Buffer.from(String(number))));

it('finds exactly the new txids, in any order and however the response is cut', () => {
  const ids = Array.from({ length: 80 }, (_, number) => txidOf(number));
  const lists = fc.array(fc.oneof(fc.subarray(ids), fc.shuffledSubarray(ids)), { maxLength: 4 });
  const property = fc.property(lists, fc.integer({ min: 1, max: 400 }), fc.constantFrom(0, 1), (all, cut, indent) => {
    const list = new TxidList();
    for (const [round, txids] of all.entries()) {
      const json = Buffer.from(JSON.stringify({ result: txids, error: null, id: round }, undefined, indent));
      const pieces = Array.from({ length: Math.ceil(json.length / cut) }, (_, at) =>
        json.subarray(at * cut, (at + 1) * cut),
      );
      expect(list.replace(pieces)).toEqual(txids.filter((txid) => !all[round - 1]?.includes(txid)));
      expect(ids.filter((txid) => list.has(txid))).toEqual(ids.filter((txid) => txids.includes(txid)));
    }
  });
  fc.assert(property, { seed: 96, numRuns: 200 });
});

/** Watches a backend that takes `listingMs` for its list, and 100 ms for a batch of transactions. */
function watching(txids: string[], listingMs = 0) {
  const clock = new VirtualClock(0);
  const seen = { listedAtMs: [] as number[], fetched: [] as unknown[], isDown: false };
  const after = (delayMs: number) => new Promise<void>((resolve) => clock.setTimer(delayMs, resolve));
  const call = async (method: string, [txid]: readonly unknown[] = []) => {
    if (method === 'getrawmempool') return (seen.listedAtMs.push(clock.now()), after(listingMs).then(() => txids));
    await after(100);
    if (seen.isDown) throw new ChainUnavailableError('down');
    seen.fetched.push(txid);
    if (txid === txidOf(7)) throw new ChainRpcError(-5, 'No such mempool transaction');
    return '02000000000000000000';
  };
  const listener = { wants: () => false, onNews: async () => true, onError() {} };
  void new Mempool({ rpc: { call }, clock, pollIntervalMs: 1_000 }).watch(listener, new AbortController().signal);
  return { clock, seen };
}

it('lists less often on a slow connection', async () => {
  const { clock, seen } = watching([], 1_000);
  await clock.run({ untilMs: clock.now() + 50_000 });
  expect(seen.listedAtMs).toEqual([0, 20_000, 40_000]);
});

it('lists a long mempool less often', async () => {
  const { clock, seen } = watching(Array.from({ length: 30_000 }, (_, number) => txidOf(number)));
  await clock.run({ untilMs: 4_000 });
  expect(seen.listedAtMs.map((atMs) => Math.floor(atMs / 1_000))).toEqual([0, 3]);
});

it('fetches each transaction once, new ones before the backlog, and loses none to an outage', async () => {
  const txids = Array.from({ length: 3_000 }, (_, number) => txidOf(number));
  const { clock, seen } = watching(txids);
  await clock.run({ untilMs: clock.now() + 1_000 });
  txids.push(txidOf(-1));
  await clock.run({ untilMs: clock.now() + 1_500 });
  expect([seen.fetched.includes(txidOf(-1)), seen.fetched.length < 2_000]).toEqual([true, true]);
  seen.isDown = true;
  await clock.run({ untilMs: clock.now() + 10_000 });
  seen.isDown = false;
  await clock.run({ untilMs: clock.now() + 20_000 });
  expect(seen.fetched.toSorted()).toEqual(txids.toSorted());
});
