import { describe, expect, it } from 'vitest';
import type { LightBackend } from '../../../src/bitcoin/chain/chain.ts';
import { runningStep, startStep } from '../../../src/daemon/start-progress.ts';
import { SyncProgress, type SyncStep } from '../../../src/daemon/sync-progress.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { noteLog, settled } from '../../harness/node/node-parts.ts';

const reader = (height: number, best: number | undefined, scannedHeight?: number) => ({
  feed: { height },
  follower: { isCurrent: false, tip: async () => (best === undefined ? undefined : { height: best, hash: '' }) },
  peerStorage: { restorer: { scannedHeight } },
});

function measured(step: () => Promise<SyncStep | undefined>) {
  const clock = new VirtualClock();
  const { logger, lines } = noteLog();
  return { clock, lines, progress: new SyncProgress({ step, clock, logger, daemon: 'node' }) };
}

const textOf = async (step: Promise<SyncStep | undefined>): Promise<string | undefined> =>
  (await measured(() => step).progress.now())?.text;

describe('a node says what it does', () => {
  it.each([
    ['bitcoind downloads the chain', 'block 7 of 216', 0, 7, 'waits for bitcoind: block 7 of 216'],
    ['bitcoind lost blocks in a crash', undefined, 216, 7, 'waits for bitcoind: block 7 of 216'],
    ['bitcoind hangs', undefined, 216, undefined, 'waits for bitcoind, which does not answer'],
    ['it reads the blocks that it missed', undefined, 7, 216, 'reads the chain: block 7 of 216'],
  ] as const)('when %s', async (_name, lack, height, best, text) => {
    expect(await textOf(startStep({ lack, chain: {} }, reader(height, best)))).toBe(text);
  });

  it.each([
    ['header 7 of 216', 0, 7, 'downloads headers: block 7 of 216'],
    ['none answers', 0, 7, 'waits for Bitcoin peers: none answers'],
    [undefined, 216, 7, 'waits for Bitcoin peers: block 7 of 216'],
    [undefined, 7, 216, 'reads the chain: block 7 of 216'],
  ] as const)('without a word of bitcoind if it is a light node: %s, %i, %i', async (lack, height, best, text) => {
    const chain = { light: {} as LightBackend };
    expect(await textOf(startStep({ lack, chain }, reader(height, best)))).toBe(text);
  });

  it('after its machine has slept, and during a restore, but not for each new block', async () => {
    expect(await textOf(runningStep(reader(100, 600)))).toBe('reads the chain: block 100 of 600');
    expect(await textOf(runningStep(reader(600, 600, 40)))).toBe(
      'searches the chain for lost channels: block 40 of 600',
    );
    expect(await textOf(runningStep(reader(599, 600)))).toBeUndefined();
  });
});

describe('the time left', () => {
  function reading(height: number, targetHeight: number) {
    const place = { height, targetHeight };
    const rig = measured(async () => ({ doing: 'reads the chain: block', place }));
    rig.progress.start();
    const read = async (seconds: number, blocksPerSecond: number): Promise<void> => {
      for (let second = 0; second < seconds; second++) {
        place.height += blocksPerSecond;
        rig.clock.advance(1_000);
        await settled();
      }
    };
    return { ...rig, place, read };
  }

  it('follows the pace of the last minute, and the share counts from where the node began', async () => {
    const { progress, read } = reading(900_000, 920_000);
    expect(await progress.now()).toEqual({
      text: 'reads the chain: block 900000 of 920000',
      height: 900_000,
      targetHeight: 920_000,
    });
    await read(50, 100);
    expect(await progress.now()).toMatchObject({ percent: 25, secondsLeft: 150 });
    await read(100, 10);
    expect((await progress.now())?.text).toBe('reads the chain: block 906000 of 920000 (30%, about 23 min left)');
  });

  it('is not promised when no block comes', async () => {
    const { progress, read } = reading(100, 1_100);
    await progress.now();
    await read(10, 10);
    await read(70, 0);
    expect(await progress.now()).toMatchObject({ text: expect.stringMatching(/\(10%, no block for a minute\)$/) });
    expect(await progress.now()).not.toHaveProperty('secondsLeft');
  });

  it('does not count the leap to the first block of a restore', async () => {
    const { progress, place, read } = reading(0, 911_000);
    await progress.now();
    place.height = 910_000;
    await progress.now();
    await read(10, 10);
    expect(await progress.now()).toMatchObject({ percent: 10, secondsLeft: 90 });
  });

  it('is logged every ten seconds, until the daemon stops', async () => {
    const { progress, lines, clock, read } = reading(100, 1_100);
    await read(25, 10);
    expect(lines).toEqual([
      'the node reads the chain: block 140 of 1100 (2%, about 96 s left)',
      'the node reads the chain: block 240 of 1100 (12%, about 86 s left)',
      'the node reads the chain: block 340 of 1100 (22%, about 76 s left)',
    ]);
    progress.stop();
    expect(clock.pending).toBe(0);
  });
});
