import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { BLOCKS, CAPACITY_SAT, StreamPair } from '../../../harness/streams/stream-pair.ts';

describe('a stream channel', () => {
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
    expect(pair.missingSat).toBe(0n);
    expect(pair.mesh.problems).toEqual([]);
  });
});
