import { expect, it, onTestFinished } from 'vitest';
import { MEETING_MS } from '../../machines/waking/waking.machine.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';

it('a payment just after a start waits for the peer, but only while the node meets its peers', async () => {
  const mesh = await Mesh.create({ seed: 'early', nodes: ['laptop', 'hub'] });
  onTestFinished(() => mesh.end());
  const [laptop, hub] = [mesh.named('laptop'), mesh.named('hub')];
  await mesh.outcome(mesh.openChannel(laptop, hub, 1_000_000n));
  await mesh.mine(6);
  await mesh.runFor(30_000);
  const payAfterStart = async () => {
    mesh.cut(laptop, hub);
    laptop.crash();
    laptop.start();
    await mesh.runFor(3_000);
    const paymentHash = await mesh.outcome(mesh.pay(laptop, hub, 1_000n));
    await mesh.runFor(2_000);
    const look = () => laptop.node.payments.getPayment(paymentHash);
    expect(look().status).toBe('inFlight');
    return look;
  };
  const first = await payAfterStart();
  mesh.heal(laptop, hub);
  await mesh.runFor(20_000);
  expect(first().status).toBe('succeeded');
  const second = await payAfterStart();
  await mesh.runFor(MEETING_MS);
  expect(second()).toMatchObject({ status: 'failed', attempts: [], failure: { code: 'no_route' } });
  expect(mesh.problems).toEqual([]);
});
