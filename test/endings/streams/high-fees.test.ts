/** Fees are fifty times higher in the last 144 blocks of a stream channel, whose nodes have the main chain's margins. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { toMsat, type Sat } from '../../../protocols/units.ts';
import { marginsOf } from '../../../src/lightning/streams/margins.ts';
import { complaintsOf } from '../../harness/streams/complaints.ts';
import { FEERATE_PER_KW, FEES_SAT, kindOf } from '../../harness/streams/endings/transactions.ts';
import { StreamPair, walletSat } from '../../harness/streams/stream-pair.ts';

const MARGINS = marginsOf('main');
const HIGH_PER_KW = 50 * FEERATE_PER_KW;
const HIGH_FEE_SAT = 50n * FEES_SAT.closing;
const CAPACITY_SAT = 200_000n;

/** Has miners want the high feerate from `leftBlocks` before the expiry on, and plays until the channel has ended. */
async function play(earnedSat: Sat, leftBlocks: number, estimate = HIGH_PER_KW) {
  const pair = await StreamPair.create('high fees', MARGINS);
  const { mesh, payee } = pair;
  const { chain } = mesh;
  const beforeSat = walletSat(payee);
  await chain.setFees({ estimate: FEERATE_PER_KW });
  const purse = await pair.open(toMsat(earnedSat), CAPACITY_SAT, MARGINS.leastBlocks + 1);
  await mesh.mine(purse.expiryHeight - leftBlocks - chain.height);
  await mesh.runFor(1_000);
  await chain.setFees({ estimate });
  while (chain.height < purse.expiryHeight + 1) {
    chain.mineAbove(HIGH_PER_KW);
    await mesh.everybodySees();
    await mesh.runFor(1_000);
  }
  await mesh.mine(3);
  expect(pair.missingSat).toBe(0n);
  const { transaction, height } = chain.transactions[1]!;
  return {
    kind: kindOf(transaction, purse.channel),
    feeSat: chain.feeSat(transaction),
    leftBlocks: purse.expiryHeight - height,
    gainSat: walletSat(payee) - beforeSat,
    alarms: complaintsOf(mesh),
  };
}

describe.each([
  ['before the closing is made', MARGINS.closingBlocks + 1, []],
  ['while the closing waits', MARGINS.closingBlocks, ['deadline_missed', 'fee_budget_exceeded']],
])('fees that rise %s', (_when, leftBlocks, alarmsOfClosing) => {
  it('are paid at once if they take less than half of what was earned', async () => {
    const end = await play(100_000n, leftBlocks);
    expect(end).toMatchObject({ kind: 'closing', gainSat: 100_000n - HIGH_FEE_SAT, leftBlocks: leftBlocks - 2 });
    expect(end.alarms).toEqual([]);
  });

  it('are paid in the last 18 blocks if they take more', async () => {
    const end = await play(25_000n, leftBlocks);
    expect(end).toMatchObject({ kind: 'closing', gainSat: 25_000n - HIGH_FEE_SAT, leftBlocks: 18 });
    expect(end.alarms).toEqual(['stream_late']);
  });

  it('cost the payee what it earned, and nothing of its wallet, if they are higher than that', async () => {
    const end = await play(10_000n, leftBlocks);
    expect(end).toMatchObject({ kind: 'refund', gainSat: 0n });
    expect(end.alarms).toEqual([...alarmsOfClosing, 'stream_late', 'stream_lost']);
  });
});

it('fees that no estimate shows are reached before the expiry', async () => {
  const end = await play(100_000n, MARGINS.closingBlocks, FEERATE_PER_KW);
  expect(end).toMatchObject({ kind: 'closing', gainSat: 100_000n - end.feeSat, alarms: ['stream_late'] });
  expect(end.leftBlocks).toBeGreaterThan(0);
  expect(end.feeSat).toBeLessThan((HIGH_FEE_SAT * 5n) / 4n);
});
