import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, vi } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { BroadcastRejectedError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { contestedUtxos, DualFundingWatch } from '../../../../src/lightning/chain/dual-funding-watch.ts';
import { outbiddingBudgetSat, reclaimFees } from '../../../../src/lightning/chain/reclaiming.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  attemptOf,
  channelsOf,
  drained,
  fake,
  fakeChannel,
  FUNDING,
  FUNDING_SCRIPT,
  notedEvents,
  notedLog,
  outpoint,
  p2wpkhOf,
  transactionOf,
  UNCONFIRMED,
} from '../../../harness/chain/fakes.ts';

const [SMALL, LARGE] = [
  { ...outpoint(11), amountSat: 400_000n },
  { ...outpoint(12), amountSat: 700_000n },
];
const named = ({ txid, outputIndex }: typeof FUNDING) => ({ txid: displayTxid(txid), outputIndex });
const contribution = { amountSat: 1_000_000n, inputs: [SMALL, LARGE], outputs: [] };
const shared = transactionOf([SMALL, LARGE, outpoint(13)], [FUNDING_SCRIPT]);

const opening = (attempts = [attemptOf(shared, { contribution })], members: object = {}, data: object = {}) =>
  fakeChannel(
    { ...UNCONFIRMED, isOpener: true, openingAttempts: attempts, ...data },
    { lifecycle: 'confirming', ...members },
  );
const inState = (funding: unknown) => opening([], { value: { lifecycle: 'confirming', funding } });

/** The wallet's reclaim transaction weighs 328, so it pays 328 sat at the estimate, and 83 sat for its relay. */
function watching(channel: LiveChannel, light?: object) {
  const recorded: Transaction[] = [];
  const offeredSat: bigint[] = [];
  const world = { height: 0, mempool: [shared], acceptedSat: 0n, unspent: [SMALL, LARGE], feeratePerKw: 1_000 };
  const wallet = {
    release: vi.fn(),
    reserveUtxos: vi.fn(),
    listUnspent: () => world.unspent.map(named),
    utxoSat: () => LARGE.amountSat,
    buildSplit({ feeratePerKw, minFeeSat }: { feeratePerKw: number; minFeeSat: (weight: number) => bigint }) {
      const feeSat = BigInt(Math.max((328 * feeratePerKw) / 1_000, Number(minFeeSat(328))));
      return {
        transaction: Object.assign(transactionOf([LARGE], undefined, LARGE.amountSat - feeSat), {
          locktime: world.height,
        }),
      };
    },
    recordWithdrawal: ({ transaction }: { transaction: Transaction }) => recorded.push(transaction),
    abandonUnlessSpent: () => recorded.pop(),
    expects: (txid: string) => recorded.some((each) => each.getId() === txid),
    history: { spenderOf: () => recorded.at(-1)?.getId() },
    unconfirmedTransactions: () => recorded,
    isPaidBy: vi.fn(() => true),
    isBuiltOn: vi.fn(() => false),
  };
  const broadcast = vi.fn(async (transaction: Transaction) => {
    offeredSat.push(LARGE.amountSat - transaction.outs[0]!.value);
    if (offeredSat.at(-1)! < world.acceptedSat)
      throw new BroadcastRejectedError(transaction.getId(), 'insufficient fee');
    recorded.splice(0, Infinity, transaction);
  });
  const chain = {
    light,
    mempoolSpends: async () => world.mempool,
    feeratePerKw: vi.fn(async () => world.feeratePerKw),
  };
  const clock = new VirtualClock();
  const { logger, lines } = notedLog();
  const { submit, types } = notedEvents();
  const alarms = { raise: vi.fn(), clear: vi.fn() };
  const fundings = new DualFundingWatch(
    fake({
      channels: channelsOf([channel]),
      wallet,
      chain,
      funding: { broadcast },
      tasks: new Tasks(clock),
      logger,
      alarms,
      irrevocableDepth: 100,
      submit,
    }),
  );
  async function after(waited: number) {
    await fundings.watch((world.height = 100 + waited));
    return offeredSat.splice(0);
  }
  const hasFailed = () => lines.some((line) => line.includes('could not yet reclaim'));
  const changed = (now: LiveChannel, before: unknown = 'confirming') =>
    fundings.changed(now, fake({ lifecycle: before }));
  return { changed, after, alarms, world, wallet, chain, broadcast, recorded, offeredSat, clock, types, hasFailed };
}

describe('a dual funding whose signatures the peer withholds', () => {
  const withheld = (members: object = {}) =>
    attemptOf(shared, { contribution, remoteSignatures: undefined, signsFirst: true, localSignatures: {}, ...members });

  it('raises an alarm after 36 blocks, which ends when the transaction confirms', async () => {
    const { after, changed, alarms } = watching(opening([withheld()]));
    await after(35);
    expect(alarms.raise).not.toHaveBeenCalled();
    await after(36);
    const [[code, key, { message }]] = alarms.raise.mock.calls as [[string, string, { message: string }]];
    expect([code, message]).toEqual(['unconfirmed', expect.stringContaining(shared.getId())]);
    expect(alarms.clear).not.toHaveBeenCalled();
    changed(fakeChannel());
    expect(alarms.clear).toHaveBeenCalledWith(code, key);
  });

  it.each([
    ['the peer has signed an earlier attempt', [attemptOf(shared, { contribution }), withheld()]],
    ['it was double-spent', [withheld({ rival: { blockHeight: 110, isDeep: false } })]],
    ['we have not contributed', [withheld({ contribution: { ...contribution, inputs: [] } })]],
  ])('raises none of its own if %s', async (_name, attempts) => {
    const { after, alarms } = watching(opening(attempts));
    await after(36);
    expect(alarms.raise).not.toHaveBeenCalled();
  });
});

describe('a dual funding that stalls before we have signed', () => {
  it.each([
    ['negotiating', 60_000],
    [{ signing: 'awaitingCommitment' }, 1_800_000],
    [{ signing: 'awaitingSignatures' }, 1_800_000],
  ])('is aborted in %j after %i ms, however often the peer sends something', (state, patienceMs) => {
    const { changed, clock, types } = watching(inState(state));
    changed(inState(state));
    clock.advance(patienceMs - 1);
    changed(inState(state));
    expect(types()).toEqual([]);
    clock.advance(1);
    expect(types()).toEqual(['abortSplice']);
  });

  it('has its time counted after a restart too, but not before the channel is stored', async () => {
    const stored = watching(inState('negotiating'));
    const unstored = watching(Object.assign(inState('negotiating'), { lifecycle: 'opening' }));
    for (const { after } of [stored, unstored]) await after(0);
    expect([stored.clock.pending, unstored.clock.pending]).toEqual([1, 0]);
  });

  it.each([
    ['is signed', inState('pending'), 0],
    ['has ended', Object.assign(inState('negotiating'), { isEnded: true }), 1],
    ['is locked', fakeChannel(), 1],
  ])('is not aborted once it %s, and its UTXOs are freed once if it needs them no more', (_name, later, releases) => {
    const { changed, clock, wallet } = watching(later);
    for (const channel of [inState('negotiating'), later, later]) changed(channel);
    expect([clock.pending, wallet.release.mock.calls.length]).toEqual([0, releases]);
  });
});

it.each([
  ['the estimate and its budget', [400_000n, 700_000n], 50_000, 10_000n],
  ['half of the locked UTXOs', [8_800n], 10_000, 4_400n],
  ['what leaves an output of the largest one', [600n, 734n, 700n], 1_000, 440n],
  ['no less than nodes relay', [300n], 253, 6n],
])('a reclaim transaction pays %s', (_name, amountsSat, feeratePerKw, budgetSat) => {
  const inputs = amountsSat.map((amountSat) => ({ amountSat }));
  expect(reclaimFees(fake({ ...contribution, inputs }), 0, 50_000)).toEqual({ feeratePerKw, budgetSat });
});

describe('a signed dual funding', () => {
  const alone = opening([attemptOf(transactionOf([SMALL, LARGE]), { contribution })]);

  it.each([
    ['stays for 143 blocks in the mempool', opening(), [shared], 143, []],
    ['is outbid after 144', opening(), [shared], 144, [1_083n]],
    ['may be missing for 5 blocks', opening(), [], 5, []],
    ['is double-spent at the estimate after 6', opening(), [], 6, [328n]],
    ['stays if the peer has no input in it', alone, [], 144, []],
    ['stays once it is confirmed', opening(undefined, { isConfirmed: true }), [], 144, []],
  ])('%s', async (_name, channel, mempool, waited, feesSat) => {
    const { after, world, types, hasFailed } = watching(channel);
    world.mempool = mempool;
    expect([await after(waited), types(), hasFailed()]).toEqual([feesSat, [], false]);
  });

  it('is taken to be in the mempool by a light node', async () => {
    const { after } = watching(opening(), {});
    expect([await after(6), await after(144), await after(150)]).toEqual([[], [1_083n], [1_707n]]);
  });

  it('is outbid by the fee of the attempt in the mempool, not of a later one', async () => {
    const later = attemptOf(transactionOf([SMALL, LARGE]), { contribution, feeSat: 9_000n });
    expect(await watching(opening([attemptOf(shared, { contribution }), later])).after(144)).toEqual([1_083n]);
  });

  it.each([
    ['confirming', 'failed', [1_083n]],
    ['failed', 'failed', []],
    ['confirming', 'confirming', []],
  ])('is outbid at once when its channel fails (%s to %s)', async (before, lifecycle, feesSat) => {
    const channel = opening(undefined, { lifecycle });
    const { changed, offeredSat } = watching(channel);
    changed(channel, before);
    await drained();
    expect(offeredSat).toEqual(feesSat);
  });

  it('stays if it confirms while the chain is asked, or if the wallet has spent one of its UTXOs', async () => {
    const channel = opening();
    const [confirmed, spent] = [watching(channel), watching(opening())];
    confirmed.chain.feeratePerKw.mockImplementation(async () => Object.assign(channel, { isConfirmed: true }).index);
    spent.world.unspent = [LARGE];
    expect([await confirmed.after(144), await spent.after(144)]).toEqual([[], []]);
  });

  it.each([
    [false, [1_083n], [[[named(SMALL)], 'splice-1']]],
    [true, [], []],
  ])(
    'that a reorg has removed is outbid, unless the wallet builds on it (%s)',
    async (isBuiltOn, feesSat, reserved) => {
      const { after, recorded, world, wallet } = watching(opening());
      recorded.push(shared);
      world.unspent = [];
      wallet.isBuiltOn.mockReturnValue(isBuiltOn);
      expect([await after(144), wallet.reserveUtxos.mock.calls]).toEqual([feesSat, reserved]);
    },
  );

  it('has UTXOs of ours at stake until it is confirmed', () => {
    expect(contestedUtxos(fake(channelsOf([opening(), opening(undefined, { isConfirmed: true })])))).toEqual([
      named(LARGE),
      named(SMALL),
    ]);
  });
});

describe('a reclaim transaction', () => {
  it.each([
    ['rises by half until the mempool takes it', [shared], 2_000n, [1_083n, 1_707n, 2_643n], false],
    [
      'stops at 1% of our contribution',
      [shared],
      20_000n,
      [1_083n, 1_707n, 2_643n, 4_047n, 6_153n, 9_312n, 10_000n],
      true,
    ],
    ['does not rise if the mempool has nothing to outbid', [], 2_000n, [328n], true],
  ])('%s', async (_name, mempool, acceptedSat, feesSat, isReported) => {
    const { after, world, hasFailed, recorded } = watching(opening());
    Object.assign(world, { mempool, acceptedSat });
    expect([await after(144), hasFailed(), recorded.length]).toEqual([feesSat, isReported, 1]);
  });

  it.each([0, 1])('does not rise when the backend fails to answer (after %i refusals)', async (refusals) => {
    const { after, broadcast, hasFailed } = watching(opening());
    if (refusals > 0) broadcast.mockRejectedValueOnce(new BroadcastRejectedError('', 'insufficient fee'));
    broadcast.mockRejectedValueOnce(new ChainUnavailableError('no answer'));
    await after(144);
    expect([broadcast.mock.calls.length, hasFailed()]).toEqual([refusals + 1, true]);
  });

  it.each([
    ['rises after 6 blocks while the funding transaction is in the mempool', [shared], 1_000, 6, [1_707n]],
    ['does not rise after 5', [shared], 1_000, 5, []],
    ['stays if nothing pins it', [], 1_000, 6, []],
    ['follows the estimate', [], 10_000, 6, [3_280n]],
  ])('that waits %s', async (_name, mempool, feeratePerKw, blocks, feesSat) => {
    const { after, world } = watching(opening());
    await after(144);
    Object.assign(world, { mempool, feeratePerKw });
    expect(await after(144 + blocks)).toEqual(feesSat);
  });

  it('stays once the wallet builds on it', async () => {
    const { after, wallet } = watching(opening());
    await after(144);
    wallet.isBuiltOn.mockReturnValue(true);
    expect(await after(150)).toEqual([]);
  });

  it.each([
    ['two inputs', transactionOf([LARGE, SMALL], undefined, 699_000n), true],
    ['two outputs', transactionOf([LARGE], [p2wpkhOf(1), p2wpkhOf(2)], 349_500n), true],
    ['an output of somebody else', transactionOf([LARGE], undefined, 699_000n), false],
  ])("is not confused with the owner's withdrawal that has %s", async (_name, withdrawal, isOurs) => {
    const { after, recorded, world, wallet } = watching(opening());
    recorded.push(withdrawal);
    world.unspent = [];
    wallet.isPaidBy.mockReturnValue(isOurs);
    expect(await after(144)).toEqual([]);
  });

  it.each([
    [100_000n, 1_000_000n, 143, 1_000n],
    [100_000n, 1_000_000n, 144, 2_000n],
    [100_000n, 5_000_000n, 432, 15_000n],
    [100_000n, 1_000_000n, 14_400, 100_000n],
  ])('for %i sat, with %i sat locked for %i blocks, may pay %i sat', (amountSat, lockedSat, blocks, budgetSat) => {
    expect(outbiddingBudgetSat(fake({ amountSat, inputs: [{ amountSat: lockedSat }] }), blocks)).toBe(budgetSat);
  });
});

it.each([
  ['fails while a reorg could bring an attempt back', {}, {}, 108, ['fundingUnavailable']],
  ['fails only once', {}, { lifecycle: 'failed' }, 108, []],
  ['is abandoned when the last double spend has 100 confirmations', {}, {}, 109, ['fundingDoubleSpent']],
  ['is abandoned at once if it has no funds of ours', { isOpener: false }, {}, 20, ['fundingDoubleSpent']],
  ['stays if an attempt is confirmed after all', {}, { isConfirmed: true }, 109, []],
])('a channel whose attempts are all double-spent %s', async (_name, data, members, waited, expected) => {
  const attempts = [105, 110].map((blockHeight) =>
    attemptOf(shared, { contribution, rival: { blockHeight, isDeep: true } }),
  );
  const { after, types } = watching(opening(attempts, members, data));
  expect([await after(waited), types()]).toEqual([[], expected]);
});
