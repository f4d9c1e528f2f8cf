/** A script may mine a block as soon as its call returns. */
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';

async function withSlowBackend(delayMs: number, zeroFee = false) {
  const mesh = await Mesh.create({ seed: 'slow backend', nodes: ['alice', 'bob'], zeroFee });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.connect(alice, bob));
  const { chain, clock } = alice.node.options;
  const [broadcast, submitPackage] = [chain.broadcast.bind(chain), chain.submitPackage.bind(chain)];
  const pause = () => new Promise<void>((resolve) => clock.setTimer(delayMs, resolve));
  chain.broadcast = (transaction) => pause().then(() => broadcast(transaction));
  chain.submitPackage = (transactions) => pause().then(() => submitPackage(transactions));
  const inMempoolAfter = (call: Promise<unknown>) => mesh.outcome(call.then(() => mesh.chain.hasUnconfirmed));
  return { mesh, api: nodeApi(alice.node), nodeId: bob.nodeId, inMempoolAfter };
}

it.each([
  ['dual-funded', 0n, false],
  ['single-funded', 1_000n, false],
  ['zero-fee', 0n, true],
])('the open and the force close of a %s channel return after the broadcast', async (_, pushMsat, zeroFee) => {
  const { mesh, api, nodeId, inMempoolAfter } = await withSlowBackend(1_000, zeroFee);
  expect(await inMempoolAfter(api.open({ nodeId, amountSat: 500_000n, pushMsat }))).toBe(true);
  await mesh.mine(6);
  await mesh.runFor(2_000);
  expect(await inMempoolAfter(api.close({ channel: nodeId, force: true }))).toBe(true);
});

it('open returns although the chain backend does not respond', async () => {
  const { api, nodeId, inMempoolAfter } = await withSlowBackend(3_600_000);
  expect(await inMempoolAfter(api.open({ nodeId, amountSat: 500_000n }))).toBe(false);
});
