// @module-tag long
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { renderTransactions } from '../../../../src/cli/render/wallet.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { BLOCKS, CAPACITY_SAT, signatureOf, StreamPair } from '../../../harness/streams/stream-pair.ts';

describe('a stream channel', () => {
  it('is closing once its server has agreed, is given to no program, and expires if the server makes no closing', async () => {
    const pair = await StreamPair.create('agreed');
    const { mesh, payer } = pair;
    const purse = await pair.open(100_000n);
    const close = (agreedMsat: bigint) => pair.ask(payer, 'closestream', { channel: purse.channel, agreedMsat });
    await expect(close(50_000_000n)).rejects.toMatchObject({ code: 'stream_terms' });
    expect(await pair.ask(payer, 'findstream', { payee: purse.payee })).toHaveProperty('stream');
    expect(await close(100_000n)).toMatchObject({ state: 'closing', paidMsat: 100_000n, leftMsat: 0n });
    expect(await pair.ask(payer, 'findstream', { payee: purse.payee })).toEqual({});
    await mesh.mine(BLOCKS - 1);
    await mesh.runFor(1_000);
    await mesh.mine(4);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunded', returnedSat: CAPACITY_SAT });
    expect(pair.missingSat).toBe(0n);
  });

  it('tells a paywall with an old folder what was spent, and is not closed for less', async () => {
    const pair = await StreamPair.create('spent');
    const purse = await pair.open(1_000n);
    const { channel } = purse;
    const report = async (totalMsat: bigint, more: object) => {
      const streams = [{ channel, totalMsat, signature: signatureOf(purse, totalMsat), ...more }];
      return (await pair.ask(pair.payee, 'reportstreams', { streams })).streams[0];
    };
    expect(await report(9_000n, { spentMsat: 7_000n })).toMatchObject({ spentMsat: 7_000n });
    expect(await report(9_000n, { spentMsat: 8_000n })).not.toHaveProperty('signature');
    pair.payee.crash();
    pair.payee.start();
    await pair.mesh.runFor(1_000);
    const known = { paidMsat: 9_000n, spentMsat: 8_000n, signature: signatureOf(purse, 9_000n) };
    expect(await report(2_000n, { spentMsat: 50_000n })).toMatchObject(known);
    expect(await pair.offer(purse, 1_000n)).toMatchObject(known);
    expect(await report(2_000n, { signature: '11'.repeat(64) })).not.toHaveProperty('signature');
    expect(await report(2_000n, { spentMsat: 2_000n, close: true })).toMatchObject({ state: 'closing', ...known });
  });

  it('has its transactions named in the histories of both wallets', async () => {
    const pair = await StreamPair.create('history');
    const { mesh, payer, payee } = pair;
    const kindsAt = async (node: MeshNode) =>
      (await pair.ask(node, 'transactions', {})).transactions.flatMap(({ kind, streams }) =>
        streams === undefined ? [] : [`${kind} ${streams.join()}`],
      );
    const purse = await pair.fund();
    const [opened, closed, swept] = ['channelOpen', 'channelClose', 'sweep'].map((kind) => `${kind} ${purse.channel}`);
    expect(await kindsAt(payer)).toEqual([opened]);
    expect(await pair.ask(payer, 'pending', {})).toMatchObject({ transactions: [], streams: [{ state: 'funding' }] });
    await mesh.mine(1);
    await pair.offer(purse, 0n);
    await pair.report(purse, 12_000_000n, true);
    await mesh.runFor(1_000);
    await pair.finish(purse, ['returned', 'settled']);
    expect(await kindsAt(payer)).toEqual([swept, opened]);
    expect(await kindsAt(payee)).toEqual([closed]);
    expect(renderTransactions(await pair.ask(payer, 'transactions', {}))).toMatch(
      new RegExp(`channel opened .* stream ${purse.channel.slice(0, 16)} `),
    );
  });

  it('comes back whole after its expiry if the payee takes nothing', async () => {
    const pair = await StreamPair.create('refunded');
    const purse = await pair.fund();
    await pair.mesh.mine(BLOCKS - 1);
    const path = String.raw`\[[0-9a-f]{8}/9735h/1h/[0-9]+h/[0-9]+h/[0-9]+h\]`;
    expect(await pair.shown(pair.payer, purse)).toMatchObject({
      state: 'open',
      descriptor: expect.stringMatching(
        new RegExp(`after\\(${purse.expiryHeight}\\),pk_k\\(${path}${hexOf(purse.refundKey)}`),
      ),
    });
    await pair.mesh.mine(1);
    expect(await pair.shown(pair.payer, purse)).toMatchObject({ state: 'refunding' });
    await pair.mesh.runFor(1_000);
    await pair.mesh.mine(4);
    expect(await pair.shown(pair.payer, purse)).toMatchObject({ state: 'refunded', returnedSat: CAPACITY_SAT });
    const [refund] = (await pair.ask(pair.payer, 'transactions', {})).transactions;
    expect(refund).toMatchObject({ kind: 'channelClose', streams: [purse.channel] });
    expect(pair.missingSat).toBe(0n);
    expect(pair.mesh.problems).toEqual([]);
  });
});
