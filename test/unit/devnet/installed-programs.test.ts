import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { findFolderWith, findInstalled, findTool } from '../../../src/devnet/installed-programs.ts';
import { findPostgres } from '../../../src/devnet/postgres/programs.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'runnel-programs-')));
// Root tries PostgreSQL as another user.
chmodSync(root, 0o755);
afterAll(() => rmSync(root, { recursive: true }));

/** Makes a folder with these programs, or with links to those of another folder. */
function folderWith(name: string, programs: readonly string[], target?: string): string {
  const folder = join(root, name);
  mkdirSync(folder);
  for (const program of programs) {
    if (target === undefined) writeFileSync(join(folder, program), '#!/bin/sh\n', { mode: 0o755 });
    else symlinkSync(join(target, program), join(folder, program));
  }
  return folder;
}

describe('PostgreSQL', () => {
  const some = ['postgres', 'initdb', 'pg_ctl'];
  const [whole, partial] = [folderWith('whole', [...some, 'pg_basebackup']), folderWith('partial', some)];

  it('is found behind links to some of its programs', () => {
    expect(findPostgres({ RUNNEL_POSTGRES_BIN: folderWith('links', some, whole) })).toBe(whole);
  });

  it('is not taken from a folder that lacks a program', () => {
    expect(findPostgres({ RUNNEL_POSTGRES_BIN: partial })).toBeUndefined();
    expect(findFolderWith(['postgres', 'pg_basebackup'], [partial, whole])).toBe(whole);
  });
});

describe('a program on the PATH', () => {
  const own = folderWith('own', ['lnd', 'lncli']);
  const [links, other] = [folderWith('links-to-own', ['lnd'], own), folderWith('other', ['lncli', 'lndinit'])];

  it('is neither a folder nor a broken link', () => {
    const [withFolder, broken] = [folderWith('with-folder', []), folderWith('broken', ['lnd'], other)];
    mkdirSync(join(withFolder, 'lnd'));
    expect(findInstalled('lnd', { PATH: [withFolder, broken, links].join(delimiter) })).toBe(join(links, 'lnd'));
  });

  it('has the tools that lie beside it or beside the target of its link, and else those on the PATH', () => {
    for (const folder of [own, links]) {
      expect(findTool('lncli', join(folder, 'lnd'), { PATH: other })).toBe(join(own, 'lncli'));
    }
    expect(findTool('lndinit', join(links, 'lnd'), { PATH: other })).toBe(join(other, 'lndinit'));
  });
});
