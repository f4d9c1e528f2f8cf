// @module-tag long
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { browserBundle } from '../../../scripts/bundling/browser-bundle.ts';
import { runCommandLine } from '../../../src/cli/main.ts';
import { compilePrograms } from '../../harness/cluster/programs.ts';

let folder: string;
beforeAll(compilePrograms);
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'runnel-playground-'))));
afterEach(() => rmSync(folder, { recursive: true }));

async function playground(name: string, ...flags: string[]): Promise<{ status: number; text: string }> {
  let text = '';
  const print = (more: string): void => void (text += more);
  const args = ['--datadir', join(folder, 'none'), 'playground', '--out', join(folder, name), ...flags];
  return { status: await runCommandLine(args, { environment: {}, out: print, err: print }), text };
}

describe('runnel playground', () => {
  it('writes one file of at most 3 MiB gzipped, with its policy and licences', async () => {
    const path = join(folder, 'class #1.html');
    const url = pathToFileURL(path).href;
    expect(await playground('class #1.html')).toEqual({ status: 0, text: expect.stringContaining(url) });
    expect(JSON.parse((await playground('class #1.html', '--json')).text)).toEqual({ path, url });
    expect(readdirSync(folder)).toEqual(['class #1.html']);
    const page = readFileSync(path, 'utf8');
    expect(gzipSync(page).length).toBeLessThan(3 * 2 ** 20);
    expect(page.slice(0, 500)).toContain(`content="default-src 'none';`);
    expect(page.match(/(?<=^== )\S+/gm)).toEqual(
      expect.arrayContaining(['Runnel', '@sqlite.org/sqlite-wasm', 'bitcore-lib', 'preact', 'tiny-secp256k1']),
    );
  });

  it.each([
    ['notes.txt', 2, 'ends in .html'],
    ['missing/runnel.html', 1, 'its folder does not exist'],
    ['folder.html', 1, 'it is a folder'],
  ])('refuses to write %s', async (name, status, cause) => {
    mkdirSync(join(folder, 'folder.html'));
    expect(await playground(name)).toEqual({ status, text: expect.stringContaining(cause) });
  });

  it('is not built from code that imports Node.js', async () => {
    await expect(browserBundle('src/adapters/process/browser.ts')).rejects.toThrow(
      'src/adapters/process/browser.ts → src/adapters/files/files.ts → node:fs',
    );
  });
});
