// @module-tag long
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { pairOf, type Pair } from '../../../harness/dishonest/splicing.ts';
import { channelOf, quiet } from '../../../harness/endings/endings.ts';
import { lock } from '../../../harness/endings/splices.ts';
import { apiOf, pays } from '../../../harness/opening/trio.ts';

describe('a splice out of a channel that the owner has opened', () => {
  const amounts = [
    ['5,000 sat', { amountSat: 5_000n }],
    ['all', { all: true }],
  ] as const;
  /** The owner has 25,000 sat, and the peer 975,000. */
  const setUp = () => pairOf('splice out', { opener: 'owner', capacitySat: 1_000_000n, pushSat: 975_000n });
  async function spliceOut({ mesh, owner, peer }: Pair, amount: object) {
    const channel = hexOf(channelOf(owner, peer).data.channelId!);
    const made = await mesh.outcome(apiOf(owner).spliceOut({ channel, feeratePerKw: 300, ...amount }));
    await quiet(mesh);
    return made;
  }

  it.each(amounts)('can be replaced at a higher feerate (%s)', async (_, amount) => {
    const pair = await setUp();
    const { txid } = await spliceOut(pair, amount);
    const bumped = pair.mesh.outcome(apiOf(pair.owner).bumpfee({ txid, feeratePerKw: 600 }));
    await expect(bumped).resolves.toMatchObject({ kind: 'replacement' });
  });

  it.each(amounts)('leaves a channel that can receive (%s)', async (_, amount) => {
    const pair = await setUp();
    const { mesh, owner, peer } = pair;
    await spliceOut(pair, amount);
    await lock(mesh, owner, peer);
    expect(await pays(mesh, peer, owner, 5_000_000n)).toBe('succeeded');
  });

  it('takes the higher fee from the output only if the owner asked for all', async () => {
    const [ofAll, ofMost] = [await setUp(), await setUp()];
    const all = await spliceOut(ofAll, { all: true });
    const bump = ({ mesh, owner }: Pair, txid: string, feeratePerKw: number) =>
      mesh.outcome(apiOf(owner).bumpfee({ txid, feeratePerKw }));
    await expect(bump(ofAll, all.txid, 20_000)).rejects.toThrow('would consume the whole splice-out amount');
    const { feeSat } = await bump(ofAll, all.txid, 600);
    expect(channelOf(ofAll.owner, ofAll.peer).data.splices!.at(-1)!.contribution).toMatchObject({
      amountSat: -all.amountSat - all.feeSat,
      outputs: [{ amountSat: all.amountSat + all.feeSat - feeSat }],
    });
    expect(journalFaults(ofAll.mesh)).toEqual([]);
    const most = await spliceOut(ofMost, { amountSat: all.amountSat });
    await expect(bump(ofMost, most.txid, 600)).rejects.toThrow('to keep at least');
  });
});
