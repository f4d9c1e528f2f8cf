/** Tests a node whose machine sleeps, whose clock jumps, or whose network changes. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { LONGEST_POSTPONEMENT_MS, MEETING_MS } from '../../machines/waking/waking.machine.ts';
import { payApi } from '../../src/api/answers/payments/pay-api.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { BACKENDS, HOUR_MS, Laptop, MINUTE_MS } from './laptop.ts';

/** Returns how often the laptop's links have ended since this call. */
function countHangUps({ laptop }: Laptop): () => number {
  let count = 0;
  const { peers } = laptop.node;
  const linkDown = peers.linkDown.bind(peers);
  peers.linkDown = (...end) => {
    count += 1;
    linkDown(...end);
  };
  return () => count;
}

/** Lets the laptop sleep for two days, in which the hub cancels a payment that it held. */
async function sleepOnPayment(world: Laptop, blocks?: number): Promise<Uint8Array> {
  const paymentHash = await world.payHeld(world.hub);
  world.fallAsleep();
  await world.mesh.outcome(world.hub.node.payments.cancelInvoice(paymentHash));
  await world.pass(48 * HOUR_MS, blocks);
  return paymentHash;
}

/** Keeps the block of this height from the laptop, until the returned function is called. */
function stallAt({ laptop }: Laptop, height: number): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { dispatcher, feed } = laptop.node;
  const inTurn = dispatcher.inTurn.bind(dispatcher);
  // Only blocks are urgent.
  dispatcher.inTurn = (work, urgency) =>
    urgency?.isUrgent === true && feed.height === height - 1
      ? promise.then(() => inTurn(work, urgency))
      : inTurn(work, urgency);
  return () => resolve();
}

async function restartWith({ mesh, laptop }: Laptop, options: Laptop['laptop']['options']): Promise<void> {
  await mesh.outcome(laptop.stop());
  laptop.options = options;
  laptop.start();
  await mesh.runFor(40_000);
}

describe.each(BACKENDS)('a laptop with the chain backend %s', (backend) => {
  it('holds what its owner pays before any timer has fired, and pays it with the new height', async () => {
    const world = await Laptop.create('pay', backend);
    const { mesh, laptop, hub, shop } = world;
    const terms = { amountMsat: 1_000_000n, description: 'tea' };
    const { text: offer } = await mesh.outcome(hub.node.offers.offers.create(terms));
    world.fallAsleep();
    await world.pass(8 * HOUR_MS);
    const invoice = await world.invoiceOf(hub);
    world.wake(3_000);
    const { payments } = laptop.node;
    const begun = await mesh.outcome(
      Promise.all([
        payments.pay({ invoice }),
        payments.keysend({ nodeId: shop.nodeId, amountMsat: 1_000_000n }),
        payments.probe({ target: hub.nodeId, amountMsat: 1_000_000n }),
        payApi(laptop.node).pay({ invoice: offer }),
      ]),
    );
    await mesh.runFor(MINUTE_MS);
    const [paid, sent, probe, bought] = begun;
    const hashes = [paid.paymentHash, sent.paymentHash, Buffer.from(bought.paymentHash, 'hex')];
    expect(hashes.map((hash) => world.statusOf(hash))).toEqual(['succeeded', 'succeeded', 'succeeded']);
    expect(payments.getPayment(paid.paymentHash).attempts).toHaveLength(1);
    expect(payments.getProbe(probe.paymentHash).status).toBe('arrived');
    expect([world.lifecycle, mesh.problems]).toEqual(['normal', []]);
  });

  it('makes a blinded invoice and a stream channel with the new height, however early they are asked for', async () => {
    const world = await Laptop.create('heights', backend);
    const { mesh, laptop, hub } = world;
    world.fallAsleep();
    await world.pass(8 * HOUR_MS);
    world.wake(3_000);
    const api = nodeApi(laptop.node);
    const keys = { payee: 'https://radio.example', payeeKey: hub.nodeId, payeeSalt: '00'.repeat(32) };
    const [invoicedAt] = await mesh.outcome(
      Promise.all([
        api.invoice({ amountMsat: 1_000_000n, blind: true }).then(() => laptop.node.height),
        api.fundstream({ ...keys, blocks: 500, capacitySat: 100_000n, feeratePerKw: 1_000 }),
      ]),
    );
    const [stream] = laptop.node.streams.all();
    expect([invoicedAt, stream?.terms.expiryHeight]).toEqual([hub.node.height, hub.node.height + 500]);
  });

  it('keeps a channel whose HTLC expired in its sleep, though the network is back only after 20 seconds', async () => {
    const world = await Laptop.create('expired', backend);
    const paymentHash = await sleepOnPayment(world);
    world.wake(20_000);
    await world.mesh.runFor(3 * MINUTE_MS);
    expect([world.lifecycle, world.statusOf(paymentHash), world.mesh.problems]).toEqual(['normal', 'failed', []]);
  });

  it('goes to the chain if the peer stays away, however often its clock jumps', async () => {
    const world = await Laptop.create('jumps', backend);
    const { mesh, laptop, hub } = world;
    await sleepOnPayment(world);
    mesh.cut(laptop, hub);
    world.wake();
    const seen: unknown[] = [];
    for (let passedMs = 0; passedMs < LONGEST_POSTPONEMENT_MS + 20_000; passedMs += 10_000) {
      await mesh.runFor(10_000);
      laptop.clockSkewMs += seen.push(world.lifecycle) % 2 === 0 ? HOUR_MS : -HOUR_MS;
    }
    expect([seen[5], seen.at(-1)]).toEqual(['normal', 'failed']);
  });
});

describe('a laptop', () => {
  it('goes to the chain after the meeting if its peer connects and keeps the HTLC', async () => {
    const world = await Laptop.create('kept', 'bitcoind');
    await sleepOnPayment(world);
    world.hub.loses = (type) => type === 'update_fail_htlc' || type === 'commitment_signed';
    world.wake();
    await world.mesh.runFor(MEETING_MS + 5_000);
    expect(world.lifecycle).toBe('failed');
  });

  it('waits for a bitcoind that has slept too, and gives the peer its time after that', async () => {
    const world = await Laptop.create('behind', 'bitcoind');
    const { mesh, laptop, hub } = world;
    let isOld = false;
    await restartWith(world, { isChainOld: () => isOld });
    await sleepOnPayment(world, 0);
    isOld = true;
    world.wake(70_000);
    const pay = (timeoutSeconds: number) =>
      mesh.outcome(laptop.node.payments.keysend({ nodeId: hub.nodeId, amountMsat: 1_000n, timeoutSeconds }));
    const [hasty, patient] = [await pay(10), await pay(120)];
    await mesh.runFor(MINUTE_MS);
    await mesh.mine(287);
    isOld = false;
    await mesh.runFor(3_000);
    await mesh.mine(1);
    await mesh.runFor(3 * MINUTE_MS);
    const { failure, attempts } = laptop.node.payments.getPayment(hasty.paymentHash);
    expect([failure?.code, attempts]).toEqual(['chain_old', []]);
    expect([world.lifecycle, world.statusOf(patient.paymentHash)]).toEqual(['normal', 'succeeded']);
  });

  it('lets its peers settle HTLCs while its backend stays away, but promises nothing with the old height', async () => {
    const world = await Laptop.create('away', 'bitcoind');
    const { mesh, laptop, hub } = world;
    const paymentHash = await world.payHeld(hub);
    laptop.isChainAway = true;
    laptop.clockSkewMs += 5 * MINUTE_MS;
    await mesh.runFor(15_000);
    await mesh.outcome(hub.node.payments.cancelInvoice(paymentHash));
    const asked = Promise.allSettled([
      laptop.node.payments.createInvoice({ blind: true }),
      nodeApi(laptop.node).streamterms({}),
    ]);
    await mesh.runFor(MINUTE_MS);
    expect([world.statusOf(paymentHash), laptop.node.waking.isChainOld]).toEqual(['failed', true]);
    expect(await mesh.outcome(asked)).toMatchObject([
      { reason: { code: 'chain_old' } },
      { reason: { code: 'chain_old' } },
    ]);
  });

  it('judges a deadline in the blocks that it has read, if its backend withholds the last one', async () => {
    const world = await Laptop.create('withheld', 'bitcoind');
    const { mesh, laptop, hub } = world;
    await sleepOnPayment(world);
    mesh.cut(laptop, hub);
    stallAt(world, hub.node.height);
    world.wake();
    await mesh.runFor(LONGEST_POSTPONEMENT_MS + MINUTE_MS);
    expect([laptop.node.height, world.lifecycle]).toEqual([hub.node.height - 1, 'failed']);
  });

  it('pays nothing while it still reads the blocks that its bitcoind has caught up with', async () => {
    const world = await Laptop.create('unread', 'bitcoind');
    const { mesh, laptop, hub } = world;
    let isOld = false;
    await restartWith(world, { isChainOld: () => isOld });
    world.fallAsleep();
    await world.pass(48 * HOUR_MS, 0);
    isOld = true;
    world.wake();
    await mesh.runFor(5_000);
    const goOn = stallAt(world, hub.node.height + 2);
    mesh.chain.mine(288);
    await mesh.runFor(3_000);
    isOld = false;
    const { paymentHash } = await mesh.outcome(
      laptop.node.payments.keysend({ nodeId: hub.nodeId, amountMsat: 1_000n }),
    );
    await mesh.runFor(10_000);
    expect(laptop.node.payments.getPayment(paymentHash).attempts).toEqual([]);
    goOn();
    await mesh.runFor(40_000);
    expect(world.statusOf(paymentHash)).toBe('succeeded');
  });

  it('counts no sleep as time for its peers, also on a system whose timers run on meanwhile', async () => {
    const world = await Laptop.create('glance', 'bitcoind');
    const { mesh, laptop, hub } = world;
    const paymentHash = await sleepOnPayment(world);
    mesh.cut(laptop, hub);
    // A timer that is due within the next sleep fires as soon as that ends.
    const timers = new Set<() => void>();
    const { clock } = laptop.node.options;
    const setTimer = clock.setTimer.bind(clock);
    clock.setTimer = (delayMs, callback) => {
      const fire = (): void => (cancel(), callback());
      const cancelOwn = setTimer(delayMs, fire);
      const cancel = (): void => (timers.delete(fire), cancelOwn());
      timers.add(fire);
      return cancel;
    };
    world.wake();
    await mesh.runFor(15_000);
    laptop.clockSkewMs += HOUR_MS;
    for (const fire of Array.from(timers)) if (timers.has(fire)) fire();
    mesh.heal(laptop, hub);
    await mesh.runFor(3 * MINUTE_MS);
    expect([world.lifecycle, world.statusOf(paymentHash)]).toEqual(['normal', 'failed']);
  });

  it('says that the peer is away if a payment has waited for it in vain', async () => {
    const { mesh, laptop, hub } = await Laptop.create('vain', 'bitcoind');
    mesh.cut(laptop, hub);
    laptop.clockSkewMs += HOUR_MS;
    const request = { nodeId: hub.nodeId, amountMsat: 1_000n, timeoutSeconds: 10 };
    const { paymentHash } = await mesh.outcome(laptop.node.payments.keysend(request));
    await mesh.runFor(15_000);
    expect(laptop.node.payments.getPayment(paymentHash).failure?.message).toMatch(/peer .* is not connected/);
  });

  it('waits for a peer only after a sleep, also if its channel was paused when the meeting ended', async () => {
    const { mesh, laptop, hub } = await Laptop.create('paused', 'bitcoind');
    laptop.clockSkewMs += HOUR_MS;
    await mesh.runFor(MEETING_MS - 5_000);
    await mesh.outcome(nodeApi(laptop.node).quiesce({ channel: hub.nodeId }));
    await mesh.runFor(20_000);
    mesh.cut(laptop, hub);
    await mesh.runFor(5 * MINUTE_MS);
    expect(laptop.node.channels.get(0)?.takesPayments).toBe(false);
  });

  it('lets a forward wait for a peer that is back later than the sender', async () => {
    const { mesh, laptop, hub, shop } = await Laptop.create('forward', 'bitcoind');
    mesh.cut(hub, shop);
    hub.clockSkewMs = 5 * MINUTE_MS;
    await mesh.runFor(5_000);
    const paymentHash = await mesh.outcome(mesh.keysend(laptop, shop, 1_000_000n));
    await mesh.runFor(5_000);
    mesh.heal(hub, shop);
    await mesh.runFor(10_000);
    expect(laptop.node.payments.getPayment(paymentHash)).toMatchObject({ status: 'succeeded', attempts: [{}] });
  });

  it('renews its links when the clock is set back or an address is lost, but not when it is merely late', async () => {
    const world = await Laptop.create('causes', 'bitcoind');
    const { mesh, laptop, hub } = world;
    const lost: string[] = [];
    await restartWith(world, { lostAddress: () => lost.pop() });
    const disconnectBackoff = countHangUps(world);
    const after = async (change: () => unknown): Promise<unknown[]> => {
      change();
      await mesh.runFor(15_000);
      return [disconnectBackoff(), laptop.node.peers.isUp(hub.nodeId)];
    };
    expect(await after(() => (laptop.clockSkewMs += 45_000))).toEqual([0, true]);
    expect(await after(() => (laptop.clockSkewMs -= HOUR_MS))).toEqual([1, true]);
    expect(await after(() => lost.push('192.0.2.7'))).toEqual([2, true]);
  });
});
