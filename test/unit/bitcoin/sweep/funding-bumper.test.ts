import { describe, expect, it, vi } from 'vitest';
import { BroadcastRejectedError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { BudgetExceededError } from '../../../../src/bitcoin/sweep/errors.ts';
import { FundingBumper } from '../../../../src/bitcoin/sweep/funding-bumper.ts';
import { WalletError } from '../../../../src/bitcoin/wallet/errors.ts';
import { RoundAlarms } from '../../../../src/common/alarms/round-alarms.ts';
import { fake, notedAlarms, notedLog, outpoint, outputOf, transactionOf } from '../../../harness/chain/fakes.ts';
import { estimatesOf, leaving } from '../../../harness/sweep/fakes.ts';

const funding = transactionOf([outpoint(7)]);
const child = transactionOf([outputOf(funding)]);
const stake = (blocks: number, valueAtStakeSat = 200_000n, txid = 'funding', channelIndex = 1) => ({
  channelIndex,
  txid,
  valueAtStakeSat,
  deadline: leaving(blocks),
});

/** The funding transaction pays 288 sat at 1,000 sat/kw, and weighs 1,000 together with a CPFP transaction. */
function paying(light?: object) {
  const { alarms, codes } = notedAlarms();
  const waiting = { weight: 288, feeSat: 288n, feeratePerKw: 1_000, numAncestors: 0, firstAncestors: [] as string[] };
  const world = { estimate: 5_000, others: {}, maxFeerate: Infinity, error: new Error('a fault'), isStopped: false };
  const bumps: [string, number, bigint][] = [];
  const wallet = {
    waitingPackage: vi.fn((): object | undefined => waiting),
    bumpTransaction(txid: string, feeratePerKw: number, { budgetSat }: { budgetSat: bigint }) {
      if (feeratePerKw > world.maxFeerate) throw world.error;
      bumps.push([txid, feeratePerKw, budgetSat]);
      return { transaction: child };
    },
    unconfirmedTransactions: () => [funding, child],
    isBuiltOn: vi.fn(() => false),
    undoBump: vi.fn(),
  };
  const chain = { light, broadcast: vi.fn(async () => {}), submitPackage: vi.fn(async () => {}) };
  const payer = new FundingBumper(fake({ wallet, chain, alarms: new RoundAlarms(alarms), logger: notedLog().logger }));
  async function pay(fundingBumps: ReturnType<typeof stake>[], height = 100) {
    payer.keepOnly(fundingBumps);
    await payer.pay(fundingBumps, height, { ...estimatesOf(world.estimate), ...world.others }, () => world.isStopped);
    return bumps.splice(0);
  }
  return { pay, world, waiting, wallet, chain, codes };
}
const refusal = new BroadcastRejectedError('', 'too-long-mempool-chain');

describe('an unconfirmed funding transaction on which HTLCs depend', () => {
  it('is fee-bumped once for all its channels, in the order of the earliest deadlines', async () => {
    const { pay, codes } = paying();
    const bumps = await pay([stake(30, 200_000n, 'other'), stake(40), stake(0, 100_000n, 'funding', 2)]);
    expect(bumps).toEqual([
      ['funding', 5_000, 150_000n],
      ['other', 5_000, 100_000n],
    ]);
    expect(codes()).toEqual(['deadline_missed', 'deadline_missed']);
  });

  it('pays for the next block at once if it has an unconfirmed parent, since an eviction could not be undone', async () => {
    const { pay, world, waiting } = paying();
    world.others = { 6: 1_000, 12: 1_000, 36: 1_000, 144: 1_000 };
    expect(await pay([stake(40)])).toEqual([]);
    waiting.numAncestors = 1;
    expect(await pay([stake(40)])).toEqual([['funding', 5_000, 100_000n]]);
    expect(await pay([stake(40, 6_000n)])).toEqual([['funding', 3_288, 3_000n]]);
  });

  it('is left alone if it pays enough, or the node stops', async () => {
    for (const change of [{ estimate: 1_252 }, { isStopped: true }]) {
      const { pay, world, codes } = paying();
      Object.assign(world, change);
      expect([await pay([stake(1)]), codes()]).toEqual([[], []]);
    }
  });

  it('pays up to half of the HTLCs at the deadline, counted from when they came to depend on it', async () => {
    const { pay } = paying();
    await pay([stake(10)]);
    expect(await pay([stake(10), stake(99, 0n, 'other')], 110)).toEqual([['funding', 100_288, 100_000n]]);
    await pay([]);
    expect(await pay([stake(10)], 110)).toEqual([['funding', 5_000, 100_000n]]);
  });

  it.each([
    [9_424n, 18, 1_000, []],
    [9_422n, 18, 1_000, ['fee_budget_exceeded']],
    [9_422n, 19, 1_000, []],
    [100n, 18, 5_000, []],
  ])(
    'raises an alarm if %i sat cannot pay the estimate with %i blocks left, at %i sat/kw',
    async (stakeSat, blocks, feeratePerKw, expected) => {
      const { pay, codes, waiting } = paying();
      waiting.feeratePerKw = feeratePerKw;
      await pay([stake(blocks, stakeSat)]);
      expect(codes()).toEqual(expected);
    },
  );

  it('raises an alarm if another wallet made it', async () => {
    const { pay, wallet, codes } = paying();
    wallet.waitingPackage.mockReturnValue(undefined);
    expect([await pay([stake(10)]), codes()]).toEqual([[], ['unconfirmed']]);
  });

  it.each([
    [new BudgetExceededError(2n, 1n), [2_000], []],
    [new WalletError('insufficient_funds', 'too little'), [2_000], ['no_fee_coins']],
    [new WalletError('fee_too_low', 'pays as much'), [], []],
    [new WalletError('transaction_too_large', 'too large'), [], ['unconfirmed']],
  ])('pays less if the budget or the UTXOs allow no more (%s)', async (error, rates, expected) => {
    const { pay, world, codes } = paying();
    Object.assign(world, { error, maxFeerate: 2_500 });
    expect([(await pay([stake(10)])).map(([, rate]) => rate), codes()]).toEqual([rates, expected]);
  });

  it('hides no fault of the wallet', async () => {
    const { pay, world } = paying();
    world.maxFeerate = 0;
    await expect(pay([stake(10)])).rejects.toThrow('a fault');
  });
});

describe('the CPFP transaction of a funding transaction', () => {
  it.each([
    ['goes alone', undefined, undefined, [1, 0]],
    ['goes with its parent if it is refused alone', undefined, refusal, [1, 1]],
    ['is kept if the backend does not answer', undefined, new ChainUnavailableError('no answer'), [1, 0]],
    ['always goes with its parent from a light node', {}, undefined, [0, 1]],
  ])('%s', async (_name, light, error, calls) => {
    const { pay, chain, wallet, codes } = paying(light);
    if (error !== undefined) chain.broadcast.mockRejectedValue(error);
    await pay([stake(10)]);
    expect([chain.broadcast.mock.calls.length, chain.submitPackage.mock.calls.length]).toEqual(calls);
    expect([wallet.undoBump.mock.calls, codes()]).toEqual([[], []]);
  });

  it.each([
    [false, 1],
    [true, 0],
  ])(
    'is forgotten if it is refused, unless it is built on (%s), and the ancestors go first',
    async (isBuiltOn, undone) => {
      const { pay, chain, wallet, waiting, codes } = paying({});
      Object.assign(waiting, { numAncestors: 3, firstAncestors: ['ancestor'] });
      chain.submitPackage.mockRejectedValueOnce(refusal);
      wallet.isBuiltOn.mockReturnValue(isBuiltOn);
      expect(await pay([stake(10)])).toEqual([
        ['funding', 5_000, 100_000n],
        ['ancestor', 5_000, 25_000n],
      ]);
      expect([wallet.undoBump.mock.calls.length, codes()]).toEqual([undone, ['broadcast_rejected']]);
    },
  );
});
