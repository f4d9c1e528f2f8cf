// @module-tag long
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { verifyAudit } from '../../../../src/adapters/files/audit-file.ts';
import { compareVerified, verifiedFile, type VerifiedFile } from '../../../../src/features/audit/compare.ts';

const folder = mkdtempSync(join(tmpdir(), 'runnel-audits-'));
const files = new Map<string, VerifiedFile>();

beforeAll(() => {
  execFileSync('tar', ['xzf', join(import.meta.dirname, '../../../released/audits.tar.gz'), '-C', folder]);
  for (const name of globSync('*/*.audit', { cwd: folder }))
    files.set(
      name,
      verifiedFile((options) => verifyAudit(join(folder, name), options)),
    );
});
afterAll(() => rmSync(folder, { recursive: true }));

it('each released file verifies, and proves its peer by the announcement, but no sentence', () => {
  expect(files.size).toBe(14);
  for (const [name, { report }] of files) {
    expect(report, name).toMatchObject({ holds: true, verdict: { grade: 'stated', isPeerProven: true } });
    expect([...new Set(report.story!.sentences.map(({ grade }) => grade))], name).toEqual(['stated']);
  }
  expect(files.get('ab9225173/bob-dave.audit')!.report.verdict).toMatchObject({
    text: expect.stringMatching(/^According to bob's file, dave \(\w{16}\) cheated/),
    isBreach: true,
  });
});

it.each([
  ['ecc8e56/alice-106', 'ecc8e56/bob-106'],
  ['09308bf3/alice-bob', '09308bf3/bob-alice'],
  ['9122e808/alice-bob', '9122e808/bob-alice'],
  ['f10012be/alice-dave', 'f10012be/dave-alice'],
  ['f10012be/carol-dave', 'f10012be/dave-carol'],
  ['ab9225173/alice-bob', 'ab9225173/bob-alice'],
])('%s and %s prove the opening, the payments and the last commitment together', (one, other) => {
  const { agrees, story } = compareVerified([files.get(`${one}.audit`)!, files.get(`${other}.audit`)!]);
  const proven = story!.sentences.flatMap(({ grade, text }) => (grade === 'proven' ? text : []));
  expect(agrees).toBe(true);
  expect(proven.join('\n')).toMatch(/opened the channel[^]*Up to the end of both files[^]*signed commitment/);
});
