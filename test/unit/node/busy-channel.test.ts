/** Tests payments and forwards that meet a channel further on which takes no HTLC for a moment. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { MAX_BUSY_REFUSALS } from '../../../src/lightning/payments/busy-hops.ts';
import { ForwardQueue } from '../../../src/lightning/payments/forward-queue.ts';
import { Liquidity } from '../../../src/lightning/routing/liquidity/liquidity.ts';

const SLOTS = 3;

/** Alice pays Carol through Bob. Like eclair and Core Lightning, he fails a forward that finds no slot. */
async function setUp({ channels = 1, pushMsat = 0n } = {}) {
  const mesh = await Mesh.create({
    seed: 'busy',
    nodes: ['alice', 'bob', 'carol'],
    policyOf: (name) => (name === 'carol' ? { maxAcceptedHtlcs: SLOTS } : {}),
  });
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  onTestFinished(() => {
    vi.restoreAllMocks();
    mesh.end();
  });
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n));
  for (let made = 0; made < channels; made++)
    await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n, { pushMsat }));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(20_000);
  const admission = vi.spyOn(ForwardQueue.prototype, 'admission').mockReturnValue('pass');
  const lacked = vi.spyOn(Liquidity.prototype, 'lacked');
  const pay = (count: number, amountMsat: bigint, hold?: object): Promise<Uint8Array[]> =>
    mesh.outcome(Promise.all(Array.from({ length: count }, () => mesh.pay(alice, carol, amountMsat, hold))));
  const look = (hashes: readonly Uint8Array[]) => hashes.map((hash) => alice.node.payments.getPayment(hash));
  const statuses = (hashes: readonly Uint8Array[]) => [...new Set(look(hashes).map(({ status }) => status))];
  return { mesh, alice, bob, carol, admission, lacked, pay, look, statuses };
}

describe('payments that find a channel further on full', () => {
  it('all arrive and learn no bound, even if the forwarder uses only one of its channels', async () => {
    const { mesh, admission, lacked, pay, look, statuses } = await setUp({ channels: 3 });
    admission.mockImplementation((_, channelIndex) => (channelIndex === 1 ? 'pass' : 'slots'));
    const hashes = await pay(20, 1_000n);
    await mesh.runFor(20_000);
    expect(statuses(hashes)).toEqual(['succeeded']);
    const attempts = look(hashes).flatMap((payment) => payment.attempts).length;
    expect(attempts).toBeGreaterThan(hashes.length);
    expect(attempts).toBeLessThan(3 * hashes.length);
    expect(lacked).not.toHaveBeenCalled();
    expect(mesh.problems).toEqual([]);
  });

  it('wait for held ones within their time, and then say why they failed', async () => {
    const { mesh, carol, lacked, pay, look } = await setUp();
    const held = await pay(SLOTS, 1_000n, {});
    await mesh.runFor(1_000);
    const late = await pay(1, 1_000n);
    await mesh.runFor(40_000);
    const next = await pay(1, 1_000n);
    await mesh.runFor(21_000);
    const failure = { code: 'no_route', message: expect.stringContaining('stayed full') };
    expect(look([...late, ...next])).toMatchObject([
      { status: 'failed', failure, attempts: [{}] },
      { status: 'inFlight' },
    ]);
    await mesh.outcome(carol.node.payments.settleInvoice(held[0]!));
    await mesh.runFor(3_000);
    expect(look(next)).toMatchObject([{ status: 'succeeded' }]);
    expect(lacked).not.toHaveBeenCalled();
  });

  it('keep their parts that have arrived while they wait for a slot for the rest', async () => {
    const { mesh, carol, pay, look } = await setUp({ channels: 2, pushMsat: 400_000_000n });
    const held = await pay(2 * SLOTS - 1, 1_000n, {});
    await mesh.runFor(1_000);
    const large = await pay(1, 1_000_000_000n);
    await mesh.runFor(10_000);
    expect(look(large)[0]!.attempts.map(({ status }) => status)).toContain('inFlight');
    for (const hash of held) await mesh.outcome(carol.node.payments.settleInvoice(hash));
    await mesh.runFor(20_000);
    expect(look(large)[0]!.status).toBe('succeeded');
  });
});

describe('payments that a channel further on always refuses', () => {
  it('fail at once, each after one attempt, if it passes no other', async () => {
    const { mesh, lacked, pay, look } = await setUp({ pushMsat: 950_000_000n });
    const hashes = await pay(8, 100_000_000n);
    await mesh.runFor(3_000);
    expect(look(hashes)).toMatchObject(hashes.map(() => ({ status: 'failed', attempts: [{}] })));
    expect(lacked).toHaveBeenCalled();
  });

  it('make a bounded number of attempts, if it passes others all the time', async () => {
    const { mesh, admission, pay, look } = await setUp();
    admission.mockImplementation(({ amountMsat }) => (amountMsat > 1_000n ? 'slots' : 'pass'));
    await pay(1, 1_000n, {});
    const refused = await pay(1, 2_000n);
    for (let count = 0; count < 2 * MAX_BUSY_REFUSALS && look(refused)[0]!.status === 'inFlight'; count++) {
      await pay(1, 1_000n);
      await mesh.runFor(700);
    }
    expect(look(refused)).toMatchObject([{ status: 'failed', attempts: { length: MAX_BUSY_REFUSALS + 1 } }]);
  });
});

it('a forward just after a start waits for its next peer, for half a minute at most', async () => {
  const { mesh, bob, carol, admission, pay, look } = await setUp();
  admission.mockRestore();
  const payAfterStart = async (): Promise<Uint8Array[]> => {
    mesh.cut(bob, carol);
    bob.crash();
    bob.start();
    await mesh.runFor(5_000);
    const hashes = await pay(1, 1_000n);
    await mesh.runFor(2_000);
    expect(look(hashes)).toMatchObject([{ status: 'inFlight' }]);
    return hashes;
  };
  const first = await payAfterStart();
  mesh.heal(bob, carol);
  await mesh.runFor(20_000);
  expect(look(first)).toMatchObject([{ status: 'succeeded', attempts: [{}] }]);
  const second = await payAfterStart();
  await mesh.runFor(26_000);
  expect(look(second)).toMatchObject([{ status: 'failed', attempts: [{ failure: { nodeId: bob.nodeId } }] }]);
  expect(mesh.problems).toEqual([]);
});
