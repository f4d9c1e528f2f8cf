import { describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { HeldBlobs, KEPT_BLOCKS, type Standing } from '../../../../src/lightning/peers/held-blobs.ts';

const PEER = '02'.repeat(33);
const blob = (byte: number): Uint8Array => new Uint8Array(100).fill(byte);

function setUp(standing: Standing) {
  const world = { standing, height: 100 };
  const [database, clock] = [openDatabase({ path: ':memory:' }), new VirtualClock(0)];
  const start = (): HeldBlobs =>
    new HeldBlobs({
      database,
      clock,
      standingOf: () => world.standing,
      blockHeight: () => world.height,
      tried: (use) => use(),
    });
  const held = start();
  const mine = (blocks: number): void => {
    for (let mined = 0; mined < blocks; mined++) {
      world.height += 1;
      held.review();
    }
  };
  return { world, clock, held, mine, onDisk: () => start().get(PEER) };
}

describe('the blobs of peers', () => {
  it('are not stored for a stranger', () => {
    const { held } = setUp('none');
    held.put(PEER, blob(1));
    expect([held.get(PEER), held.count]).toEqual([undefined, 0]);
  });

  it('reach the disk once a minute in a flood, and the latest is returned all the time', async () => {
    const { held, clock, onDisk } = setUp('confirmed');
    for (let byte = 1; byte <= 200; byte++) held.put(PEER, blob(byte));
    expect([held.get(PEER), onDisk()]).toEqual([blob(200), blob(5)]);
    await clock.run({ untilMs: 60_000 });
    held.put(PEER, blob(201));
    expect(onDisk()).toEqual(blob(200));
    held.stop();
    expect(onDisk()).toEqual(blob(201));
  });

  it.each([0, KEPT_BLOCKS - 1, KEPT_BLOCKS, 3 * KEPT_BLOCKS + 5])(
    'stay for 2016 blocks after a channel that lived for %i, and not for ever',
    (blocks) => {
      const { world, held, mine, onDisk } = setUp('confirmed');
      held.put(PEER, blob(1));
      mine(blocks);
      world.standing = 'none';
      held.put(PEER, blob(2));
      mine(KEPT_BLOCKS);
      expect(onDisk()).toEqual(blob(1));
      mine(KEPT_BLOCKS + 1);
      expect(onDisk()).toBeUndefined();
    },
  );

  it('go with a channel that never confirmed', () => {
    const { world, held, mine, onDisk } = setUp('unconfirmed');
    held.put(PEER, blob(1));
    mine(10);
    expect(onDisk()).toEqual(blob(1));
    world.standing = 'none';
    held.review();
    expect(onDisk()).toBeUndefined();
  });
});
