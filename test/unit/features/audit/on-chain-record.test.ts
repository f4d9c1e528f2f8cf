import { Transaction } from 'bitcoinjs-lib';
import { expect, it, vi } from 'vitest';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { scidFromParts } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import type { ShownChannel } from '../../../../src/api/answers/channels/shown-channel.ts';
import type { BlockRef, Chain } from '../../../../src/bitcoin/chain/chain.ts';
import { BlockPrunedError } from '../../../../src/bitcoin/chain/errors.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import type { OnChainRecord } from '../../../../src/features/audit/header.ts';
import { LIGHT_DOWNLOADS, MAX_FUNDING_BYTES } from '../../../../src/features/audit/on-chain/funding-cache.ts';
import {
  EXPORT_WAIT_MS,
  MAX_FUNDING_TRANSACTIONS,
  MAX_TRACKED_BLOCKS,
  OnChainRecorder,
} from '../../../../src/features/audit/on-chain/recorder.ts';
import { Key } from '../../../harness/chain/fixtures.ts';

const [OURS, THEIRS] = [new Key(2).publicKey, new Key(3).publicKey];
const SCRIPT = fundingOutput(OURS, THEIRS).scriptPubkey;
const CAPACITY_SAT = 1_000_000n;
const TIP = 900_000;

function funding(locktime: number, { witnessBytes = 100, script = SCRIPT, value = CAPACITY_SAT } = {}): Transaction {
  const transaction = new Transaction();
  transaction.locktime = locktime;
  transaction.addInput(new Uint8Array(32).fill(1), 0);
  transaction.setWitness(0, [new Uint8Array(witnessBytes)]);
  transaction.addOutput(script, value);
  return transaction;
}

/** A channel whose funding transactions have confirmed at the heights 1, 2 and so on. */
function setUp(transactions: readonly Transaction[], { isLight = false } = {}) {
  const clock = new VirtualClock(0);
  const backend = { branch: 'a', blocks: [...transactions] as (Transaction | undefined)[] };
  const refAt = (height: number): BlockRef => ({ height, hash: height.toString(16).padStart(64, backend.branch) });
  const blockAt = vi.fn(async (height: number) => refAt(height));
  const fetchBlock = vi.fn(async ({ height }: BlockRef) => ({
    transactions: [backend.blocks[height - 1] ?? []].flat(),
  }));
  const chain = { light: isLight ? {} : undefined, blockAt, fetchBlock } as unknown as Chain;
  const recorder = new OnChainRecorder({ options: { chain, clock }, feed: { tip: refAt(TIP) } });
  const fundings = transactions.map((transaction, index) => ({
    funding: { txid: transaction.getHash(), outputIndex: 0 },
    fundingSatoshis: CAPACITY_SAT,
    remoteFundingPubkey: THEIRS,
    shortChannelId: scidFromParts({ blockHeight: index + 1, transactionIndex: 1, outputIndex: 0 }),
  }));
  const data = {
    ...fundings.at(-1),
    formerFundings: fundings.slice(0, -1),
    confirmation: { blockHeight: fundings.length },
    local: { fundingPubkey: OURS },
    remote: { fundingPubkey: THEIRS },
    outputs: [],
  };
  function record(more: Partial<Record<keyof ChannelData, unknown>> = {}, htlcs: object[] = []) {
    const channel = {
      snapshot: { value: { lifecycle: 'normal' }, data: { ...data, ...more } },
      htlcs: { rows: () => htlcs },
    };
    return recorder.recordOf(channel as unknown as ShownChannel);
  }
  return { clock, backend, blockAt, fetchBlock, record };
}

/** Names each transaction by its locktime, and each block by its height. */
const brief = (record: OnChainRecord | undefined) =>
  record && {
    fundings: record.fundingTransactions.map((bytes) => Transaction.fromBuffer(bytes).locktime),
    heights: record.blocks.map(({ height }) => height),
  };

it('leaves out a transaction that pays another script or amount, or that is not in its block', async () => {
  const other = new Key(4).script;
  const { backend, record } = setUp([funding(1), funding(2, { script: other }), funding(3, { value: 5n }), funding(4)]);
  backend.blocks[0] = funding(9);
  expect(brief(await record())).toEqual({ fundings: [4], heights: [2, 3, 4] });
});

it("uses the opener's copy for a pruned block, and asks for no older block", async () => {
  const { fetchBlock, record } = setUp([funding(1), funding(2), funding(3)]);
  fetchBlock.mockRejectedValueOnce(new BlockPrunedError('', 3));
  const fundingTransaction = funding(1).toBuffer();
  expect(brief(await record({ fundingTransaction }))).toEqual({ fundings: [1], heights: [3] });
  expect(fetchBlock).toHaveBeenCalledTimes(1);
  expect(brief(await record())).toEqual({ fundings: [1, 2, 3], heights: [1, 2, 3] });
});

it('names no block of a chain that the node has not processed, unless it has the transaction', async () => {
  const { backend, record } = setUp([funding(1)]);
  const close = { fundingSpend: { blockHeight: 20 }, foundSplices: [{ blockHeight: 10 }] };
  expect(brief(await record(close))).toEqual({ fundings: [1], heights: [1, 10, 20] });
  backend.branch = 'b';
  expect((await record(close))!.blocks.map(({ hash }) => hexOf(hash))).toEqual(['1'.padStart(64, 'b')]);
  backend.branch = 'c';
  backend.blocks = [];
  expect(await record(close)).toBeUndefined();
});

it('holds no splice if the file may end before a preimage', async () => {
  const { record } = setUp([funding(1), funding(2)]);
  const htlc = {
    details: { id: 0n, direction: 'received' },
    state: 'SENT_REMOVE_HTLC',
    removal: { kind: 'fulfilled' },
  };
  expect(brief(await record({}, [htlc]))!.fundings).toEqual([1]);
});

it('does not wait for a slow block, which then serves the next export', async () => {
  const { clock, fetchBlock, record } = setUp([funding(1), funding(2)]);
  const slow = Promise.withResolvers<{ transactions: Transaction[] }>();
  fetchBlock.mockReturnValueOnce(slow.promise);
  const first = record();
  await clock.run({ untilMs: EXPORT_WAIT_MS, maxTimers: 10 });
  expect(brief(await first)).toEqual({ fundings: [], heights: [2] });
  slow.resolve({ transactions: [funding(2)] });
  await new Promise(setImmediate);
  expect(fetchBlock).toHaveBeenCalledTimes(1);
  expect(brief(await record())!.fundings).toEqual([1, 2]);
  await record();
  expect(fetchBlock).toHaveBeenCalledTimes(2);
});

it.each([
  [true, LIGHT_DOWNLOADS.burst],
  [false, 150],
])('limits the downloads only of a light node (light: %s)', async (isLight, numDownloads) => {
  const { fetchBlock, record } = setUp([funding(1)], { isLight });
  for (let blockHeight = 1; blockHeight <= 150; blockHeight++) await record({ confirmation: { blockHeight } });
  expect(fetchBlock).toHaveBeenCalledTimes(numDownloads);
});

it('skips a transaction that is too large, and prefers the newest ones', async () => {
  const half = { witnessBytes: MAX_FUNDING_BYTES / 2 };
  const { record } = setUp([funding(1), funding(2, half), funding(3, half), funding(4, { witnessBytes: 3_990_000 })]);
  expect(brief(await record())).toEqual({ fundings: [1, 3], heights: [1, 2, 3, 4] });
});

it('stays small with 10,000 splices and sweeps in 1,932 blocks', async () => {
  const witnessBytes = MAX_FUNDING_BYTES / MAX_FUNDING_TRANSACTIONS - 101;
  const { record } = setUp(Array.from({ length: 10_001 }, (_, i) => funding(i, i > 9_900 ? { witnessBytes } : {})));
  const outputs = Array.from({ length: 2 * 966 }, (_, i) => ({ spend: { blockHeight: 800_001 + i } }));
  const made = await record({ fundingSpend: { blockHeight: 800_000 }, outputs });
  const { fundings, heights } = brief(made)!;
  expect([fundings.length, fundings.at(-1)]).toEqual([MAX_FUNDING_TRANSACTIONS, 10_000]);
  expect(heights).toHaveLength(MAX_TRACKED_BLOCKS + MAX_FUNDING_TRANSACTIONS - 1);
  expect(heights).toContain(800_000);
  expect(encodeJson(made).length).toBeLessThan(350_000);
});
