/** A payer shows one channel both to a node, as its peer, and to the paywall of that node. */
// @module-tag long
import { expect, it, vi } from 'vitest';
import { StreamAccepter } from '../../../../../src/lightning/streams/stream-accepter.ts';
import { createClient } from '../../../../../src/sdk/client/client.ts';
import type { StreamOffer } from '../../../../../src/sdk/pay/stream/stream-offer.ts';
import {
  alice,
  bob,
  credential,
  fund,
  mesh,
  reopen,
  opening,
  pay,
  sell,
  URL_OF_QUOTE,
  useShop,
} from '../../../../harness/paywall/whole-nodes.ts';
import { signatureOf } from '../../../../harness/streams/stream-pair.ts';

useShop();

/** alice pays bob's node 30,000 sat by `stream pay`, through a channel with the key from his paywall's 402. */
async function paidAsPeer(offer: StreamOffer) {
  const purse = await fund(bob.nodeId, offer);
  await alice.paystream({ channel: purse.channel, amountMsat: 30_000_000n });
  expect((await bob.streams({})).streams).toMatchObject([{ paidMsat: 30_000_000n }]);
  return purse;
}

it('what a peer has paid to the node buys nothing at the paywall', async () => {
  const { fetch, offer } = sell(30_000_000n);
  const offered = await offer();
  const purse = await paidAsPeer(offered);
  const answer = await fetch(URL_OF_QUOTE, credential(offered, opening(purse, 30_000_000n)));
  expect(answer.status).toBe(402);
});

it('a peer cannot take back through the paywall what it has paid to the node', async () => {
  const { fetch, offer } = sell(1_000n);
  const offered = await offer();
  const purse = await paidAsPeer(offered);
  const before = (await bob.balance()).onchain.confirmedSat;
  await fetch(URL_OF_QUOTE, credential(offered, opening(purse, 0n)));
  const close = { action: 'close', channel: purse.channel, totalMsat: '0', signature: signatureOf(purse, 0n) };
  await fetch(URL_OF_QUOTE, credential(offered, close));
  await bob.closestream({ channel: purse.channel });
  await mesh.mine(3);
  const [stream] = (await bob.streams({ all: true })).streams;
  const gainedSat = (await bob.balance()).onchain.confirmedSat - before;
  expect({ paidMsat: stream?.paidMsat, hasGained: gainedSat > 0n }).toEqual({ paidMsat: 30_000_000n, hasGained: true });
});

it('a token that may invoice neither sees nor lowers what a peer has paid', async () => {
  const purse = await paidAsPeer(await sell(1_000n).offer());
  const shop = await bob.createtoken({ can: ['invoice'] });
  const report = { channel: purse.channel, totalMsat: 0n, signature: signatureOf(purse, 0n), close: true };
  const { streams } = await createClient({ url: bob.url, token: shop.token }).reportstreams({ streams: [report] });
  const { paidMsat } = (await bob.streams({})).streams[0]!;
  expect({ shown: streams.length, paidMsat }).toEqual({ shown: 0, paidMsat: 30_000_000n });
});

it('a channel that an earlier version gave to both pays the node on, and the paywall no more', async () => {
  const first = sell(35_000_000n);
  const offered = await first.offer();
  const purse = await paidAsPeer(offered);
  const { channel } = purse;
  // Earlier versions gave a known channel to whoever asked.
  const spy = vi.spyOn(StreamAccepter.prototype, 'accept');
  spy.mockImplementationOnce(function (this: StreamAccepter, offer) {
    spy.mockRestore();
    return this.accept({ ...offer, shop: alice.nodeId });
  });
  expect((await first.fetch(URL_OF_QUOTE, credential(offered, opening(purse, 35_000_000n)))).status).toBe(200);
  await pay.close();
  expect((await bob.streams({})).streams).toMatchObject([{ state: 'open', paidMsat: 35_000_000n }]);

  await reopen({});
  const voucher = { action: 'voucher', channel, totalMsat: '36000000', signature: signatureOf(purse, 36_000_000n) };
  expect((await sell(1_000_000n).fetch(URL_OF_QUOTE, credential(offered, voucher))).status).toBe(402);
  await alice.paystream({ channel, amountMsat: 10_000_000n });
  await alice.closestream({ channel });
  await mesh.mine(3);
  expect((await bob.streams({ all: true })).streams).toMatchObject([{ paidMsat: 40_000_000n, returnedSat: 10_000n }]);
});
