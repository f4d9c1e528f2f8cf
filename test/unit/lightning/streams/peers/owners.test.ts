import { expect, it } from 'vitest';
import { connected } from '../../../../harness/streams/connected.ts';
import { offerOf } from '../../../../harness/streams/stream-pair.ts';

it('a channel that a paywall took first pays no peer and no other shop', async () => {
  const { pair, payee, heardMsat, offer, send } = await connected('paywall first');
  const purse = await pair.open(5_000_000n);
  await offer(purse, 9_000_000n);
  await send('stream_payment', purse, 9_000_000n);
  await send('close_stream', purse, 0n);
  const elsewhere = { ...offerOf(purse, 9_000_000n), shop: 'cinema', served: true };
  await expect(pair.ask(payee, 'acceptstream', elsewhere)).rejects.toMatchObject({ code: 'stream_terms' });
  expect(heardMsat).toEqual([]);
  expect(await pair.shown(payee, purse)).toMatchObject({ state: 'open', peer: 'radio', paidMsat: 5_000_000n });
});

it('no report raises, lowers or closes the channel of a peer', async () => {
  const { pair, mesh, payee, offer, send } = await connected('peer first');
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('stream_payment', purse, 5_000_000n);
  for (const totalMsat of [0n, 9_000_000n]) {
    for (const close of [false, true]) expect(await pair.report(purse, totalMsat, close)).toBeUndefined();
    await expect(pair.offer(purse, totalMsat)).rejects.toMatchObject({ code: 'stream_terms' });
  }
  expect(await pair.shown(payee, purse)).toMatchObject({ state: 'open', paidMsat: 5_000_000n });
});

it('a paywall that has served for the channel of a peer is stopped, and its total is kept', async () => {
  const { pair, mesh, payee, heardMsat, offer, send } = await connected('both');
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('stream_payment', purse, 5_000_000n);
  for (const servedMsat of [9_000_000n, 1_000n]) {
    await expect(pair.offer(purse, servedMsat, true)).rejects.toMatchObject({ code: 'stream_terms' });
    expect(await pair.shown(payee, purse)).toMatchObject({ state: 'open', paidMsat: 9_000_000n });
  }
  await send('close_stream', purse, 10_000_000n);
  expect(heardMsat).toEqual([5_000_000n, 1_000_000n]);
  await pair.finish(purse, ['returned', 'settled']);
  expect(await pair.shown(payee, purse)).toMatchObject({ paidMsat: 10_000_000n, returnedSat: 40_000n });
});
