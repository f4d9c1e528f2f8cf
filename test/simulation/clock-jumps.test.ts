// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { BACKENDS, HOUR_MS } from './laptop.ts';

const CASES = [40, -40].flatMap((days) =>
  (['running', 'stopped', 'crashed'] as const).map((state) => ({ days, state })),
);

describe.each(BACKENDS)('peers with the backend %s', (chainBackend) => {
  it.each(CASES)('reconnect after their clocks jump by $days days while they are $state', async ({ days, state }) => {
    const mesh = await Mesh.create({ seed: 'jump', nodes: ['alice', 'bob', 'carol'], chainBackend, isStrict: false });
    onTestFinished(() => mesh.end());
    const [alice, bob, carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n, { announce: false }));
    await mesh.mine(6);
    await mesh.runFor(40_000);
    for (const node of mesh.nodes) {
      if (state === 'stopped') await mesh.outcome(node.stop());
      if (state === 'crashed') node.crash();
    }
    for (const node of mesh.nodes) node.clockSkewMs += days * 24 * HOUR_MS;
    if (state !== 'running') for (const node of mesh.nodes) node.start();
    await mesh.runFor(20_000);
    const paymentHash = await mesh.outcome(mesh.pay(alice, carol, 1_000_000n));
    await mesh.runFor(2_000);
    expect(alice.node.payments.getPayment(paymentHash).status).toBe('succeeded');
  });
});
