import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { assertPrograms, chainFor, findProgram } from '../../../../../src/devnet/cluster/foreign/mixed.ts';
import { implementationList } from '../../../../../src/devnet/cluster/foreign/option.ts';
import { layoutOf } from '../../../../../src/devnet/cluster/layout.ts';
import { topologyOf } from '../../../../../src/devnet/topology/topology.ts';

const folder = mkdtempSync(join(tmpdir(), 'runnel-programs-'));
afterAll(() => rmSync(folder, { recursive: true }));

function program(place: string, name: string, mode = 0o755): string {
  mkdirSync(join(folder, place), { recursive: true });
  writeFileSync(join(folder, place, name), '', { mode });
  return join(folder, place, name);
}

describe('--with', () => {
  it.each([
    ['lnd,cln,eclair', ['lnd', 'cln', 'eclair']],
    [' LND, Core Lightning ,', ['lnd', 'cln']],
    ['c-lightning lnd lnd', ['cln', 'lnd', 'lnd']],
  ])('reads %j', (text, expected) => {
    expect(implementationList(text)).toEqual(expected);
  });

  it('adds to what an earlier --with named', () => {
    expect(implementationList('cln', ['lnd'])).toEqual(['lnd', 'cln']);
  });

  it.each([
    ['lnd,ldk', 'ldk is none of them'],
    ['constructor', 'constructor is none of them'],
    [',', 'Expected some of lnd, cln, eclair'],
    ['lnd,'.repeat(21), 'at most 20'],
  ])('refuses %j', (text, message) => {
    expect(() => implementationList(text)).toThrow(message);
  });

  it("puts its nodes after Runnel's, within the shape", () => {
    const { nodes, channels } = layoutOf({ nodes: 2, with: ['lnd', 'cln'], topology: 'line', seed: '1' });
    expect(nodes.slice(1)).toEqual([
      { name: 'bob' },
      { name: 'carol', implementation: 'lnd' },
      { name: 'dave', implementation: 'cln' },
    ]);
    expect(channels.map(({ from, to }) => `${from} ${to}`)).toEqual(['alice bob', 'bob carol', 'carol dave']);
  });
});

describe('the programs of other implementations', () => {
  const [onPath, named] = [program('path', 'lnd'), program('own', 'lnd')];
  const PATH = join(folder, 'path');

  it('are those that a variable names, or else those on the PATH', () => {
    expect(findProgram('lnd', { PATH })).toBe(onPath);
    expect(findProgram('lnd', { PATH, RUNNEL_LND: named })).toBe(named);
    expect(findProgram('eclair', { PATH })).toBeUndefined();
  });

  it('are each named if they are missing, with what to do', () => {
    const RUNNEL_LND = program('own', 'notes', 0o644);
    expect(() => assertPrograms(['lnd', 'eclair', 'eclair'], { PATH, RUNNEL_LND })).toThrow(
      new RegExp(
        '^RUNNEL_LND names .*notes, which is not an executable: .*\\n' +
          'there is no eclair here: .* eclair-node.sh on the PATH, or name it in RUNNEL_ECLAIR$',
      ),
    );
  });
});

describe('a node of another implementation', () => {
  it('cannot use the embedded chain', () => {
    expect(chainFor([], undefined)).toBe('embedded');
    expect(() => chainFor(['cln'], 'embedded')).toThrow('Core Lightning needs a real bitcoind');
  });

  it("takes none of Runnel's settings", () => {
    const nodes = [{ name: 'alice', implementation: 'lnd', policy: { feePpm: 5 } }] as const;
    expect(() => topologyOf({ nodes })).toThrow(/policy.*these are Runnel's settings/);
  });
});
