// @module-tag long
import { expect, it } from 'vitest';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { FEATURES } from '../../src/devnet/testing/hostile/owners/members.ts';
import { sequenceOf } from '../../src/devnet/testing/hostile/sequence.ts';
import type { World } from '../../src/devnet/testing/hostile/world.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { archiveFaults, MemoryArchive } from '../harness/books/archive.ts';
import { entriesOf } from '../harness/books/books.ts';
import { effort } from '../harness/effort.ts';

const LIVES = effort({ usual: 2, thorough: 100 });

/** Archives the life of each honest node in three steps. Two cuts are beside a payment, where HTLCs are under way. */
async function archiveAll({ mesh, owners }: World): Promise<string[]> {
  const faults: string[] = [];
  const random = new Seeded('cuts');
  for (const { self } of owners.filter(({ member }) => member.isHonest)) {
    const files = new MemoryArchive();
    const times = (await entriesOf(mesh, self)).flatMap(({ timeMs, blockHeight }) => (blockHeight ? [] : timeMs));
    const cuts = times.length === 0 ? [] : [0, 1].map((afterMs) => random.pick(times) + afterMs);
    for (const cutMs of [...cuts.sort((a, b) => a - b), mesh.clock.now() - 1_000])
      faults.push(...(await archiveFaults(mesh, self, files, cutMs)));
  }
  return faults;
}

it.each(Array.from({ length: LIVES }, (_, index) => index + 1))(
  'archiving changes no balance, sum or total of the hostile run with all features, seed %d',
  async (seed) => {
    const features = FEATURES.filter((each) => each !== 'old database');
    expect((await playLife(sequenceOf(seed, [], features), {}, archiveAll)).faults).toEqual([]);
  },
);
