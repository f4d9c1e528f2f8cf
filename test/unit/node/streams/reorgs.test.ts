import { describe, expect, it } from 'vitest';
import { BLOCKS, CAPACITY_SAT, StreamPair } from '../../../harness/streams/stream-pair.ts';

const PAID_MSAT = 20_000_000n;

describe('a reorg', () => {
  it('gives the payee another chance, if it removes the refund of the payer', async () => {
    const pair = await StreamPair.create('reorg of a refund');
    const { mesh, payer, payee } = pair;
    const purse = await pair.open(PAID_MSAT);
    await mesh.runFor(1_000);
    payee.crash();
    await mesh.mine(BLOCKS);
    await mesh.runFor(1_000);
    await mesh.mine(1);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunding', returnedSat: CAPACITY_SAT });
    payee.start();
    await mesh.runFor(3_000);
    expect(await pair.shown(payee, purse)).toMatchObject({ state: 'lost' });
    const alarms = (await pair.ask(payee, 'pending', {})).alarms.map(({ code }) => code);
    expect(alarms).toEqual(['stream_lost']);
    await mesh.reorg(1);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunding' });
    expect(await pair.shown(payee, purse)).toMatchObject({ state: 'closing' });
    expect((await pair.ask(payee, 'pending', {})).alarms).toMatchObject([{ code: 'stream_late' }]);
    for (let blocks = 0; blocks < 10; blocks++) {
      await mesh.runFor(1_000);
      await mesh.mine(1);
    }
    const ends = [(await pair.shown(payer, purse)).state, (await pair.shown(payee, purse)).state];
    expect([
      ['returned', 'settled'],
      ['refunded', 'refunded'],
    ]).toContainEqual(ends);
    expect(pair.missingSat).toBe(0n);
  });
});
