// @module-tag long
import { describe, expect, it } from 'vitest';
import { PeerPair } from '../../../../harness/streams/peer-pair.ts';
import { CAPACITY_SAT, walletSat } from '../../../../harness/streams/stream-pair.ts';

describe('a stream channel between two nodes', () => {
  it('is opened on the terms of the peer, pays it by signatures, and is closed by the payer', async () => {
    const pair = await PeerPair.create('first');
    const { mesh, payer, payee } = pair;
    const [payerSat, payeeSat] = [walletSat(payer), walletSat(payee)];
    expect(await pair.open()).toMatchObject({ role: 'payer', peer: payee.nodeId, state: 'funding', paidMsat: 0n });
    expect(await pair.shown(payee)).toMatchObject({ role: 'payee', peer: payer.nodeId, state: 'open' });

    expect(await pair.pay(12_345_678n, 'track 7 ♫')).toEqual({
      channel: pair.channel,
      amountMsat: 12_345_678n,
      totalMsat: 12_345_678n,
      leftMsat: 37_300_322n,
    });
    expect(await pair.pay(1n)).toMatchObject({ totalMsat: 12_345_679n });
    const { channel } = pair;
    expect(pair.heard).toMatchObject([
      { channel, nodeId: payer.nodeId, amountMsat: 12_345_678n, totalMsat: 12_345_678n, message: 'track 7 ♫' },
      { channel, nodeId: payer.nodeId, amountMsat: 1n, totalMsat: 12_345_679n },
    ]);
    expect(await pair.totals()).toEqual([12_345_679n, 12_345_679n]);

    expect(await pair.ask(payer, 'closestream', { channel: channel.slice(0, 8) })).toMatchObject({
      paidMsat: 12_345_679n,
    });
    expect(await pair.shown(payee)).toMatchObject({ state: 'closing', reason: 'asked' });
    await expect(pair.pay(1n)).rejects.toMatchObject({ code: 'stream_closing' });
    await mesh.runFor(1_000);
    for (let blocks = 0; blocks < 8; blocks++) await mesh.mine(1);
    expect(await pair.shown(payer)).toMatchObject({ state: 'returned', returnedSat: CAPACITY_SAT - 12_346n });
    expect(await pair.shown(payee)).toMatchObject({ state: 'settled' });
    expect(pair.missingSat).toBe(0n);
    const [fundingSat = 0n, closingSat = 0n, sweepSat = 0n] = mesh.chain.transactions.map(({ transaction }) =>
      mesh.chain.feeSat(transaction),
    );
    expect(walletSat(payee) - payeeSat).toBe(12_346n - closingSat);
    expect(payerSat - walletSat(payer)).toBe(12_346n + fundingSat + sweepSat);
    expect(mesh.problems).toEqual([]);
  });

  it('takes hundreds of payments at once, each with its text, and is closed by the payee', async () => {
    const pair = await PeerPair.create('many');
    await pair.open();
    const payments = Array.from({ length: 400 }, (_, index) => index + 1);
    const paid = payments.map((index) =>
      pair.begin(pair.payer, 'paystream', pair.payment(BigInt(index), `no ${index}`)),
    );
    const totals = (await pair.mesh.outcome(Promise.all(paid))).map(({ totalMsat }) => totalMsat);
    expect(totals.at(-1)).toBe(80_200n);
    expect(pair.heard.map(({ amountMsat, message }) => `${message}: ${amountMsat}`)).toEqual(
      payments.map((index) => `no ${index}: ${index}`),
    );
    await pair.ask(pair.payee, 'closestream', { channel: pair.channel });
    await pair.mesh.runFor(1_000);
    await expect(pair.pay(1n)).rejects.toMatchObject({ code: 'stream_closing' });
    expect(await pair.totals()).toEqual([80_200n, 80_200n]);
    expect(pair.mesh.problems).toEqual([]);
  });

  it('takes no more payments shortly before its expiry, and pays what came until then', async () => {
    const pair = await PeerPair.create('expiry');
    const { expiryHeight } = await pair.open();
    const mineTo = (height: number): Promise<void> => pair.mesh.mine(height - pair.payer.node.height);
    for (const blocks of [1_010, 31]) {
      await mineTo(expiryHeight - blocks);
      await pair.pay(6_000_000n);
    }
    await mineTo(expiryHeight - 30);
    await expect(pair.pay(6_000_000n)).rejects.toMatchObject({ code: 'stream_closing' });
    expect(await pair.totals()).toEqual([12_000_000n, 12_000_000n]);
    await mineTo(expiryHeight - 20);
    expect(await pair.shown(pair.payee)).toMatchObject({ state: 'closing', reason: 'expiring' });
    await pair.mesh.runFor(1_000);
    for (let blocks = 0; blocks < 8; blocks++) await pair.mesh.mine(1);
    expect(await pair.shown(pair.payer)).toMatchObject({ state: 'returned', paidMsat: 12_000_000n });
    expect(pair.missingSat).toBe(0n);
  });

  it.each(['payer', 'payee'] as const)('is closing if the %s asks and no closing is worth its fee', async (side) => {
    const pair = await PeerPair.create('little');
    const { mesh, payer, payee } = pair;
    const { expiryHeight, channel } = await pair.open();
    await pair.pay(100_000n);
    await pair.ask(pair[side], 'closestream', { channel });
    await mesh.runFor(1_000);
    const closing = { state: 'closing', paidMsat: 100_000n, leftMsat: 0n };
    expect(await pair.shown(payer)).toMatchObject(closing);
    await mesh.mine(2);
    await pair.restart(payer);
    expect(await pair.shown(payee)).toMatchObject({ state: 'closing', postponed: true });
    expect(await pair.ask(payer, 'closestream', { channel })).toMatchObject(closing);
    await mesh.mine(expiryHeight - payer.node.height);
    await mesh.runFor(1_000);
    await mesh.mine(4);
    expect(await pair.shown(payer)).toMatchObject({ state: 'refunded', paidMsat: 0n, returnedSat: CAPACITY_SAT });
    expect(pair.missingSat).toBe(0n);
  });

  it('says what is wrong where it cannot pay', async () => {
    const pair = await PeerPair.create('errors');
    const { mesh, payer, payee } = pair;
    const request = { nodeId: payee.nodeId, feeratePerKw: 1_000 };
    await expect(pair.ask(payer, 'openstream', { ...request, capacitySat: 19_999n })).rejects.toMatchObject({
      code: 'stream_terms',
    });
    pair.channel = (await pair.ask(payer, 'openstream', { ...request, capacitySat: 20_000n })).channel;
    await expect(pair.pay(1n)).rejects.toMatchObject({ code: 'stream_waiting' });
    await mesh.mine(1);
    await mesh.runFor(1_000);
    await expect(pair.pay(19_646_001n)).rejects.toMatchObject({ code: 'stream_exhausted' });
    await expect(pair.ask(payer, 'streampurse', { channel: pair.channel })).rejects.toMatchObject({
      code: 'stream_of_node',
    });
    mesh.cut(payer, payee);
    await mesh.runFor(1_000);
    await expect(pair.pay(1n)).rejects.toMatchObject({ code: 'peer_not_connected' });
    await expect(pair.ask(payer, 'openstream', { ...request, capacitySat: 20_000n })).rejects.toMatchObject({
      code: 'peer_not_connected',
    });
    expect(await pair.totals()).toEqual([0n, 0n]);
  });
});
