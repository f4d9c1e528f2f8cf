import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { ReserveStore } from '../../../../src/lightning/fees/reserve-store.ts';
import { UnbackedLimit } from '../../../../src/lightning/fees/unbacked-limit.ts';
import { bytes, channelsOf, fakeChannel, FUNDING, transactionOf } from '../../../harness/chain/fakes.ts';
import { fake, fakeAlarms, thrownBy, type Fake } from '../../../harness/fakes.ts';

const commitment = transactionOf([FUNDING]);
const closed = fakeChannel({
  fundingSpend: { transaction: commitment.toBuffer() },
  outputs: [{ spend: { txid: bytes(7) } }, {}],
});
const deposit = (receivedSat: bigint, more = {}) => ({ txid: 'deposit', receivedSat, spentSat: 0n, ...more });

/** Each HTLC has its deadline at height 100. */
function setUp(amountsSat: bigint[], maxUnbackedSat = 250_000n) {
  const [database, alarms] = [openDatabase({ path: ':memory:' }), fakeAlarms()];
  const htlcs = amountsSat.map((sat, id) => ({ key: `1/${id}`, amountMsat: sat * 1_000n, deadline: 100 }));
  const world = fake({ height: 99, movements: {} });
  const started = () =>
    new UnbackedLimit(
      fake({
        maxUnbackedSat,
        alarms,
        store: new ReserveStore(database),
        channels: channelsOf([closed]),
        streams: { all: () => [] },
        wallet: () => ({ reports: { movementsAt: (height: number) => world.movements[height] ?? [] } }),
        atStake: () => htlcs,
        height: () => world.height,
      }),
    );
  const limit = started();
  /** Runs a turn at this height, and returns the limit after it. */
  function turn(height: number, movements: Fake[] = [], of = limit): bigint {
    world.height = height;
    world.movements[height] = movements;
    of.persist();
    of.committed();
    return of.sat;
  }
  return { limit, started, turn, htlcs, database, alarms: () => Object.keys(alarms.raised) };
}

describe('the unbacked limit', () => {
  it.each([
    [[9_999n], 240_001n, []],
    [[10_000n], 0n, ['unbacked_stopped wallet']],
    [[5_000n, 5_000n], 0n, ['unbacked_stopped wallet']],
  ])('after HTLCs of %s sat have missed their deadline is %s sat, also after a restart', (amountsSat, sat, raised) => {
    const { turn, started, alarms, htlcs } = setUp(amountsSat);
    expect([turn(99), turn(100), turn(101), alarms()]).toEqual([250_000n, sat, sat, raised]);
    htlcs.length = 0;
    expect([turn(102), started().sat]).toEqual([sat, sat]);
  });

  it('is never negative, and raises no alarm if the owner has set it to 0', () => {
    const off = setUp([10_000n], 0n);
    expect([setUp([5_000n], 1_000n).turn(100), off.turn(100), off.alarms()]).toEqual([0n, 0n, []]);
  });

  it('is restored when the owner confirms, until another HTLC misses its deadline', () => {
    const { limit, turn, started, alarms, htlcs } = setUp([20_000n]);
    turn(100);
    expect([limit.confirm(), limit.sat, alarms()]).toEqual([20_000n, 250_000n, []]);
    expect([turn(101), started().sat, limit.confirm()]).toEqual([250_000n, 250_000n, 0n]);
    htlcs.push({ key: '2/0', amountMsat: 10_000_000n, deadline: 102 });
    expect(turn(102)).toBe(0n);
  });

  it.each([
    ['a deposit as large as the loss', deposit(20_000n), 250_000n],
    ['a smaller deposit', deposit(19_999n), 0n],
    ['our own change', deposit(50_000n, { spentSat: 51_000n }), 0n],
    ['the close of a channel', deposit(50_000n, { txid: commitment.getId() }), 0n],
    ['a sweep', deposit(50_000n, { txid: displayTxid(bytes(7)) }), 0n],
  ])('after a loss and %s', (_name, movement, sat) => {
    const { turn, alarms } = setUp([20_000n]);
    expect([turn(100), turn(101, [movement]), alarms().length]).toEqual([0n, sat, sat === 0n ? 1 : 0]);
  });

  it('is not restored by a deposit in the block of the loss, in a later turn or after a restart', () => {
    const { turn, started } = setUp([20_000n]);
    const movements = [deposit(20_000n)];
    turn(99);
    expect([turn(100, movements), turn(100, movements), turn(100, movements, started())]).toEqual([0n, 0n, 0n]);
  });

  it('notes a loss again after its turn was discarded', () => {
    const { limit, turn, database, started } = setUp([20_000n]);
    thrownBy(() =>
      database.transaction(() => {
        turn(100);
        throw new Error('discarded');
      }),
    );
    limit.reset();
    expect([limit.sat, turn(100), started().sat]).toEqual([250_000n, 0n, 0n]);
  });
});

describe('the store of the fee reserve', () => {
  it('keeps the last feerate, rounded up', () => {
    const database = openDatabase({ path: ':memory:' });
    const store = new ReserveStore(database);
    expect(store.feeratePerKw()).toBeUndefined();
    for (const feeratePerKw of [9_000, 2_500.5]) store.setFeerate(feeratePerKw);
    expect(new ReserveStore(database).feeratePerKw()).toBe(2_501);
  });

  it('counts a missed HTLC once, and never again after its confirmation', () => {
    const store = new ReserveStore(openDatabase({ path: ':memory:' }));
    for (const htlc of ['1/0', '1/0', '1/1']) store.addMissed(htlc, 7n, 1);
    expect(store.missedSat()).toBe(14n);
    store.confirmMissed();
    store.addMissed('1/0', 7n, 1);
    expect(store.missedSat()).toBe(0n);
  });
});
