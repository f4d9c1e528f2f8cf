// @module-tag long
import { Router } from 'lightning/generated/router_pb.js';
import { expect, onTestFinished, test } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const inFlight = { code: 2, message: expect.stringContaining('may be in flight') };

test.each(['a channel backup', 'an old copy of its database'])(
  'a node that is restored from %s calls no payment unknown until the channel is closed',
  async (source) => {
    const topology = topologyOf({ channels: [['alice', 'bob']] });
    const { mesh, host } = await startInProcess(topology, { seed: 'z', date: START_MS });
    onTestFinished(() => mesh.stop());
    const [alice, bob, simulated] = [new LndClient(mesh.node('alice').lnd), mesh.node('bob'), host.simulated('alice')];
    const old = simulated.copyDatabase();
    const { invoice, paymentHash } = await bob.holdinvoice({ amountMsat: 5_000_000n });
    await alice.stream(Router.method.sendPaymentV2, { paymentRequest: invoice }).next();
    await mesh.kill('alice');
    if (source === 'a channel backup') {
      simulated.recovery = { backup: simulated.backup! };
      simulated.loseData();
    } else simulated.database = old;
    await mesh.restart('alice');
    await mesh.node('alice').connect({ nodeId: bob.nodeId });
    await mesh.wait(60_000);
    const track = () => alice.call(Router.method.trackPaymentV2, { paymentHash: bytesOf(paymentHash) });
    await expect(track()).rejects.toMatchObject(inFlight);

    // The peer's commitment confirms with the HTLC, which the payee can still claim.
    await mesh.mine(1);
    expect((await bob.invoices({ paymentHash })).invoices[0]!.status).toBe('accepted');
    expect((await mesh.node('alice').pending()).channels).toMatchObject([{ closing: { kind: 'ahead' } }]);
    await expect(track()).rejects.toMatchObject(inFlight);

    await mesh.mine(200);
    await expect(track()).rejects.toMatchObject({ code: 5, message: "payment isn't initiated" });
  },
);
