// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Msat } from '../../../../../protocols/units.ts';
import { PeerPair } from '../../../../harness/streams/peer-pair.ts';

const AMOUNT_MSAT = 1_001n;

/** Begins payments, and counts what was answered: only that is promised to whoever pays. */
function payMany(pair: PeerPair, count: number): { answeredMsat: Msat } {
  const state = { answeredMsat: 0n };
  for (let index = 0; index < count; index++)
    pair.begin(pair.payer, 'paystream', pair.payment(AMOUNT_MSAT)).then(
      ({ totalMsat }) => {
        if (totalMsat > state.answeredMsat) state.answeredMsat = totalMsat;
      },
      () => {},
    );
  return state;
}

/** Both nodes know the same total, which has all that was answered, and nothing twice. */
async function expectAgreement(pair: PeerPair, answeredMsat: Msat, mostMsat: Msat): Promise<Msat> {
  const [payerMsat, payeeMsat] = await pair.totals();
  expect(payerMsat).toBe(payeeMsat);
  expect(payeeMsat % AMOUNT_MSAT).toBe(0n);
  expect(payeeMsat).toBeGreaterThanOrEqual(answeredMsat);
  expect(payeeMsat).toBeLessThanOrEqual(mostMsat);
  return payeeMsat;
}

describe('payments to a node', () => {
  it.each(['payer', 'payee'] as const)(
    'are neither lost nor made twice if the %s crashes at any effect',
    async (name) => {
      const pair = await PeerPair.create(`crashes of ${name}`);
      await pair.open();
      const victim = pair.mesh.named(name);
      let madeMsat = 0n;
      for (let boundaries = 1; boundaries <= 12; boundaries++) {
        victim.crashAfter(boundaries);
        const paid = payMany(pair, 5);
        await pair.mesh.runFor(200);
        victim.crash();
        await pair.resume(victim);
        madeMsat = await expectAgreement(pair, paid.answeredMsat, madeMsat + 5n * AMOUNT_MSAT);
        expect((await pair.pay(AMOUNT_MSAT)).totalMsat).toBe(madeMsat + AMOUNT_MSAT);
        madeMsat += AMOUNT_MSAT;
      }
      expect(pair.mesh.problems).toEqual([]);
    },
  );

  it('arrive with their texts once a lost link is back', async () => {
    const pair = await PeerPair.create('lost link');
    const { mesh, payer, payee } = pair;
    await pair.open();
    await pair.pay(5n, 'before');
    payer.loses = (type) => type === 'stream_payment';
    const paid = [1n, 2n].map((msat) => pair.begin(payer, 'paystream', pair.payment(msat, `lost ${msat}`)));
    await mesh.runFor(500);
    expect(await pair.totals()).toEqual([8n, 5n]);
    mesh.cut(payer, payee);
    payer.loses = () => false;
    await mesh.runFor(500);
    mesh.heal(payer, payee);
    expect((await mesh.outcome(Promise.all(paid))).map(({ totalMsat }) => totalMsat)).toEqual([6n, 8n]);
    expect(pair.heard.map(({ message, amountMsat }) => [message, amountMsat])).toEqual([
      ['before', 5n],
      ['lost 1', 1n],
      ['lost 2', 2n],
    ]);
    expect(await pair.totals()).toEqual([8n, 8n]);
  });

  it('say that they are under way if the answer does not come', async () => {
    const pair = await PeerPair.create('no answer');
    await pair.open();
    pair.payee.loses = (type) => type === 'stream_total';
    await expect(pair.pay(7n)).rejects.toMatchObject({ code: 'stream_unanswered', details: { totalMsat: '7' } });
    pair.payee.loses = () => false;
    expect(await pair.pay(1n)).toMatchObject({ totalMsat: 8n });
    expect(pair.heard.map(({ amountMsat }) => amountMsat)).toEqual([7n, 1n]);
  });

  it('reach a payee that has forgotten the channel', async () => {
    const pair = await PeerPair.create('forgotten');
    const old = pair.payee.copyDatabase();
    await pair.open();
    await pair.pay(3_000n);
    pair.payee.crash();
    pair.payee.database = old;
    await pair.resume(pair.payee);
    expect(await pair.totals()).toEqual([3_000n, 3_000n]);
    expect(await pair.pay(1n)).toMatchObject({ totalMsat: 3_001n });
  });

  it('are all taken or all refused where the payee closes at the same time', async () => {
    const pair = await PeerPair.create('closing meanwhile');
    await pair.open();
    let doneMsat = 0n;
    const paid = Array.from({ length: 100 }, async (_, index) => {
      await new Promise<void>((resolve) => void pair.mesh.clock.setTimer(index, resolve));
      await pair.begin(pair.payer, 'paystream', pair.payment(AMOUNT_MSAT)).then(
        () => void (doneMsat += AMOUNT_MSAT),
        (error: unknown) => expect(error).toMatchObject({ code: 'stream_closing' }),
      );
    });
    await pair.mesh.runFor(50);
    await pair.ask(pair.payee, 'closestream', { channel: pair.channel });
    await pair.mesh.outcome(Promise.all(paid));
    expect(doneMsat).toBeGreaterThan(0n);
    expect(doneMsat).toBeLessThan(100n * AMOUNT_MSAT);
    expect(await pair.totals()).toEqual([doneMsat, doneMsat]);
  });

  it('go on where they were if either side comes back with an old database', async () => {
    const pair = await PeerPair.create('old databases');
    await pair.open();
    await pair.pay(3_000n);
    const old = [pair.payer, pair.payee].map((node) => ({ node, database: node.copyDatabase() }));
    await pair.pay(5_000n);
    for (const { node, database } of old) {
      node.crash();
      node.database = database;
      await pair.resume(node);
      expect(await pair.totals()).toEqual([8_000n, 8_000n]);
    }
    expect(await pair.pay(1_000n)).toMatchObject({ totalMsat: 9_000n });
  });
});
