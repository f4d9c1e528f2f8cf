// @module-tag long
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';
import { expect, it } from 'vitest';
import { createClient } from '../../../../../src/sdk/client/client.ts';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { closeChannel } from '../../../../../src/sdk/pay/stream/close-channel.ts';
import { fundingFor } from '../../../../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf, type StreamOffer } from '../../../../../src/sdk/pay/stream/stream-offer.ts';
import {
  alice,
  bob,
  credential,
  fund,
  opening,
  pay,
  reopen,
  sell,
  URL_OF_QUOTE,
  useShop,
} from '../../../../harness/paywall/whole-nodes.ts';
import { signatureOf } from '../../../../harness/streams/stream-pair.ts';

useShop();

it('a token that may only pay opens a channel, and none to a payee on another chain', async () => {
  const { terms } = await sell(1_000n).offer();
  const { token } = await alice.createtoken({ can: ['pay'], budgetSat: 100_000n, per: 'day' });
  const fundOn = (network: string) =>
    createClient({ url: alice.url, token }).fundstream({ ...fundingFor(URL_OF_QUOTE, terms, 20_000n), network });
  await expect(fundOn('signet')).rejects.toMatchObject({ code: 'wrong_network' });
  expect(await fundOn(terms.network)).toMatchObject({ state: 'funding' });
});

it('a reader of an old proof cannot close the channel', async () => {
  const { fetch: shop, offer } = sell(10_000n);
  const offered = await offer();
  const purse = await fund(URL_OF_QUOTE, offered);
  const { fetch } = payer({ purse: purse.text, fetch: shop });
  await fetch(URL_OF_QUOTE);
  const reader = createClient({ url: bob.url, token: (await bob.createtoken({ can: ['read'] })).token });
  const { proof } = await reader.streamproof({ channel: purse.channel });
  const [signature] = /\b[0-9a-f]{128}\b/.exec(proof) ?? [];
  for (let request = 0; request < 5; request++) await fetch(URL_OF_QUOTE);
  const old = { action: 'voucher', channel: purse.channel, totalMsat: '10000', signature };
  const told = (await (await shop(URL_OF_QUOTE, credential(offered, old))).json()) as Record<string, string>;
  const close = { ...old, action: 'close', totalMsat: told['totalMsat'], signature: told['signature'] };
  await shop(URL_OF_QUOTE, credential(offered, close));
  expect((await bob.streams({})).streams.map(({ state }) => state)).toEqual(['open']);
});

it('signing ahead on a POST route does not run its handler again', async () => {
  const bodies: unknown[] = [];
  const app = Fastify();
  async function* ticks() {
    for (let tick = 0; tick < 30; tick++) yield await sleep(100, 'tick\n');
  }
  app.post(
    '/complete',
    pay.fastify({ msatPerSecond: 1_000n }, async (request, reply) => {
      bodies.push(request.body);
      if (request.body === undefined) return reply.code(400).send('no prompt');
      return reply.send(Readable.from(ticks()));
    }),
  );
  const url = `${await app.listen({ port: 0, host: '127.0.0.1' })}/complete`;
  try {
    const purse = await fund(url, streamOfferOf(await fetch(url, { method: 'POST' })) as StreamOffer);
    const answer = await payer({ purse: purse.text }).fetch(url, { method: 'POST', body: 'a prompt' });
    const ended = await answer.text().then((text) => `${text.length / 5} ticks`, String);
    expect({ bodies, ended }).toEqual({ bodies: ['a prompt'], ended: '30 ticks' });
    expect((await closeChannel(purse.text, { fetch, timeoutMs: 20_000 })).spentMsat).toBeGreaterThan(0n);
  } finally {
    app.server.closeAllConnections();
    await app.close();
  }
});

it('totals that are signed and never spent buy no more invoices than the limit allows', async () => {
  await reopen({ challengesPerMinute: { inAll: 10 } });
  const { fetch, offer } = sell(10_000n);
  const offered = await offer();
  const purse = await fund(URL_OF_QUOTE, offered);
  for (let totalMsat = 1n; totalMsat <= 100n; totalMsat++)
    await fetch(URL_OF_QUOTE, credential(offered, opening(purse, totalMsat)));
  const close = { action: 'close', channel: purse.channel, totalMsat: '0', signature: signatureOf(purse, 0n) };
  await fetch(URL_OF_QUOTE, credential(offered, close));
  const { paidMsat } = (await bob.streams({})).streams[0]!;
  expect((await bob.invoices({})).total, `invoices for ${paidMsat} msat`).toBeLessThanOrEqual(20);
});
