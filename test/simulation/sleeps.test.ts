/**
 * Lets a laptop sleep at random moments, for minutes to days. No sleep may cost a channel that a restart would keep, and
 * no node may broadcast a revoked commitment.
 */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { revokedNumberOf } from '../../machines/channel/resolution/spending.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import { askedCases, effort } from '../harness/effort.ts';
import { HOUR_MS, Laptop, MINUTE_MS } from './laptop.ts';

const LIVES = effort({ usual: 4, thorough: 50 });
const SLEEPS = 4;
const DURATIONS_MS = [2 * MINUTE_MS, 25 * MINUTE_MS, 3 * HOUR_MS, 9 * HOUR_MS, 24 * HOUR_MS, 60 * HOUR_MS];

const counts = { sleeps: 0, expiredHtlcs: 0, paidOnWaking: 0, unpaidOnWaking: 0, channelsLost: 0 };

/** Plays one sleep, or a restart in its place. The draws are the same for both. */
async function sleep(world: Laptop, random: Seeded, isOff: boolean): Promise<void> {
  const { mesh, laptop, hub, shop } = world;
  const [holder, payee] = [random.pick([hub, shop]), random.pick([hub, shop])];
  const held = random.chance(60) ? await world.payHeld(holder) : undefined;
  const durationMs = random.pick(DURATIONS_MS);
  // The lid closes in the middle of a payment. In a long sleep the hub often closes for that, which ends the life.
  const isInterrupted = durationMs < HOUR_MS || random.chance(20);
  const [from, to] = random.chance(70) ? [laptop, payee] : [payee, laptop];
  await mesh.outcome(mesh.keysend(from, to, 2_000_000n));
  await mesh.runFor(isInterrupted ? random.between(0, 150) : 1_000);
  world.fallAsleep(isOff);
  if (held !== undefined) await mesh.outcome(holder.node.payments.cancelInvoice(held));
  await world.pass(durationMs);
  const invoice = await world.invoiceOf(payee);
  const [networkLateMs, thinkMs] = [random.pick([0, 0, 2_000, 12_000, 25_000]), random.pick([0, 0, 500, 15_000])];
  world.wake(networkLateMs);
  if (isOff) return mesh.runFor(2 * MINUTE_MS);
  const rows = [...(laptop.node.channels.get(0)?.htlcs.rows() ?? [])];
  counts.sleeps += 1;
  counts.expiredHtlcs += rows.filter(({ details }) => details.cltvExpiry < mesh.chain.height).length;
  if (thinkMs > 0) await mesh.runFor(thinkMs);
  const { paymentHash } = await mesh.outcome(laptop.node.payments.pay({ invoice }));
  await mesh.runFor(70_000);
  const isPaid = world.statusOf(paymentHash) === 'succeeded';
  counts[isPaid ? 'paidOnWaking' : 'unpaidOnWaking'] += 1;
  if (world.lifecycle === 'normal') expect(isPaid, mesh.story().slice(-6_000)).toBe(true);
}

/** Returns the number of the sleep that cost the laptop its channel, if one did. That of `restartAt` is a restart. */
async function live(seed: number, restartAt?: number): Promise<number | undefined> {
  const world = await Laptop.create(`sleeper ${seed}`, seed % 2 === 0 ? 'p2p' : 'bitcoind');
  const { mesh } = world;
  const random = new Seeded(`sleeps ${seed}`);
  let lostAt: number | undefined;
  for (let number = 0; number <= (restartAt ?? SLEEPS - 1) && lostAt === undefined; number++) {
    await sleep(world, random, number === restartAt);
    if (world.lifecycle !== 'normal') lostAt = number;
  }
  await mesh.mine(1);
  const revoked = mesh.nodes.flatMap(({ node, broadcasts }) =>
    [...node.channels.all()].filter(({ data }) =>
      mesh.chain.transactions.some(
        ({ transaction }) =>
          !broadcasts.has(transaction.getId()) &&
          Buffer.from(data.funding!.txid).equals(transaction.ins[0]!.hash) &&
          revokedNumberOf(data, transaction) !== undefined,
      ),
    ),
  );
  expect(revoked.map(({ index }) => index)).toEqual([]);
  // The blocks of a sleep come at once, so whoever closes for an HTLC is past its deadline.
  const problems = mesh.problems.filter((line) => !line.includes('"alarm":"deadline_missed"'));
  expect(lostAt === undefined ? faultsOf(mesh) : problems).toEqual([]);
  return lostAt;
}

describe('a laptop that sleeps', () => {
  it.each(Array.from({ length: LIVES }, (_, index) => index + 1))(
    'loses no more than by restarts in life %d',
    async (seed) => {
      const lostAt = await live(seed);
      if (lostAt === undefined) return;
      const before = { ...counts };
      expect(await live(seed, lostAt)).toBe(lostAt);
      Object.assign(counts, before, { channelsLost: before.channelsLost + 1 });
    },
  );

  it('has slept past the expiry of HTLCs, and paid on waking, in these lives', () => {
    if (askedCases !== undefined) process.stdout.write(`${JSON.stringify(counts)}\n`);
    expect([counts.expiredHtlcs > 0, counts.paidOnWaking > 0]).toEqual([true, true]);
  });
});
