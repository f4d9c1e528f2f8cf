// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { startInProcess } from '../../../../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../../../../src/devnet/topology/topology.ts';
import { DEFAULT_WEIGHTS } from '../../../../../src/lightning/routing/weights.ts';
import { LINE } from '../../../../harness/mesh/test-meshes.ts';

it("a payment follows the node's routing weights, unless it has its own", async () => {
  const { mesh } = await startInProcess(topologyOf({ channels: [...LINE, ['alice', 'dave'], ['dave', 'carol']] }), {
    seed: 'weights',
    date: 'today',
    adjust: (options) => ({ ...options, weights: { ...DEFAULT_WEIGHTS, timeValuePpb: 100_000 } }),
  });
  onTestFinished(() => mesh.stop());
  await mesh.node('bob').setpolicy({ feeBaseMsat: 1_000n, feeProportionalMillionths: 0, cltvExpiryDelta: 500 });
  await mesh.node('dave').setpolicy({ feeBaseMsat: 4_000n, feeProportionalMillionths: 0, cltvExpiryDelta: 100 });
  await mesh.wait(120_000);
  const { nodeId } = mesh.node('carol');
  const feeMsatWith = async (terms: object) =>
    (await mesh.node('alice').keysend({ nodeId, amountMsat: 1_000_000n, ...terms })).feeMsat;
  expect([await feeMsatWith({}), await feeMsatWith({ timeValuePpb: 0 })]).toEqual([4_000n, 1_000n]);
});
