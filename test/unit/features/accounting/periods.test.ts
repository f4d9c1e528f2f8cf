/** Two adjacent periods add up to the joint one, whatever has happened to the nodes. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { planOf, scenarioSchema } from '../../../../src/devnet/testing/scenarios/plan.ts';
import { play } from '../../../../src/devnet/testing/scenarios/play.ts';
import { shippedScenarios } from '../../../../src/devnet/testing/scenarios/shipped.ts';
import { bookFaults } from '../../../harness/books/books.ts';
import { effort, isThorough } from '../../../harness/effort.ts';
import { linesOf } from '../../../harness/endings/line-table.ts';
import { nameOfLine, playLine } from '../../../harness/endings/line.ts';
import { playPair } from '../../../harness/endings/pair.ts';
import { casesOf, closings, nameOf, type EndingCase } from '../../../harness/endings/table.ts';
import { expectEnding } from '../../../harness/streams/endings/books.ts';
import { ENDINGS } from '../../../harness/streams/endings/table.ts';

const SEEDS = effort({ usual: 1, thorough: 10 });
const CUTS = isThorough ? 20 : 5;
/** One in so many endings is played, counted from the last, since the first have no HTLC. */
const EVERY = isThorough ? 1 : 40;

const some = <Case>(cases: readonly Case[], every = EVERY): Case[] =>
  cases.filter((_, index) => (cases.length - 1 - index) % every === 0);

/** In the other endings the harness fulfils an HTLC past its invoice, so the payee's books rightly lack a receipt. */
const hasReceipt = ({ closing, fate }: Pick<EndingCase, 'closing' | 'fate'>): boolean =>
  fate !== 'fulfilled after' && !(closing === 'mutual' && fate.includes('fulfilled'));

describe.each(['crashes', 'openings', 'sweeps', 'closes', 'splices', 'routing'])(
  'the books after the scenario %s',
  (name) => {
    it.each(Array.from({ length: SEEDS }, (_, index) => index + 1))('add up with seed %i', async (seed) => {
      const scenario = scenarioSchema.parse(shippedScenarios[name]);
      let found = ['the books were not read'];
      const { faults } = await play(scenario, planOf(scenario, seed), {
        inspect: async ({ host }) => void (found = await bookFaults(host!.simulation, CUTS)),
      });
      expect([...faults, ...found]).toEqual([]);
    });
  },
);

describe.each(closings)('the books of a channel that ended (%s)', (closing) => {
  it.each(some(casesOf(closing).filter(hasReceipt)).map((end) => [nameOf(end), end] as const))(
    'add up: %s',
    async (_name, end) => {
      expect(await playPair(end, (mesh) => bookFaults(mesh, CUTS))).toEqual([]);
    },
  );
});

const ALL_LINES = [...linesOf('downstream'), ...linesOf('upstream'), ...linesOf('both')];
const LINES = some(
  ALL_LINES.filter(({ end }) => hasReceipt(end)),
  EVERY * 2 - 1,
);
it.each(LINES.map((line) => [nameOfLine(line), line] as const))(
  'the books of a forwarder add up: %s',
  async (_name, line) => {
    expect(await playLine(line, (mesh) => bookFaults(mesh, CUTS))).toEqual([]);
  },
);

it.each(some(ENDINGS, Math.ceil(EVERY / 4)).map((ending) => [ending.name, ending] as const))(
  'the books of a stream channel add up: %s',
  async (_name, ending) => {
    const { stage } = await expectEnding(ending, { reorgs: ending.reorgs[0]! });
    expect(await bookFaults(stage.pair.mesh, CUTS)).toEqual([]);
  },
);
