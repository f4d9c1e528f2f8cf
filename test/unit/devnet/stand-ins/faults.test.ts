/** Plays random faults on a mesh with a graph while payments run in all directions. */
// @module-tag long
import { expect, it } from 'vitest';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { described, fileWith, TOWN } from '../../../harness/graph/described.ts';
import { nodeNamed } from '../../../harness/graph/graph.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';

/** With seed 6, the HTLCs of the force close expire hundreds of blocks apart. */
const SEEDS = [0, 1, 6];
const LINKS = [...TOWN, ['hub', 'shop'], ['cheap', 'far'], ['cheap', 'shop']] as const;

it.each(SEEDS)('every payment ends, and every balance is right: seed %i', async (seed) => {
  const mesh = await meshFor({
    seed,
    graph: fileWith(described(LINKS)),
    model: { offlineShare: 0, heldShare: 0.2, heldSeconds: 20 },
    channels: [
      ['alice', nodeNamed('hub')],
      ['alice', nodeNamed('far')],
      ['bob', nodeNamed('far')],
      ['alice', 'bob'],
    ],
  });
  const random = new Seeded(`faults ${seed}`);
  const own = () => mesh.node(random.pick(['alice', 'bob']));
  const any = () => random.pick(['alice', 'bob', 'hub', 'far']);
  const standIn = () => random.pick(mesh.network.nodes());
  const amount = () => ({ amountMsat: BigInt(1_000 + random.below(200_000_000)) });
  const payments = [
    async () => own().pay({ invoice: (await standIn().invoice(amount())).invoice }),
    async () =>
      standIn().pay({ invoice: (await own().invoice({ ...amount(), blind: random.below(2) === 0 })).invoice }),
    async () => own().keysend({ nodeId: standIn().nodeId, ...amount() }),
    async () => mesh.network.traffic({ payments: 3 }),
  ];
  const faults = [
    () => mesh.kill(any()),
    () => mesh.restart(any()),
    () => mesh.restart(any()),
    () => mesh.cut('alice', 'hub'),
    () => mesh.mend('alice', 'hub'),
    () => mesh.mine(3),
    async () => mesh.revert(await mesh.snapshot()),
    async () => standIn().set({ latencyMs: random.below(3_000) }),
  ];
  for (let step = 0; step < 30; step++) {
    // A call fails if its node is down.
    for (const _ of [0, 1])
      void random
        .pick(payments)()
        .catch(() => {});
    await mesh.wait(random.pick([1, 60, 150, 400, 5_000]));
    await random
      .pick(faults)()
      .catch(() => {});
    if (step === 20) {
      await mesh.restart('alice').catch(() => {});
      await mesh.alice.close({ channel: 'far', force: true });
    }
  }
  await mesh.settle();
  expect(await mesh.faults()).toEqual([]);
  expect((await mesh.alice.payments()).payments.map(({ status }) => status)).toContain('succeeded');
});
