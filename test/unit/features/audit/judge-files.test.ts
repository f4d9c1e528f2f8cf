// @module-tag long
import { beforeAll, expect, it } from 'vitest';
import { isFaultless, headlineOfAll } from '../../../../src/features/audit/report-words.ts';
import { checkFiles, type Verdict } from '../../../../src/web/viewer/check-files.ts';
import { auditedChannel, entriesOf, linesOf, more } from '../../../harness/audit/audited-channel.ts';

type Lines = readonly string[];

const judge = (...files: readonly Lines[]): Verdict =>
  checkFiles(
    files.map((lines) => new TextEncoder().encode(`${lines.join('\n')}\n`)),
    () => {},
  );

/** The channel has two lives, which part after the early exports. */
let earlyAlice: Lines, earlyBob: Lines, alice: Lines, bob: Lines, prunedBob: Lines, otherAlice: Lines, otherBob: Lines;
beforeAll(() => {
  const [one, other] = [auditedChannel(5, 1), auditedChannel(5, 1)];
  [earlyAlice, earlyBob] = [linesOf(one[0]), linesOf(one[1])];
  more(one, 3, 'one life');
  more(other, 1, 'another life');
  [alice, bob, otherAlice, otherBob] = [linesOf(one[0]), linesOf(one[1]), linesOf(other[0]), linesOf(other[1])];
  const entries = entriesOf(one[1]);
  prunedBob = linesOf(one[1], entries.slice(entries.findLastIndex(({ entry }) => entry.event.type === 'checkpoint')));
});

it('early exports that agree do not hide that later ones differ', () => {
  const verdict = judge(earlyAlice, earlyBob, alice, otherBob);
  expect([isFaultless(verdict), headlineOfAll(verdict)]).toEqual([false, 'Files of one channel do not agree.']);
  expect(verdict.comparisons.filter(({ report }) => !report.agrees).map(({ places }) => places)).toEqual([[2, 3]]);
});

it('two exports of one end that contradict each other are a fault, and no mix-up', () => {
  expect(isFaultless(judge(earlyBob, alice, otherAlice))).toBe(false);
  const verdict = judge(alice, otherAlice);
  expect(headlineOfAll(verdict)).toBe('The files do not agree.');
  expect(verdict.comparisons[0]?.report.failure?.reason).toContain('two versions of a commitment');
  expect(headlineOfAll(judge(alice, earlyAlice))).toMatch(/^This is a mix-up/);
});

it('exports of different times are no fault among many', () => {
  expect(headlineOfAll(judge(earlyAlice, prunedBob, alice, bob))).toMatch(
    /^All 4 files pass all checks, and the two ends/,
  );
  expect(headlineOfAll(judge(earlyAlice, alice, alice))).toMatch(/^All 3 files pass all checks\..*nothing to compare/);
});
