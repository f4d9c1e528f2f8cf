// @module-tag long
import { Lightning, PaymentFailureReason as Reason } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { estimateRouteFee, resetMissionControl } = Router.method;

// Bob is cheaper than dave, but has nothing to send to carol.
const start = () =>
  startMesh({
    seed: 'mission control',
    nodes: [
      'alice',
      { name: 'bob', policy: { feeBaseMsat: 1_000, feePpm: 0 } },
      'carol',
      { name: 'dave', policy: { feeBaseMsat: 9_000, feePpm: 0 } },
      'erin',
    ],
    channels: [
      ['alice', 'bob'],
      { from: 'carol', to: 'bob', pushMsat: 0n },
      ['alice', 'dave'],
      ['dave', 'carol'],
      { from: 'dave', to: 'erin', private: true },
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let reader: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
  reader = alice.with((await mesh.alice.createmacaroon({ can: ['read'] })).macaroon);
});
afterAll(() => mesh.stop());

const invoiceOf = async (name: 'carol' | 'erin', amountMsat = 1_000_000n) => ({
  paymentRequest: (await mesh[name].invoice({ amountMsat })).invoice,
});
const numProbes = async () => (await mesh.alice.probes()).total;
const feeToCarol = async () =>
  (await alice.call(estimateRouteFee, { dest: bytesOf(mesh.carol.nodeId), amtSat: 1_000n })).routingFeeMsat;

test('an invoice is probed, and a reset forgets what the probe taught, also across a restart', async () => {
  expect(await feeToCarol()).toBe(1_000n);
  const estimate = await alice.call(estimateRouteFee, await invoiceOf('carol'));
  expect(estimate).toMatchObject({ routingFeeMsat: 9_000n, failureReason: Reason.FAILURE_REASON_NONE });
  expect(estimate.timeLockDelay).toBeGreaterThan((await mesh.alice.getinfo()).blockHeight);
  expect((await mesh.alice.payments()).total).toBe(0);
  await mesh.wait(5_000);
  expect(await feeToCarol()).toBe(9_000n);

  await expect(reader.call(resetMissionControl)).rejects.toThrow('permission denied');
  await alice.with((await mesh.alice.createmacaroon({ budgetSat: 1n })).macaroon).call(resetMissionControl);
  expect(await feeToCarol()).toBe(1_000n);
  await mesh.wait(5_000);
  await mesh.restart('alice');
  expect(await feeToCarol()).toBe(1_000n);
});

test('no probe is sent for a macaroon that may not pay, or to a payee without public channels', async () => {
  const before = await numProbes();
  expect((await reader.call(estimateRouteFee, await invoiceOf('carol'))).routingFeeMsat).toBe(1_000n);
  const permissions = [{ entity: 'offchain', action: 'read' }];
  const baked = alice.with((await alice.call(Lightning.method.bakeMacaroon, { permissions })).macaroon);
  await baked.call(estimateRouteFee, await invoiceOf('carol'));
  expect((await alice.call(estimateRouteFee, await invoiceOf('erin'))).routingFeeMsat).toBe(9_000n);
  expect(await numProbes()).toBe(before);
});

test('an invoice that cannot be paid gives a reason, and a destination an error', async () => {
  const { failureReason } = await alice.call(estimateRouteFee, await invoiceOf('carol', 10n ** 11n));
  expect(failureReason).toBe(Reason.FAILURE_REASON_INSUFFICIENT_BALANCE);
  const tooMuch = { dest: bytesOf(mesh.carol.nodeId), amtSat: 10n ** 8n };
  await expect(alice.call(estimateRouteFee, tooMuch)).rejects.toThrow('insufficient local balance');
  const hidden = { dest: bytesOf(mesh.erin.nodeId), amtSat: 1n };
  await expect(alice.call(estimateRouteFee, hidden)).rejects.toThrow('unable to find a path to destination');
  await expect(alice.call(estimateRouteFee)).rejects.toThrow('specify either a destination or an invoice');
});
