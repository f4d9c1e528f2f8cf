/** Channels end by option_simple_close with each foreign node that has it. */
import { afterAll, beforeAll, describe, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { playMutualEnd } from '../harness/foreign/foreign-endings.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { eclair, lnd } from '../harness/foreign/programs.ts';

const satPerKw = { runnel: 1_000, foreign: 1_000 };

for (const [program, args] of [
  [lnd, ['--protocol.rbf-coop-close']],
  [eclair, []],
] as const) {
  describe.skipIf(program.path === undefined || bitcoind === undefined)(`a simple close with ${program.name}`, () => {
    let world: ForeignWorld;

    beforeAll(async () => void (world = await ForeignWorld.start(program, args)));
    afterAll(() => world?.stop());

    it('is begun and raised by Runnel, which did not open the channel', async () => {
      const end = { opener: 'foreign', beginner: 'runnel', satPerKw, bumpedSatPerKw: 5_000 } as const;
      await playMutualEnd(world, { ...end, expected: { isSimple: true, payer: 'runnel' } });
    });

    it('is begun and raised by the peer, which did not open the channel', async () => {
      const end = { opener: 'runnel', beginner: 'foreign', satPerKw, raisedSatPerVbyte: 20 } as const;
      await playMutualEnd(world, { ...end, expected: { isSimple: true, payer: 'foreign' } });
    });

    it.each([
      ['runnel', 'foreign'],
      ['foreign', 'runnel'],
    ] as const)('is paid by the opener, %s, where %s begins without a balance', async (opener, beginner) => {
      await playMutualEnd(world, {
        opener,
        beginner,
        satPerKw,
        pushMsat: 0n,
        expected: { isSimple: true, payer: opener },
      });
    });
  });
}

describe.skipIf(eclair.path === undefined || bitcoind === undefined)('eclair without the feature', () => {
  let world: ForeignWorld;

  beforeAll(async () => {
    world = await ForeignWorld.start(eclair, ['-Declair.features.option_simple_close=disabled']);
  });
  afterAll(() => world?.stop());

  it.each(['runnel', 'foreign'] as const)('agrees on a fee that the opener pays: %s', async (opener) => {
    const end = { opener, beginner: 'runnel', satPerKw: { runnel: 4_000, foreign: 2_000 } } as const;
    await playMutualEnd(world, { ...end, expected: { isSimple: false, payer: opener } });
  });
});
