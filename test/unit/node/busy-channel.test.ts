/** Tests payments and forwards that meet a channel further on which takes no HTLC for a moment. */
// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { bytesOf } from '../../../protocols/hex.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { ForwardQueue } from '../../../src/lightning/payments/forwarding/forward-queue.ts';
import { MAX_BUSY_REFUSALS } from '../../../src/lightning/payments/sending/busy-hops.ts';
import { MissionControl } from '../../../src/lightning/routing/liquidity/mission-control.ts';
import { loseFrom } from '../../harness/endings/endings.ts';
import { apiOf } from '../../harness/offers/offer-mesh.ts';

const SLOTS = 3;

/** Alice pays Carol through Bob. Like eclair and Core Lightning, he fails a forward that finds no slot. */
async function setUp({ channels = 1, pushMsat = 0n, announce = true, slots = SLOTS } = {}) {
  const mesh = await Mesh.create({
    seed: 'busy',
    nodes: ['alice', 'bob', 'carol'],
    policyOf: (name) => (name === 'carol' ? { maxAcceptedHtlcs: slots } : {}),
  });
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  onTestFinished(() => {
    vi.restoreAllMocks();
    mesh.end();
  });
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n));
  for (let made = 0; made < channels; made++)
    await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n, { pushMsat, announce }));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(20_000);
  const admission = vi.spyOn(ForwardQueue.prototype, 'admission').mockReturnValue('pass');
  const lacked = vi.spyOn(MissionControl.prototype, 'lacked');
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

  it('all arrive at an offer whose blinded path hides that channel', async () => {
    const { mesh, alice, carol, look, statuses } = await setUp({ announce: false });
    const { offer } = await apiOf(mesh, carol).offer({ amountMsat: 1_000n, description: 'tea' });
    const api = nodeApi(alice.node);
    const begun = await mesh.outcome(Promise.all(Array.from({ length: 12 }, () => api.pay({ invoice: offer }))));
    await mesh.runFor(30_000);
    const hashes = begun.map(({ paymentHash }) => bytesOf(paymentHash));
    expect(statuses(hashes)).toEqual(['succeeded']);
    expect(look(hashes).flatMap(({ attempts }) => attempts).length).toBeGreaterThan(hashes.length);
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

  it('fail at once if they are too large for it, although a small one is held there', async () => {
    const { mesh, pay, look } = await setUp({ pushMsat: 900_000_000n });
    await pay(1, 1_000n, {});
    await mesh.runFor(1_000);
    const large = await pay(1, 200_000_000n);
    await mesh.runFor(3_000);
    expect(look(large)[0]!.status).toBe('failed');
  });

  it('fail in seconds if a blinded path refuses them all', async () => {
    const { mesh, alice, bob, carol, look } = await setUp({ announce: false });
    const blind = async (): Promise<string> =>
      (await nodeApi(carol.node).invoice({ amountMsat: 1_000n, blind: true })).invoice;
    const invoices = await mesh.outcome(Promise.all(Array.from({ length: 6 }, blind)));
    mesh.cut(bob, carol);
    const begun = await mesh.outcome(Promise.all(invoices.map((invoice) => alice.node.payments.pay({ invoice }))));
    await mesh.runFor(6_000);
    for (const { status, attempts } of look(begun.map(({ paymentHash }) => paymentHash)))
      expect([status, attempts.length <= 3]).toEqual(['failed', true]);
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

describe('a forward that was not signed yet when the node was killed', () => {
  async function killed() {
    const world = await setUp({ slots: 30 });
    const { mesh, bob, admission, pay } = world;
    admission.mockRestore();
    const isUnsigned = ({ htlcs }: LiveChannel): boolean =>
      [...htlcs.rows()].some(({ state }) => state === 'SENT_ADD_HTLC');
    // Carol's revocation is lost, so Bob cannot sign the second HTLC.
    loseFrom(world.carol, bob.nodeId, 'revoke_and_ack');
    const hashes = await pay(1, 1_000n);
    await mesh.runFor(500);
    hashes.push(...(await pay(1, 1_000n)));
    await mesh.until('an HTLC is not signed', () => [...bob.node.channels.all()].some(isUnsigned));
    await mesh.runFor(500);
    bob.crash();
    world.carol.crash();
    world.carol.loses = () => false;
    return { ...world, hashes };
  }

  it.each(['alice', 'carol'])('is offered again when both peers are back, %s last', async (last) => {
    const { mesh, bob, carol, hashes, look } = await killed();
    mesh.cut(bob, mesh.named(last));
    carol.start();
    bob.start();
    await mesh.runFor(5_000);
    expect(bob.node.payments.listForwards({}).forwards.filter(({ state }) => state === 'waiting')).toHaveLength(1);
    mesh.heal(bob, mesh.named(last));
    await mesh.runFor(20_000);
    expect(look(hashes)).toMatchObject(hashes.map(() => ({ status: 'succeeded', attempts: [{}] })));
    expect(mesh.problems).toEqual([]);
  });

  it('is refused if the incoming peer stays away, since it has not confirmed our state', async () => {
    const { mesh, alice, bob, carol, hashes } = await killed();
    mesh.cut(bob, alice);
    carol.start();
    bob.start();
    await mesh.runFor(40_000);
    expect(hashes.map((hash) => carol.node.payments.getInvoice(hash).receivedMsat ?? 0n)).toEqual([1_000n, 0n]);
    expect(
      bob.node.payments
        .listForwards({})
        .forwards.map(({ state }) => state)
        .sort(),
    ).toEqual(['failing', 'settling']);
  });
});
