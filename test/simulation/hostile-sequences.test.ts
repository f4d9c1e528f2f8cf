/** Replays the sequences that the search has kept: those that once failed, and a few in which all moves take effect. */
// @module-tag long
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { noEffects } from '../../src/devnet/testing/hostile/moves.ts';
import { sequenceSchema } from '../../src/devnet/testing/hostile/sequence.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';

const FOLDER = 'test/simulation/sequences';
/** With light nodes the moves take other effects, so those sequences are left out then. */
const isLight = Mesh.usualChainBackend === 'p2p';
const totals: Record<string, number> = noEffects();

it.each(readdirSync(FOLDER).filter((name) => !(isLight && name.startsWith('moves-'))))(
  'takes nothing from an honest node in %s',
  async (name) => {
    const sequence = sequenceSchema.parse(JSON.parse(readFileSync(`${FOLDER}/${name}`, 'utf8')));
    const { faults, story, effects = {} } = await playLife(sequence, {});
    for (const [kind, count] of Object.entries(effects)) totals[kind]! += count;
    expect(faults, story).toEqual([]);
  },
);

it.skipIf(isLight).each(['missing', 'script'])(
  'takes another UTXO at once to replace a splice, after the rejection %s',
  async (what) => {
    const text = readFileSync(`${FOLDER}/missing-utxo-behind-a-splice.json`, 'utf8').replace('missing', what);
    const { faults, story, effects } = await playLife(sequenceSchema.parse(JSON.parse(text)), {});
    expect([faults, effects?.reject], story).toEqual([[], 1]);
  },
);

it.skipIf(isLight).each([
  ['nothing if fees rise over 11 blocks', 179, 11, []],
  ['only what the docs allow if they jump at once', 182, 1, ['own funding']],
])('loses %s, in a sold channel whose funding has an unconfirmed parent', async (_, block, riseBlocks, rows) => {
  const plan = JSON.parse(readFileSync(`${FOLDER}/sold-channel-on-cheap-unconfirmed-change.json`, 'utf8'));
  const sequence = sequenceSchema.parse(plan);
  const moves = sequence.moves.map((move) => (move.kind === 'spike' ? { ...move, block, riseBlocks } : move));
  const outcome = await playLife({ ...sequence, moves: moves.toSorted((one, other) => one.block - other.block) }, {});
  expect([outcome.faults, outcome.tolerated], outcome.story).toEqual([[], rows]);
});

it.skipIf(isLight)('has seen each move take effect', () => {
  expect(Object.keys(totals).filter((kind) => totals[kind] === 0)).toEqual([]);
});
