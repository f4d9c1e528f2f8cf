// @module-tag long
import { describe, expect, it } from 'vitest';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MAX_QUEUED } from '../../../src/lightning/payments/sending/payment-queue.ts';

const SLOTS = 2;

/** Alice has a channel to Bob, who accepts two HTLCs at a time. */
async function setUp(channels = 1) {
  const mesh = await Mesh.create({
    seed: 'full',
    nodes: ['alice', 'bob'],
    policyOf: () => ({ maxAcceptedHtlcs: SLOTS }),
  });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  for (let made = 0; made < channels; made++) await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.settle();
  const pay = async (count: number, hold?: object): Promise<Uint8Array[]> => {
    const hashes = await mesh.outcome(
      Promise.all(Array.from({ length: count }, () => mesh.pay(alice, bob, 1_001n, hold))),
    );
    await mesh.runFor(10_000);
    return hashes;
  };
  const look = (hashes: readonly Uint8Array[]) => hashes.map((hash) => alice.node.payments.getPayment(hash));
  const receivedMsat = (): bigint => [...bob.node.channels.all()].reduce((sum, { data }) => sum + data.toLocalMsat, 0n);
  return { mesh, alice, bob, pay, look, receivedMsat };
}

describe('payments that find their channel full', () => {
  it('arrive in their order, each at its first attempt', async () => {
    const { mesh, pay, look, receivedMsat } = await setUp();
    const payments = look(await pay(15));
    expect(payments.map(({ status, attempts }) => [status, attempts.length])).toEqual(
      payments.map(() => ['succeeded', 1]),
    );
    const times = payments.map(({ finishedAtMs = 0 }) => finishedAtMs);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
    expect(receivedMsat()).toBe(15n * 1_001n);
    expect(mesh.problems).toEqual([]);
  });

  it('take another channel if there is one', async () => {
    const { pay, look } = await setUp(2);
    await pay(SLOTS + 1, {});
    expect(look(await pay(1))).toMatchObject([{ status: 'succeeded' }]);
  });

  it('fail when their time is up, and say why', async () => {
    const { mesh, pay, look } = await setUp();
    await pay(SLOTS, {});
    const late = await pay(1);
    expect(look(late)).toMatchObject([{ status: 'inFlight', attempts: [] }]);
    await mesh.runFor(60_000);
    expect(look(late)).toMatchObject([
      {
        status: 'failed',
        failure: { code: 'no_route', message: expect.stringContaining('limit of HTLCs in flight') },
      },
    ]);
  });

  it('fail at once if too many wait already', async () => {
    const { mesh, alice, bob, pay, look } = await setUp();
    await pay(SLOTS, {});
    const hashes = await mesh.outcome(
      Promise.all(Array.from({ length: MAX_QUEUED + 1 }, () => mesh.keysend(alice, bob, 1n))),
    );
    expect(look(hashes.slice(-2))).toMatchObject([{ status: 'inFlight' }, { status: 'failed' }]);
  });

  it('fail at once if the channel could not pay them anyway', async () => {
    const { mesh, alice, bob, pay, look } = await setUp();
    await pay(SLOTS, {});
    expect(look([await mesh.outcome(mesh.pay(alice, bob, 2_000_000_000n))])).toMatchObject([{ status: 'failed' }]);
  });

  it.each(['alice', 'bob'])('wait no longer once %s has crashed', async (name) => {
    const { mesh, alice, pay, look, receivedMsat } = await setUp();
    await pay(SLOTS, {});
    const waiting = await pay(2);
    mesh.named(name).crash();
    alice.start();
    await mesh.runFor(10_000);
    expect(look(waiting)).toMatchObject([{ status: 'failed' }, { status: 'failed' }]);
    mesh.mend();
    expect(receivedMsat()).toBe(0n);
    expect(mesh.problems).toEqual([]);
  });
});
