/** A script may mine a block as soon as its call returns. */
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';

async function withSlowBackend(delayMs: number) {
  const mesh = await Mesh.create({ seed: 'slow backend', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.connect(alice, bob));
  const { chain, clock } = alice.node.options;
  const broadcast = chain.broadcast.bind(chain);
  chain.broadcast = (transaction) =>
    new Promise<void>((resolve) => clock.setTimer(delayMs, resolve)).then(() => broadcast(transaction));
  const inMempoolAfter = (call: Promise<unknown>) => mesh.outcome(call.then(() => mesh.chain.hasUnconfirmed));
  return { mesh, api: nodeApi(alice.node), nodeId: bob.nodeId, inMempoolAfter };
}

it.each([0n, 1_000n])('open with a push of %d msat and a force close return after the broadcast', async (pushMsat) => {
  const { mesh, api, nodeId, inMempoolAfter } = await withSlowBackend(1_000);
  expect(await inMempoolAfter(api.open({ nodeId, amountSat: 500_000n, pushMsat }))).toBe(true);
  await mesh.mine(6);
  await mesh.runFor(2_000);
  expect(await inMempoolAfter(api.close({ channel: nodeId, force: true }))).toBe(true);
});

it('open returns although the chain backend does not respond', async () => {
  const { api, nodeId, inMempoolAfter } = await withSlowBackend(3_600_000);
  expect(await inMempoolAfter(api.open({ nodeId, amountSat: 500_000n }))).toBe(false);
});
