// @module-tag long
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, gunzipSync, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { archiveFilesIn } from '../../../../src/adapters/files/archive-files.ts';
import { checkArchiveFile, recoverArchiveFile } from '../../../../src/adapters/files/archive-recovery.ts';
import { lineBatches } from '../../../../src/adapters/files/gzip-file.ts';

const { signal } = new AbortController();

function folder() {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-archive-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const files = archiveFilesIn(dataDir);
  const path = files.fileOf('2026-03');
  async function repair(of = files): Promise<string[]> {
    const messages: string[] = [];
    await of.repair(signal, (_, message) => messages.push(message));
    return messages;
  }
  return {
    dataDir,
    path,
    files,
    repair,
    add: (text: string) => files.append('2026-03', text),
    text: (name = '2026-03.jsonl.gz') => gunzipSync(readFileSync(join(files.path, name))).toString(),
  };
}

function flip(path: string, at: number, bit = 0): void {
  const bytes = readFileSync(path);
  bytes[at < 0 ? bytes.length + at : at]! ^= 1 << bit;
  writeFileSync(path, bytes);
}

const linesOf = (name: string, count: number): string =>
  Array.from({ length: count }, (_, index) => `{"id":"${name}.${index}","n":${(index * 7919) ** 2}}\n`).join('');

describe('an addition', () => {
  it('keeps the last lines after a flipped bit in a header field that gzip ignores', async () => {
    const { path, add, text, repair } = folder();
    add('first\n');
    flip(path, -16);
    add('second\n');
    expect([await repair(), text()]).toEqual([[], 'first\nsecond\n']);
  });

  it('keeps lines that the operator has added with gzip, whose header names a file', async () => {
    const { path, add, text, repair } = folder();
    add('first\n');
    const member = gzipSync('of the operator\n');
    member[3] = 8;
    appendFileSync(path, Buffer.concat([member.subarray(0, 10), Buffer.from('lines.jsonl\0'), member.subarray(10)]));
    add('third\n');
    expect([await repair(), text()]).toEqual([[], 'first\nof the operator\nthird\n']);
  });

  it('names a folder that cannot be made, and refuses a month that is a path', () => {
    const { dataDir, files, add } = folder();
    writeFileSync(files.path, '');
    expect(() => add('first\n')).toThrow(join(dataDir, 'archive'));
    expect(() => files.fileOf('../seed')).toThrow('expected a month');
  });
});

it('a check does not report an addition that is still being written', async () => {
  const { path, add } = folder();
  add('first\n');
  const member = gzipSync('second\n');
  appendFileSync(path, member.subarray(0, 15));
  const rest = [member.subarray(15)];
  const onProgress = () => rest.splice(0).forEach((bytes) => appendFileSync(path, bytes));
  expect(await checkArchiveFile(path, { onProgress })).toMatchObject({ numLines: 1, damagedBytes: 0 });
});

describe('a repair', () => {
  it('checks the newest file after a restart, and never overwrites an earlier original', async () => {
    const { dataDir, path, add, text, repair } = folder();
    const originals = [];
    for (const name of ['a', 'b']) {
      add(linesOf(name, 1));
      appendFileSync(path, Buffer.alloc(50));
      originals.push(readFileSync(path));
      expect(await repair(archiveFilesIn(dataDir))).toEqual([expect.stringContaining('no line of the damaged part')]);
    }
    expect([1, 2].map((number) => readFileSync(`${path}.damaged-${number}`))).toEqual(originals);
    expect(text()).toBe(linesOf('a', 1) + linesOf('b', 1));
  });

  it('keeps an addition that is made while it copies the file', async () => {
    const { path, add, text } = folder();
    add('first\n');
    add('second\n');
    flip(path, 12);
    const late = ['late\n'];
    await recoverArchiveFile(path, { onProgress: () => late.splice(0).forEach(add) });
    expect(text()).toBe('second\nlate\n');
  });

  it('salvages every line before the cut of a large member, and the members after it', async () => {
    const { path, add, text, repair } = folder();
    add('');
    const cut = gzipSync(linesOf('large', 80_000)).subarray(0, 700_000);
    const unpacked = gunzipSync(cut, { finishFlush: constants.Z_SYNC_FLUSH }).toString();
    writeFileSync(path, cut);
    add(linesOf('later', 80_000));
    expect(await checkArchiveFile(path)).toEqual({ numLines: 80_000, numHiddenLines: 80_000, damagedBytes: 700_000 });
    await repair();
    expect(text() === linesOf('later', 80_000)).toBe(true);
    expect(text('2026-03.unverified-1.jsonl.gz').startsWith(unpacked.slice(0, unpacked.lastIndexOf('\n')))).toBe(true);
  });

  it('leaves every line that unpacks readable, after any flips, cuts and additions', async () => {
    const step = fc.record({
      kind: fc.constantFrom('node', 'node', 'gzip', 'flip', 'cut', 'zeros'),
      count: fc.integer({ min: 1, max: 12 }),
      place: fc.noBias(fc.nat()),
    });
    const property = fc.asyncProperty(fc.array(step, { minLength: 3, maxLength: 10 }), async (steps) => {
      const { path, files, add, text, repair } = folder();
      let members: { start: number; end: number; lines: string; isHit?: boolean }[] = [];
      /** The whole lines that zlib unpacks from the members that were cut. */
      const beforeCuts: { start: number; end: number; lines: string }[] = [];
      add('');
      for (const [index, { kind, count, place }] of [...steps, { kind: 'node', count: 1, place: 0 }].entries()) {
        const bytes = readFileSync(path);
        const [lines, at] = [linesOf(String(index), count), place % bytes.length];
        const hit = members.find(({ start, end }) => start <= at && at < end);
        if (kind === 'node') add(lines);
        if (kind === 'gzip') appendFileSync(path, gzipSync(lines));
        if (kind === 'node' || kind === 'gzip')
          members.push({ start: bytes.length, end: bytes.length + gzipSync(lines).length, lines });
        if (kind === 'zeros') appendFileSync(path, Buffer.alloc(count));
        if (bytes.length === 0 || (kind !== 'flip' && kind !== 'cut')) continue;
        for (const cut of beforeCuts) if (at < cut.end && (kind === 'cut' || at >= cut.start)) cut.lines = '';
        if (kind === 'flip') flip(path, at, count % 8);
        else {
          writeFileSync(path, bytes.subarray(0, at));
          members = members.filter(({ start }) => start <= at);
          if (hit) hit.end = at;
          if (hit && !hit.isHit && at > hit.start + 20) {
            const start = gunzipSync(bytes.subarray(hit.start, at), { finishFlush: constants.Z_SYNC_FLUSH }).toString();
            beforeCuts.push({ start: hit.start, end: at, lines: start.slice(0, start.lastIndexOf('\n') + 1) });
          }
        }
        if (hit) hit.isHit = true;
      }
      const original = readFileSync(path);
      const isRepaired = (await repair()).length > 0;

      // A member that was hit may survive, since gzip ignores some fields. But its lines must then be unaltered.
      const kept = members.filter(({ isHit, lines }) => !isHit || text().includes(lines));
      expect(text()).toBe(kept.map(({ lines }) => lines).join(''));
      const all = files.names().map(text).join('');
      for (const { lines } of beforeCuts) expect(all).toContain(lines);
      for (const line of all.trimEnd().split('\n')) expect(JSON.parse(line)).toBeTypeOf('object');
      expect(readFileSync(isRepaired ? `${path}.damaged-1` : path)).toEqual(original);
      expect(readdirSync(files.path).filter((name) => !/\.gz(\.damaged-1)?$/.test(name))).toEqual([]);
      expect(await checkArchiveFile(path)).toMatchObject({ damagedBytes: 0 });
    });
    await fc.assert(property, { seed: 1952, numRuns: 100 });
  });
});

it('batches of lines do not depend on the chunks, and are bounded without line ends', async () => {
  const lengths = async (text: Buffer, size: number): Promise<number[]> => {
    const chunks = Array.from({ length: Math.ceil(text.length / size) }, (_, n) =>
      text.subarray(n * size, (n + 1) * size),
    );
    const found = [];
    for await (const batch of lineBatches(chunks)) found.push(batch.length);
    return found;
  };
  const text = Buffer.alloc(2_500_000, `${'x'.repeat(999)}\n`);
  for (const size of [16_384, 1_049_000, 9e6])
    expect(await lengths(text, size)).toEqual([1_049_000, 1_049_000, 402_000]);
  expect(await lengths(Buffer.alloc(2 ** 24 + 5), 1e6)).toEqual([2 ** 24, 5]);
});
