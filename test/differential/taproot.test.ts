// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { TAPROOT_OUTPUTS, type TaprootSpend, taprootSpends } from '../harness/chain/taproot-spends.ts';
import { caseOf, judge } from './cases.ts';
import { fieldMutations } from './mutations.ts';
import { signed } from './plan.ts';
import { SEED } from './size.ts';
import { World } from './world.ts';

describe.skipIf(bitcoind === undefined)('the embedded chain and bitcoind', () => {
  let world: World;
  let spends: TaprootSpend[];

  beforeAll(async () => {
    world = await World.start(new Seeded(`${SEED}/taproot`), 4);
    const funding = signed(world.paying('Taproot outputs', [], [world.takeCoin()], TAPROOT_OUTPUTS, 2_000n));
    await world.send(funding);
    await world.mine();
    expect(world.pair.known).toEqual(new Map());
    spends = taprootSpends(funding);
  });

  afterAll(async () => {
    await world.pair.stop();
  });

  it('judge valid and invalid Taproot spends the same', async () => {
    await judge(
      world,
      spends.map(({ name, transaction }) => caseOf(name, transaction)),
    );
    world.pair.expectSame(SEED);
  });

  it('judge mutations of key-path spends the same', async () => {
    const { random } = world;
    const valid = spends.filter(({ block }) => block === 'valid');
    const cases = valid.flatMap(({ name, transaction }) =>
      Array.from({ length: 3 }, () => {
        const [field, mutation] = random.pick(Object.entries(fieldMutations));
        const mutated = transaction.clone();
        mutation(mutated, random);
        return caseOf(`${name}, field: ${field}`, mutated);
      }),
    );
    await judge(world, cases);
    world.pair.expectSame(SEED);
  });

  it("take each other's blocks with key-path spends", async () => {
    const { pair, minerAddress } = world;
    const { transaction } = spends.find(({ name }) => name === 'type 0x0, nothing changed')!;
    for (const maker of ['embedded', 'bitcoind'] as const) {
      expect(await world.send(transaction)).toBe(true);
      await pair.compareState('a key-path spend');
      const [hash] = await pair.mine(maker, minerAddress);
      expect(await pair.same(maker, 'getblock', hash, 2)).toMatchObject({
        result: { tx: [{}, { txid: transaction.getId() }] },
      });
      await pair.same(maker, 'invalidateblock', hash);
    }
    pair.expectSame(SEED);
  });
});
