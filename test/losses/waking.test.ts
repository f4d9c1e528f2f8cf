/** A node that has slept, or that believes so, still keeps its deadlines. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf, hold } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { confirmedSat, fundingSpent, pairOf, restart } from '../harness/losses/attacks.ts';
import { mineAbove } from '../harness/mesh/adversity.ts';
import { HOUR_MS, Laptop } from '../simulation/laptop.ts';

describe('a node that wakes', () => {
  it.each([false, true])(
    'does not settle a hold invoice whose HTLC has expired meanwhile (after a stop: %s)',
    async (isOff) => {
      const world = await Laptop.create('hold', 'bitcoind');
      const { mesh, laptop, hub } = world;
      const paymentHash = await mesh.outcome(mesh.pay(hub, laptop, 200_000_000n, { blocks: 6 }));
      await mesh.runFor(1_000);
      world.fallAsleep(isOff);
      await world.pass(20 * HOUR_MS);
      world.wake(3_000);
      if (isOff) await mesh.until('it is ready', () => laptop.isReady);
      const outcome = await mesh
        .outcome(nodeApi(laptop.node).settleinvoice({ paymentHash: Buffer.from(paymentHash).toString('hex') }))
        .then(({ status }) => status, String);
      expect(outcome).not.toBe('paid');
    },
  );

  it.each([
    ['its chain looks old for good', { isChainOld: () => true }],
    ['its network changes every ten seconds', { lostAddress: () => '10.0.0.1' }],
  ])('enforces a payment in time, although %s', async (_name, options) => {
    const pair = await pairOf('old', true, 0n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    const hash = await hold(pair, opener, accepterHolds, 300_000_000n);
    const expiry = expiryOf(accepter, opener);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    accepter.options = options;
    await restart(mesh, accepter, true);
    await mesh.mine(expiry - 19 - mesh.chain.height);
    for (let blocks = 0; blocks < 4; blocks++) {
      await mineAbove(mesh);
      await mesh.runFor(180_000);
    }
    expect(fundingSpent(pair)).toBe(true);
  });

  it('punishes a revoked zero-fee commitment of its sleep before it talks to anybody', async () => {
    const pair = await pairOf('asleep', true, 0n, { policyOf: () => ({ toSelfDelay: 20 }) });
    const { mesh, opener, accepter } = pair;
    const [before, { commitment }] = [walletSat(accepter), copyOf(opener, accepter)];
    await mesh.outcome(mesh.keysend(opener, accepter, 500_000_000n));
    await mesh.runFor(2_000);
    await restart(mesh, accepter, true);
    opener.crash();
    const wake = accepter.sleep();
    mesh.chain.mineOnly([commitment]);
    mesh.chain.mine(17);
    accepter.clockSkewMs += 3 * HOUR_MS;
    wake();
    await mesh.runFor(5_000);
    await mineAbove(mesh);
    expect(confirmedSat(accepter) - before).toBeGreaterThan(900_000n);
  });
});
