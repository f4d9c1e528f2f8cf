// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import {
  BroadcastRejectedError,
  ChainUnavailableError,
  FeeEstimateUnavailableError,
} from '../../../../src/bitcoin/chain/errors.ts';
import { FeeSource } from '../../../../src/bitcoin/sweep/fee-source.ts';
import { SweepBook } from '../../../../src/bitcoin/sweep/sweep-book.ts';
import type { ChannelClaim, Sweep } from '../../../../src/bitcoin/sweep/sweep.ts';
import { Sweeper } from '../../../../src/bitcoin/sweep/sweeper.ts';
import { STEPS_PER_SLICE } from '../../../../src/common/runtime/slices.ts';
import { bytes, drained, fake, notedAlarms, notedLog, outpoint } from '../../../harness/chain/fakes.ts';
import { claimOf, commitmentOf, estimatesOf, leaving, sweepOf, weighing } from '../../../harness/sweep/fakes.ts';
import { walletWith } from '../../../harness/wallet/many-coins.ts';

function sweeping({
  light,
  split,
  schedule,
}: { light?: object; split?: Sweep; schedule?: (run: () => void) => void } = {}) {
  const database = openDatabase({ path: ':memory:' });
  const { wallet } = walletWith([500_000n, 400_000n]);
  if (split !== undefined) new SweepBook(database, wallet).make(split, undefined, () => split);
  const offered: Transaction[][] = [];
  const world = { error: undefined as Error | undefined };
  async function submitPackage(transactions: Transaction[]) {
    offered.push(transactions);
    if (world.error !== undefined) throw world.error;
  }
  const chain = {
    light,
    submitPackage,
    broadcast: (transaction: Transaction) => submitPackage([transaction]),
    feeratePerKw: vi.fn(async () => 1_000),
    floorFeeratePerKw: async () => 253,
    mempoolSpends: async () => [],
  };
  const { alarms, codes } = notedAlarms();
  const { logger, lines } = notedLog();
  const sweeper = new Sweeper(fake({ database, chain, wallet, sign: () => bytes(1, 64), alarms, logger, schedule }));
  /** Runs a round, and returns the sizes of the packages that it has offered. */
  async function round(claims: ChannelClaim[], height = 100, bumps: object[] = []) {
    offered.length = 0;
    await sweeper.update(fake({ height, claims, bumps: bumps.map((each) => ({ channelIndex: 1, ...each })) }));
    return offered.map(({ length }) => length);
  }
  return { sweeper, round, world, wallet, chain, offered, alarms, codes, lines };
}
const refusal = new BroadcastRejectedError('', 'too-long-mempool-chain');
const apart = [claimOf(1), { ...claimOf(2), isApart: true }];

describe('a round of the sweeper', () => {
  it('asks the chain nothing while there is nothing to claim', async () => {
    const { round, chain } = sweeping();
    await round([]);
    expect(chain.feeratePerKw).not.toHaveBeenCalled();
  });

  it('gives way to a newer request that comes while it waits for estimates', async () => {
    const { sweeper, round } = sweeping();
    void round([claimOf(1)]);
    expect([await round([claimOf(2)]), sweeper.status(outpoint(1))]).toEqual([[1], undefined]);
  });

  it('makes nothing once the sweeper stops', async () => {
    const { sweeper, round, offered } = sweeping();
    void round([claimOf(1)]);
    await sweeper.stop();
    expect([offered, sweeper.status(outpoint(1))]).toEqual([[], undefined]);
  });

  it('builds no further slice once the sweeper stops, and logs no error', async () => {
    const { sweeper, round, lines } = sweeping({ schedule: (run) => (void sweeper.stop(), run()) });
    const claims = Array.from({ length: STEPS_PER_SLICE + 1 }, (_, id) => ({ ...claimOf(id + 1), isApart: true }));
    expect(await round(claims)).toEqual([]);
    expect(claims.filter(({ claim }) => sweeper.status(claim.outpoint)).length).toBeLessThan(claims.length);
    expect(lines.join()).not.toContain('could not sweep');
  });

  it('offers nothing further once the sweeper stops', async () => {
    const { sweeper, round, chain } = sweeping();
    const broadcast = vi.spyOn(chain, 'broadcast').mockImplementation(async () => void sweeper.stop());
    await round(apart);
    expect(broadcast).toHaveBeenCalledTimes(1);
  });

  it.each([undefined, sweepOf([], [11])])(
    'ends when the backend does not answer, and leaves the alarms as they are (%#)',
    async (split) => {
      const { round, world, wallet, codes } = sweeping(split && { split });
      vi.spyOn(wallet, 'expects').mockReturnValue(true);
      vi.spyOn(wallet, 'isBuiltOn').mockReturnValue(true);
      world.error = refusal;
      for (const height of [100, 106]) await round(apart, height);
      world.error = new ChainUnavailableError('no answer');
      expect([await round(apart, 106), codes()]).toEqual([[1], ['broadcast_rejected']]);
      world.error = undefined;
      expect([(await round(apart, 106)).length, codes()]).toEqual([split ? 3 : 2, []]);
    },
  );

  it.each([
    ['6 blocks of refusals', undefined, refusal, 6, 'has been rejected for 6 blocks'],
    ['2 of them near a deadline', leaving(18), refusal, 2, 'has been rejected for 2 blocks'],
    ['288 blocks in the mempool', undefined, undefined, 288, 'for 288 blocks'],
  ])('raises an alarm after %s, until the claim is gone', async (_name, deadline, error, blocks, words) => {
    const { round, world, alarms, codes } = sweeping();
    world.error = error;
    for (const height of [100, 99 + blocks]) await round([claimOf(1, { deadline })], height);
    expect(codes()).toEqual([]);
    await round([claimOf(1, { deadline })], 100 + blocks);
    expect(alarms.list()).toMatchObject([{ message: expect.stringContaining(words) }]);
    await round([], 400);
    expect(codes()).toEqual([]);
  });

  it('forgets the refusals of a claim that was gone', async () => {
    const { round, world, codes } = sweeping();
    world.error = refusal;
    await round([claimOf(1)]);
    await round([], 101);
    await round([claimOf(1)], 106);
    expect(codes()).toEqual([]);
  });
});

describe('a commitment is offered', () => {
  const zeroFee = { commitment: weighing(1_000, 1, 3), anchor: undefined };
  const onSplice = (feeSat: bigint) => ({ anchor: undefined, feeSat: 1_000n, splice: { weight: 1_000, feeSat } });

  it.each([
    ['once, together with its CPFP transaction', {}, [2]],
    ['not if the mempool has it, so that its CPFP transaction goes alone', { isInMempool: true }, [1]],
    ['alone if it has no anchor of ours', { anchor: undefined, feeSat: 0n }, [1]],
    ['alone in version 3 if it pays the floor', { ...zeroFee, feeSat: 253n }, [1]],
    ['not below that', { ...zeroFee, feeSat: 252n }, []],
    ['alone on a splice that pays enough', onSplice(1_000n), [1]],
    ['not on a slower one', onSplice(999n), []],
    ['not on any splice in version 3', { ...onSplice(1_000n), ...zeroFee }, []],
  ])('%s', async (_name, members, packages) => {
    expect(await sweeping().round([], 100, [{ bump: commitmentOf(1, members) }])).toEqual(packages);
  });

  it("in the same block, if the mempool rejects the CPFP transaction for the peer's commitment", async () => {
    const { round, world, offered } = sweeping();
    world.error = refusal;
    const replacement = commitmentOf(1, { displacedSat: 300n });
    await round([], 100, [{ bump: commitmentOf(2, { ownTxid: replacement.ownTxid, isInMempool: true }), replacement }]);
    await drained();
    expect(offered.slice(0, 2).map(([first]) => first === replacement.commitment)).toEqual([false, true]);
  });

  it.each([
    [undefined, false],
    [claimOf(2).claim, true],
  ])('with a CPFP transaction that our own anchor stands for (%#)', async (balance, takesBalance) => {
    const { sweeper, round } = sweeping();
    const ownTxid = displayTxid(bytes(9));
    await round([], 100, [{ bump: commitmentOf(1, { ownTxid, balance }) }]);
    expect([sweeper.status(outpoint(9))?.firstHeight, sweeper.takesBalance(ownTxid)]).toEqual([100, takesBalance]);
  });
});

describe("the owner's fee bump", () => {
  it('finds nothing before the first round, or for another transaction', async () => {
    const { sweeper, round } = sweeping();
    const answers = async () => [await sweeper.raiseFee('other', 2_000), await sweeper.estimateRaise('other', 2_000)];
    expect(await answers()).toEqual([undefined, undefined]);
    await round([claimOf(1)]);
    expect(await answers()).toEqual([undefined, undefined]);
  });

  it.each([
    [undefined, undefined],
    [refusal, expect.stringContaining('too-long')],
  ])('is offered at once, and tells of a refusal (%#)', async (error, words) => {
    const { sweeper, round, world, offered } = sweeping();
    await round([claimOf(1)]);
    world.error = error;
    const raised = await sweeper.raiseFee(sweeper.status(outpoint(1))!.txid, 2_000);
    expect([raised?.refusal, offered.at(-1)![0]!.getId()]).toEqual([words, raised?.sweep.txid]);
  });

  it.each([
    [{}, [1, 2, 2, 1]],
    [{ splice: { weight: 4, feeSat: 9n, hasPeerPart: true } }, [1]],
  ])(
    "of a light node also pays for the rival commitment, unless that is on a peer's splice (%#)",
    async (members, anchors) => {
      const { sweeper, round, offered } = sweeping({ light: { fateOf: async () => 'unknown' } });
      const bump = commitmentOf(1);
      await round([], 100, [{ bump, other: commitmentOf(2, { ownTxid: bump.ownTxid, ...members }) }]);
      await drained();
      offered.length = 0;
      expect((await sweeper.raiseFee(bump.ownTxid, 5_000))?.refusal).toBeUndefined();
      expect(offered.map(([, child]) => child!.ins[0]!.hash[0])).toEqual(anchors);
    },
  );
});

it('estimates are asked for once in a block, are 10 sat/vB at first, and stay while the chain has none', async () => {
  const feeratePerKw = vi.fn(async (_target: number): Promise<number> =>
    Promise.reject(new FeeEstimateUnavailableError(2)),
  );
  const source = new FeeSource({ feeratePerKw }, notedLog().logger);
  feeratePerKw.mockResolvedValueOnce(700);
  for (const height of [100, 100, 101])
    expect(await source.estimates(height)).toEqual({ ...estimatesOf(2_500), 2: 700 });
  expect(feeratePerKw).toHaveBeenCalledTimes(10);
  feeratePerKw.mockRejectedValue(new ChainUnavailableError('no answer'));
  expect(await source.estimates(102)).toBeUndefined();
});
