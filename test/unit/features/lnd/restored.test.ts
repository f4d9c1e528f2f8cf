import { Router } from 'lightning/generated/router_pb.js';
import { expect, onTestFinished, test } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

test('a restored node does not call a payment unknown whose HTLC is still in flight', async () => {
  const { mesh, host } = await startInProcess(topologyOf({ channels: [['alice', 'bob']] }), {
    seed: 'z',
    date: START_MS,
  });
  onTestFinished(() => mesh.stop());
  const alice = new LndClient(mesh.node('alice').lnd);
  const { invoice, paymentHash } = await mesh.node('bob').holdinvoice({ amountMsat: 5_000_000n });
  await alice.stream(Router.method.sendPaymentV2, { paymentRequest: invoice }).next();
  await mesh.kill('alice');
  const simulated = host.simulated('alice');
  simulated.recovery = { backup: simulated.backup! };
  simulated.loseData();
  await mesh.restart('alice');
  await mesh.node('alice').connect({ nodeId: mesh.node('bob').nodeId });
  await mesh.wait(60_000);
  expect((await mesh.node('bob').invoices({ paymentHash })).invoices[0]!.status).toBe('accepted');
  const tracked = alice.call(Router.method.trackPaymentV2, { paymentHash: bytesOf(paymentHash) });
  await expect(tracked).rejects.toMatchObject({ code: 2, message: expect.stringContaining('may be in flight') });
});
