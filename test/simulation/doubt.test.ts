/** Kills a forwarding node whose next peer then stays away. */
import { expect, it, onTestFinished } from 'vitest';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';

it.each([
  { sat: 100_000, tolerated: [], told: /bob's commitment with dave/ },
  { sat: 8_000, tolerated: ['in doubt'], told: /since an unclean stop, so the node does not force close it/ },
])(
  'decides after a crash whether a forward of $sat sat is worth a balance of 150,000',
  async ({ sat, tolerated, told }) => {
    const held = { count: 1, expiry: 15, answer: 'withhold', after: 80, claim: 'miner' } as const;
    const deeds = [
      { kind: 'forward', from: 'alice', to: 'dave', sat, ...held },
      { kind: 'offline', peer: 'dave' },
      { kind: 'restart' },
    ] as const;
    const outcome = await playLife(
      {
        seed: 1,
        layout: 5,
        dishonest: ['dave'],
        coinsSat: [900_000],
        isChangeUnconfirmed: false,
        climate: { usualPerKw: 500, floorPercent: 0 },
        isPlayedOut: false,
        moves: deeds.map((deed) => ({ block: 0, pauseMs: 1_000, ...deed })),
      },
      { tellsStory: true },
    );
    expect(outcome, outcome.story).toMatchObject({ faults: [], tolerated });
    expect(outcome.story).toMatch(told);
  },
  60_000,
);

it.each(['peer', 'tower'])(
  'ends the doubt after a crash when the %s agrees',
  async (witness) => {
    const mesh = await Mesh.create({ seed: 'doubt', nodes: ['alice', 'bob'] });
    onTestFinished(() => mesh.end());
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await mesh.runFor(1_000);
    await mesh.mine(6);
    await mesh.runFor(1_000);
    if (witness === 'tower') {
      const tower = await MeshTower.create(mesh, 'tower', 100);
      await mesh.outcome(alice.node.towers.add({ address: tower.ownAddress, isOwn: true, name: tower.name }));
    }
    await mesh.outcome(mesh.pay(alice, bob, 1_000_000n));
    await mesh.runFor(5_000);
    for (const node of [alice, bob]) node.crash();
    alice.start();
    await mesh.until('alice is up', () => alice.isReady);
    expect(alice.node.doubts.stateOf({ index: 0 })).toBe(witness === 'tower' ? 'trusted' : 'unconfirmed');
    bob.start();
    await mesh.runFor(10_000);
    expect(alice.node.doubts.stateOf({ index: 0 })).toBe('trusted');
    expect([alice.node.channels.nextIndex > 1_000, mesh.problems]).toEqual([true, []]);
  },
  60_000,
);
