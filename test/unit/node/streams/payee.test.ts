// @module-tag long
import { afterEach, describe, expect, it } from 'vitest';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { CAPACITY_SAT, signatureOf, StreamPair, walletSat } from '../../../harness/streams/stream-pair.ts';

const TOTAL_MSAT = 20_000_000n;

let pair: StreamPair | undefined;
afterEach(() => {
  expect(pair?.mesh.problems).toEqual([]);
  pair = undefined;
});
const newPair = async (seed: string): Promise<StreamPair> => (pair = await StreamPair.create(seed));

describe('the payee of a stream channel', () => {
  it('waits for a block, and takes the same offer any number of times', async () => {
    const its = await newPair('offers');
    const purse = await its.fund();
    for (let times = 0; times < 2; times++)
      expect(await its.offer(purse, 1_000n)).toMatchObject({ state: 'funding', confirmations: 0 });
    await its.mesh.mine(1);
    expect(await its.offer(purse, 1_000n)).toMatchObject({ state: 'open', confirmations: 1 });
    expect((await its.ask(its.payee, 'streams', {})).streams).toMatchObject([{ peer: 'radio', paidMsat: 1_000n }]);
  });

  it('forgets a channel whose funding no block takes within a day, and takes it again', async () => {
    const its = await newPair('timeout');
    const purse = await its.fund(CAPACITY_SAT, 400);
    await its.offer(purse, 1_000n);
    const mineNothing = async (blocks: number): Promise<void> => {
      for (let block = 0; block < blocks; block++) its.mesh.chain.mineOnly([]);
      await its.mesh.everybodySees();
    };
    await mineNothing(143);
    expect(await its.shown(its.payee, purse)).toMatchObject({ state: 'funding' });
    expect(its.mesh.problems.splice(0)).toEqual([
      expect.stringMatching(/payer error: transaction .* unconfirmed for 143 blocks/),
    ]);
    await mineNothing(1);
    expect((await its.ask(its.payee, 'streams', { all: true })).streams).toEqual([]);
    await its.mesh.mine(1);
    expect(await its.shown(its.payer, purse)).toMatchObject({ state: 'open' });
    expect(await its.offer(purse, 1_000n)).toMatchObject({ state: 'open' });
  });

  it('refuses a channel that would not pay it', async () => {
    const its = await newPair('refusals');
    const purse = await its.fund();
    const short = await its.fund(CAPACITY_SAT, 59);
    const codeOf = (offer: Promise<unknown>): Promise<unknown> =>
      offer.then(
        () => undefined,
        (error: { code: string }) => error.code,
      );
    expect(await codeOf(its.offer(short, 1_000n))).toBe('stream_terms');
    expect(await codeOf(its.offer({ ...purse, capacitySat: 19_999n }, 1_000n))).toBe('stream_terms');
    expect(await codeOf(its.offer({ ...purse, capacitySat: CAPACITY_SAT + 1n }, 1_000n))).toBe('stream_unfunded');
    expect(await codeOf(its.offer({ ...purse, channel: `${'ab'.repeat(32)}:0` }, 1_000n))).toBe('stream_unfunded');
    expect(await codeOf(its.offer({ ...purse, payeeSalt: new Uint8Array(16) }, 1_000n))).toBe('stream_signature');
    expect((await its.ask(its.payee, 'streams', {})).streams).toEqual([]);
  });

  it('takes what it has forgotten, and its paywall has served for, though little time is left', async () => {
    const its = await newPair('forgotten');
    const purse = await its.fund();
    await its.mesh.mine(25);
    await expect(its.offer(purse, TOTAL_MSAT)).rejects.toThrow('that lasts 60 to 2100 blocks more, got 45');
    expect(await its.offer(purse, TOTAL_MSAT, true)).toMatchObject({ state: 'open', paidMsat: TOTAL_MSAT });
    await its.finish(purse, ['returned', 'settled']);
    expect((await its.shown(its.payer, purse)).paidMsat).toBe(TOTAL_MSAT);
    expect(its.missingSat).toBe(0n);
  });

  it('keeps the highest total that is signed, and no other', async () => {
    const its = await newPair('reports');
    const purse = await its.open(1_000n);
    const totalOf = async (totalMsat: bigint): Promise<unknown> => (await its.report(purse, totalMsat))?.paidMsat;
    expect(await totalOf(TOTAL_MSAT)).toBe(TOTAL_MSAT);
    expect(await totalOf(TOTAL_MSAT - 1n)).toBe(TOTAL_MSAT);
    const forged = { channel: purse.channel, totalMsat: 2n * TOTAL_MSAT, signature: signatureOf(purse, TOTAL_MSAT) };
    const { streams } = await its.ask(its.payee, 'reportstreams', { streams: [forged] });
    expect(streams).toMatchObject([{ paidMsat: TOTAL_MSAT, state: 'open' }]);
    const unknown = { ...forged, channel: `${'ab'.repeat(32)}:0` };
    expect(await its.ask(its.payee, 'reportstreams', { streams: [unknown] })).toEqual({ streams: [] });
  });

  it('closes with what was spent if the payer asks, though more was signed', async () => {
    const its = await newPair('agreed');
    const purse = await its.open(TOTAL_MSAT);
    const spentMsat = TOTAL_MSAT - 3_000n;
    expect(await its.report(purse, spentMsat, true)).toMatchObject({ state: 'closing', paidMsat: spentMsat });
    expect(await its.report(purse, TOTAL_MSAT)).toMatchObject({ state: 'closing', paidMsat: spentMsat });
    await its.mesh.runFor(1_000);
    await its.finish(purse, ['returned', 'settled']);
    expect((await its.shown(its.payer, purse)).paidMsat).toBe(spentMsat);
    expect(its.missingSat).toBe(0n);
  });

  it('takes also what was paid until its paywall heard of the closing', async () => {
    const its = await newPair('late payments');
    const purse = await its.open(TOTAL_MSAT);
    await its.ask(its.payee, 'closestream', { channel: purse.channel });
    await its.mesh.runFor(1_000);
    expect(its.mesh.chain.hasUnconfirmed).toBe(true);
    const latestMsat = TOTAL_MSAT + 5_000_000n;
    expect(await its.report(purse, latestMsat)).toMatchObject({ state: 'closing', paidMsat: latestMsat });
    await its.mesh.runFor(1_000);
    await its.finish(purse, ['returned', 'settled']);
    expect((await its.shown(its.payer, purse)).paidMsat).toBe(latestMsat);
    expect(its.missingSat).toBe(0n);
  });

  it('closes by itself when the channel is used up, and near the expiry', async () => {
    const its = await newPair('by itself');
    const usedUp = await its.open(1_000n);
    const mostMsat = (CAPACITY_SAT - 354n) * 1_000n;
    expect(await its.report(usedUp, mostMsat)).toMatchObject({ state: 'closing', reason: 'usedUp', leftMsat: 0n });
    const expiring = await its.open(TOTAL_MSAT);
    await its.mesh.mine(expiring.expiryHeight - 21 - its.mesh.chain.height);
    expect(await its.shown(its.payee, expiring)).toMatchObject({ state: 'open' });
    await its.mesh.mine(1);
    expect(await its.shown(its.payee, expiring)).toMatchObject({ state: 'closing', reason: 'expiring' });
    await its.mesh.runFor(1_000);
    await its.finish(expiring, ['returned', 'settled']);
    // What came back of the first channel is taken once that is worth a fee, with others.
    expect(its.missingSat).toBe(354n);
    expect(await its.shown(its.payer, usedUp)).toMatchObject({ state: 'closing', postponed: true });
  });

  it('waits with a closing that costs more than it brings, and says so', async () => {
    const its = await newPair('postponed');
    const purse = await its.open(100_000n);
    await its.ask(its.payee, 'closestream', { channel: purse.channel });
    await its.mesh.runFor(1_000);
    expect(await its.shown(its.payee, purse)).toMatchObject({ state: 'closing', postponed: true });
    expect((await its.ask(its.payee, 'pending', {})).streams).toMatchObject([{ postponed: true }]);
    await its.finish(purse, ['refunded', 'refunded']);
    expect(its.missingSat).toBe(0n);
  });
});

describe('the payer of a stream channel', () => {
  it('opens one channel for one key of the payee, and shows its coins as locked', async () => {
    const its = await newPair('repeats');
    const request = await its.request();
    const [first, second] = [
      await its.ask(its.payer, 'fundstream', request),
      await its.ask(its.payer, 'fundstream', request),
    ];
    expect(second.channel).toBe(first.channel);
    expect(first.state).toBe('funding');
    const { streams } = await its.ask(its.payer, 'overview', {});
    expect(streams).toEqual({ numPaying: 1, lockedSat: CAPACITY_SAT, numPaid: 0, earnedMsat: 0n });
    const { stream } = await its.ask(its.payer, 'findstream', { payee: 'https://radio.example/song' });
    expect(stream?.purse).toBe(first.purse);
  });

  it('locks no coins for longer than two weeks, whatever the payee wants', async () => {
    const its = await newPair('long life');
    await expect(its.fund(CAPACITY_SAT, 2_101)).rejects.toThrow('expected at most 2100 blocks until the expiry');
    expect(its.missingSat).toBe(0n);
    expect(its.payer.node.wallet.reservations()).toEqual([]);
  });

  it('locks no more for a token than its budget, and gives back what came back', async () => {
    const its = await newPair('budgets');
    const { node } = its.payer;
    const { token } = node.tokens.create({
      name: 'app',
      can: ['pay'],
      budget: { amountMsat: CAPACITY_SAT * 1_500n, per: 'total' },
      expiresAtMs: undefined,
    });
    const fund = async (): Promise<unknown> => its.mesh.outcome(nodeApi(node).fundstream(await its.request(), token));
    const beforeSat = walletSat(its.payer);
    await fund();
    const spentMsat = node.payments.spentMsat(token);
    expect(spentMsat).toBeGreaterThan(CAPACITY_SAT * 1_000n);
    await expect(fund).rejects.toThrow('the budget of the token app has');
    expect(node.wallet.reservations()).toEqual([]);
    await its.mesh.mine(70);
    await its.mesh.runFor(1_000);
    await its.mesh.mine(4);
    expect(node.payments.spentMsat(token)).toBeLessThan(2_000_000n);
    expect(node.payments.spentMsat(token)).toBe((beforeSat - walletSat(its.payer)) * 1_000n);
  });
});
