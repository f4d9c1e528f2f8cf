// @module-tag long
import { describe, expect, it } from 'vitest';
import { BLOCKS, CAPACITY_SAT, StreamPair, walletSat } from '../../../harness/streams/stream-pair.ts';

/** Begins something that the payer's node may not survive, and starts it again. Returns whether it ended. */
async function interrupted(pair: StreamPair, after: number, begin: () => Promise<unknown>) {
  const node = pair.payer;
  const { crashes } = node.mishaps;
  node.crashAfter(after);
  let isDone = false;
  begin().then(
    () => (isDone = true),
    () => (isDone = true),
  );
  await pair.mesh.until('it ends or is done', () => isDone || !node.isUp);
  if (node.isUp) await pair.mesh.runFor(100);
  const hasCrashed = node.mishaps.crashes > crashes;
  if (node.isUp) node.spare();
  else node.start();
  await pair.mesh.runFor(3_000);
  return hasCrashed;
}

describe('a crash', () => {
  it('of the payer at any effect of a funding leaves its coins in the wallet or in a channel that comes back', async () => {
    const ends = { whole: 0, locked: 0 };
    for (let boundary = 1; ; boundary++) {
      const pair = await StreamPair.create(`funding ${boundary}`);
      const { mesh, payer } = pair;
      const before = walletSat(payer);
      const request = await pair.request(CAPACITY_SAT, 3);
      const { node } = payer;
      const hasCrashed = await interrupted(pair, boundary, () => pair.call(node, 'fundstream', request));
      await mesh.mine(1);
      const { streams } = await pair.ask(payer, 'streams', {});
      ends[streams.length === 0 ? 'whole' : 'locked'] += 1;
      if (streams.length === 0) expect(walletSat(payer)).toBe(before);
      else expect(streams).toMatchObject([{ state: 'open', capacitySat: CAPACITY_SAT }]);
      await mesh.mine(3);
      await mesh.runFor(1_000);
      await mesh.mine(4);
      expect((await pair.ask(payer, 'streams', {})).streams).toEqual([]);
      expect(pair.missingSat).toBe(0n);
      expect(mesh.problems).toEqual([]);
      if (!hasCrashed) break;
    }
    expect(ends.whole).toBeGreaterThan(0);
    expect(ends.locked).toBeGreaterThan(1);
  });

  it('of the payer that loses all but seed and backup leaves the refund to be found', async () => {
    const pair = await StreamPair.create('backup');
    const { mesh, payer } = pair;
    const purse = await pair.fund();
    const backup = payer.backup ?? '';
    expect(backup).toMatch(/^runnel-channel-backup v2 /);
    await mesh.mine(5);
    payer.crash();
    payer.loseData();
    payer.recovery = { backup };
    payer.start();
    await mesh.runFor(5_000);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'open', peer: 'https://radio.example' });
    await mesh.mine(BLOCKS);
    await mesh.runFor(1_000);
    await mesh.mine(4);
    expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunded' });
    expect(pair.missingSat).toBe(0n);
    expect(payer.backup).toMatch(/^runnel-channel-backup v1 /);
    expect(mesh.problems).toEqual([]);
  });
});
