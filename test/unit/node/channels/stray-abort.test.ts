import { describe, expect, it } from 'vitest';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { pairOf, say } from '../../../harness/dishonest/splicing.ts';
import { splice, SPLICE_IN } from '../../../harness/endings/splices.ts';

describe('two nodes without a splice', () => {
  it.each([
    ['none', 0],
    ['one', 1],
  ])('fall silent after a stray tx_abort (%s)', async (_, strays) => {
    const { mesh, owner, peer } = await pairOf('echo');
    let count = 0;
    owner.loses = peer.loses = (type) => ((count += Number(type === 'tx_abort')), false);
    if (strays > 0) say(peer, owner, { type: 'tx_abort', data: new Uint8Array() });
    await mesh.runFor(5_000);
    expect(count).toBe(3 * strays);
  });

  it('echo one again on the next connection, and after an attempt', async () => {
    const { mesh, owner, peer } = await pairOf('echo');
    let count = 0;
    owner.loses = (type) => type === 'tx_abort' && ++count > 0;
    const strays = async (): Promise<number> => {
      for (let each = 0; each < 3; each++) say(peer, owner, { type: 'tx_abort', data: new Uint8Array() });
      await mesh.runFor(5_000);
      return count;
    };
    expect(await strays()).toBe(1);
    peer.crash();
    peer.start();
    await mesh.runFor(130_000);
    expect(await strays()).toBe(2);
    await splice(mesh, peer, owner, SPLICE_IN);
    expect([await strays(), journalFaults(mesh)]).toEqual([3, []]);
  });
});
