/** Tests payments and the owner's views while a node loads the graph. */
import { expect, it, onTestFinished } from 'vitest';
import { checkPeers } from '../../src/daemon/doctor/examine.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';

it('a payment without a route waits for a running sync, and no longer than its timeout', async () => {
  const mesh = await Mesh.create({ seed: 'loading', nodes: ['laptop', 'hub', 'shop'] });
  onTestFinished(() => mesh.end());
  const [laptop, hub, shop] = [mesh.named('laptop'), mesh.named('hub'), mesh.named('shop')];
  await mesh.outcome(mesh.openChannel(hub, shop, 1_000_000n));
  await mesh.mine(6);
  await mesh.runFor(30_000);
  const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
  const { network } = laptop.node.options;
  const requestSync = network.requestSync.bind(network);
  network.requestSync = async function* (...query) {
    await answered;
    yield* requestSync(...query);
  };
  await mesh.outcome(mesh.openChannel(laptop, hub, 1_000_000n));
  await mesh.mine(1);
  await mesh.runFor(3_000);
  const { payments } = laptop.node;
  const pay = async (timeoutSeconds: number) => {
    const { invoice = '', paymentHash } = await mesh.outcome(
      shop.node.payments.createInvoice({ amountMsat: 1_000_000n }),
    );
    await mesh.outcome(payments.pay({ invoice, timeoutSeconds }));
    return () => payments.getPayment(paymentHash);
  };
  const [hasty, patient] = [await pay(3), await pay(60)];
  await mesh.runFor(4_000);
  expect(hasty()).toMatchObject({ status: 'failed', failure: { message: expect.stringContaining('still loading') } });
  expect(patient().status).toBe('inFlight');
  const api = nodeApi(laptop.node);
  const shown = async () => [(await mesh.outcome(api.getinfo({}))).graphSync, (await api.overview({})).graphSync];
  const listing = { text: 'asks its peers for the list of channels' };
  expect(await shown()).toEqual([listing, listing]);
  const { peers } = await api.peers({});
  expect(checkPeers(peers, undefined, await mesh.outcome(api.getinfo({})))).toMatchObject({
    status: 'warning',
    message: 'the node has 1 Lightning peer, and asks its peers for the list of channels',
  });
  answer();
  await mesh.runFor(5_000);
  expect([patient().status, await shown()]).toEqual(['succeeded', [undefined, undefined]]);
});
