import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { runCommandLine } from '../../src/cli/main.ts';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { FeeMarket } from '../../src/devnet/testing/hostile/market.ts';
import { MOVES } from '../../src/devnet/testing/hostile/moves.ts';
import { FEATURES } from '../../src/devnet/testing/hostile/owners/members.ts';
import { scenarioOfSequence } from '../../src/devnet/testing/hostile/scenario.ts';
import { isPossible, sequenceOf, sequenceSchema, variationOf } from '../../src/devnet/testing/hostile/sequence.ts';
import { Corpus, sequenceText } from '../../src/devnet/testing/scenarios/guided.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { FeeReserve } from '../../src/lightning/fees/fee-reserve.ts';
import { effort } from '../harness/effort.ts';
import { fake } from '../harness/fakes.ts';
import { played, sequenceWith } from '../harness/hostile.ts';

/** So many runs take about a minute. */
const RUNS = effort({ usual: 60, thorough: 2_000 });
const LONG = { tags: 'long' };

const calmMarket = (): FeeMarket => new FeeMarket({ usualPerKw: 1_000, floorPercent: 50 }, new Seeded('market'));

async function simulate(...words: string[]) {
  const printed = { out: '', err: '' };
  const status = await runCommandLine(['simulate', ...words], {
    environment: {},
    out: (text) => void (printed.out += String(text)),
    err: (text) => void (printed.err += text),
  });
  return { status, ...printed };
}

function scratch(): string {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-attacks-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

describe('a sequence', () => {
  it('tells the same story each time', async () => {
    const play = () => playLife(sequenceOf(3, []), { tellsStory: true });
    const [first, again] = [await play(), await play()];
    expect([first.faults, first.story]).toEqual([[], expect.stringMatching(/step 1: [^]*bob is due/)]);
    expect(again).toEqual(first);
  });

  it('has only possible moves when it is drawn or varied, reads back from its text, and may have any kind of move', () => {
    const [random, kinds] = [new Seeded('variations'), new Set<string>()];
    const guidance = { reached: {}, closeness: {}, moments: [7], cost: 0 };
    for (let seed = 1; seed <= 300; seed++) {
      const drawn = sequenceOf(seed, FEATURES, seed % 2 === 0 ? FEATURES : []);
      for (const sequence of [drawn, variationOf(drawn, drawn, guidance, FEATURES, random)]) {
        expect(sequence.moves.filter((move) => !isPossible(sequence, move))).toEqual([]);
        expect(sequenceSchema.parse(JSON.parse(sequenceText(sequence)))).toEqual(sequence);
        for (const { kind } of sequence.moves) kinds.add(kind);
      }
    }
    expect(MOVES.map(({ kind }) => kind).filter((kind) => !kinds.has(kind))).toEqual([]);
  });

  it('replaces the blocks of a reorg before a node that is down starts again', LONG, async () => {
    const { story } = await played([
      [1, { kind: 'deposit', count: 1, sat: 20_000 }],
      [2, { kind: 'reorg', depth: 1, peer: 'alice', isDown: true }],
    ]);
    expect(story).toMatch(/block +4 {2}bob ends\n.*bob starts its process 2/);
  });

  it('plays as the docs show it', LONG, async () => {
    const file = join(scratch(), 'padding.json');
    writeFileSync(file, /```json\n([^`]*)```/.exec(readFileSync('docs/devnet/scenarios.md', 'utf8'))![1]!);
    const { status, out } = await simulate(file);
    expect([status, out]).toEqual([0, expect.stringMatching(/with 483 HTLC outputs[^]*nothing but fees is lost/)]);
  });

  it('is refused by the line that is wrong', async () => {
    const file = join(scratch(), 'wrong.json');
    writeFileSync(file, sequenceText(sequenceWith([[0, { kind: 'junk', peer: 'dave', sat: 400, count: 484 }]])));
    const { status, err } = await simulate(file);
    expect([status, err]).toEqual([2, expect.stringMatching(/wrong\.json, line 10: .*count.*483/)]);
  });
});

describe('the search', () => {
  it('finds no fault from a fixed seed, and goes on from its corpus', LONG, async () => {
    const folder = scratch();
    const search = async (numRuns: number) =>
      JSON.parse(
        (await simulate('hostile', '--search', '24h', '--seeds', String(numRuns), '--out', folder, '--json')).out,
      );
    const first = await search(RUNS);
    expect(first).toMatchObject({ numRuns: RUNS, numFailed: 0 });
    expect(first.numReached).toBeGreaterThan(400);
    expect((await search(1)).numReached).toBeGreaterThanOrEqual(first.numReached);
  });

  it('plays a given sequence once, and then its variations', async () => {
    const given = sequenceWith([[0, { kind: 'offline', peer: 'dave' }]]);
    const corpus = new Corpus(fake(scenarioOfSequence(given)).world.space, 1);
    const play = async () => fake({ faults: [], guidance: { reached: { a: 1 }, closeness: {}, moments: [], cost: 1 } });
    expect((await corpus.step(play)).sequence).toBe(given);
    for (let run = 0; run < 5; run++) expect((await corpus.step(play)).sequence).not.toBe(given);
  });

  it('shrinks a failure to a file that plays it again, and to audit files', LONG, async () => {
    const careless = vi.spyOn(FeeReserve.prototype, 'admit').mockReturnValue('pass');
    onTestFinished(() => careless.mockRestore());
    const folder = scratch();
    const sequence = sequenceWith(
      [
        [0, { kind: 'receive', from: 'carol', sat: 1_000, count: 1, expiry: 24 }],
        [0, { kind: 'stall', peer: 'alice', at: 'update_fulfill_htlc', passed: 0, way: 'in' }],
        [0, { kind: 'receive', from: 'alice', sat: 250_001, count: 1, expiry: 24 }],
        [1, { kind: 'offline', peer: 'dave' }],
      ],
      { coinsSat: [], dishonest: ['alice'] },
    );
    writeFileSync(join(folder, 'long.json'), sequenceText(sequence));
    const { status, out, err } = await simulate(join(folder, 'long.json'), '--search', '1m', '--out', folder);
    expect(JSON.parse(readFileSync(/(\S+) fails. Looking/.exec(err)![1]!, 'utf8')).moves).toHaveLength(4);
    const [, file = ''] = /runnel simulate (\S+)/.exec(out) ?? [];
    const { moves } = JSON.parse(readFileSync(file, 'utf8'));
    expect([status, moves.map(({ kind }: { kind: string }) => kind)]).toEqual([1, ['stall', 'receive']]);
    const again = await simulate(file);
    expect([again.status, again.out]).toEqual([
      1,
      expect.stringContaining('exceeded the limit on all losses of unbacked HTLCs: 250001 sat'),
    ]);
    const audits = readdirSync(folder).filter((name) => name.endsWith('.audit'));
    expect(audits).toEqual([expect.stringContaining('bob-alice')]);
    expect(out).toContain(`runnel audit view ${join(folder, audits[0]!)}`);
    expect(verifyTexts(readFileSync(join(folder, audits[0]!), 'utf8').trimEnd().split('\n')).failure).toBeUndefined();
    const seeds = await simulate(file, '--seed', '40', '--seeds', '2', '--keep-going');
    expect(seeds.err).toMatch(/^seed 40 fails: bob has more than 250000 sat in unbacked HTLCs/m);
    expect(seeds.out).toContain('These seeds failed: 40, 41\n');
  });

  it.each([
    [['crashes', '--search', '1m'], 'crashes has no attacker'],
    [['hostile', '--search', 'long'], 'expected a duration such as 90s'],
    [['hostile', '--out', 'attacks'], '--out needs --search'],
  ])('refuses %s', async (words, message) => {
    expect(await simulate(...words)).toMatchObject({ status: 2, err: expect.stringContaining(message) });
  });
});

describe('the fee market', () => {
  it('has estimates that do not know of a spike before its blocks', () => {
    const market = calmMarket();
    const before = market.estimatePerKw(2);
    market.spike({ times: 20, riseBlocks: 1, blocks: 100 });
    expect(market.estimatePerKw(2)).toBe(before);
    for (let block = 0; block < 6; block++) market.next();
    expect(market.estimatePerKw(2)).toBeGreaterThan(15_000);
    expect(market.estimatePerKw(144)).toBeLessThan(1_500);
  });

  it('raises the floor in a spike, and lowers it afterwards', () => {
    const market = calmMarket();
    market.spike({ times: 20, riseBlocks: 1, blocks: 30 });
    for (let block = 0; block < 30; block++) market.next();
    expect(market.floorPerKw).toBeGreaterThan(7_000);
    for (let block = 0; block < 30; block++) market.next();
    expect(market.floorPerKw).toBeLessThan(1_000);
  });

  it('gives estimates again after it has lost them', () => {
    const market = calmMarket();
    market.loseEstimates(1);
    expect(market.estimatePerKw(6)).toBeUndefined();
    market.next();
    expect(market.estimatePerKw(6)).toBeGreaterThan(0);
  });
});
