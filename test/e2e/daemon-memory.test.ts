/** What keeps a daemon small: the code that it loads, and the size of V8's space for young objects. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

beforeAll(() => void compilePrograms());

/** Every node imports these on demand. */
const ALWAYS = /^(daemon-program|runneld-flags|run-daemon|start-node|server)-/;

/** Returns the text of `runneld`, of all that it imports statically, and of the dynamic imports that match. */
function codeOfDaemon(onDemand: RegExp): string {
  const texts = new Map<string, string>();
  const visit = (file: string): void => {
    if (texts.has(file)) return;
    // The bundler also breaks long lines within strings.
    const text = readFileSync(join(repo, 'dist/programs', file), 'utf8').replaceAll('\\\n', '');
    texts.set(file, text);
    for (const [, call, name = ''] of text.matchAll(/\b(?:from|import)\s*(\()?\s*"\.\/([\w.-]+\.js)"/g))
      if (call === undefined || onDemand.test(name)) visit(name);
  };
  visit('runneld.js');
  return [...texts.values()].join('\n');
}

const hasClass = (code: string, name: string): boolean => new RegExp(`\\b${name}\\s*=\\s*class\\b`).test(code);

describe('the code of a daemon', () => {
  it.each(['Tower', 'LightChain'])('has %s only on demand', (name) => {
    expect(hasClass(codeOfDaemon(ALWAYS), name)).toBe(false);
    expect(hasClass(codeOfDaemon(/./), name)).toBe(true);
  });

  it('lacks the parts of Fastify and zod that it never uses', () => {
    const code = codeOfDaemon(/./);
    const parts = [
      'node_modules/ajv/',
      'node_modules/light-my-request/',
      'node_modules/glob/',
      'Ung\\xFCltige Eingabe',
    ];
    expect(parts.filter((part) => code.includes(part))).toEqual([]);
    expect(code.includes('node_modules/fastify/')).toBe(true);
  });

  it('is ASCII, which V8 keeps with one byte a character', () => {
    expect(/[\u0080-\uffff].{0,40}/.exec(codeOfDaemon(/./))?.[0]).toBeUndefined();
  });

  it('keeps its names, for stack traces', () => {
    expect(hasClass(codeOfDaemon(ALWAYS), 'Dispatcher')).toBe(true);
  });
});

describe('the space for young objects', () => {
  /** Returns the growth of the space and its half in MiB, after a process has made so many MB of objects that live a while. */
  function after(megabytes: number): { growth: number; half: number } {
    const program = `
      import { getHeapSpaceStatistics } from 'node:v8';
      import { fitYoungSpace, holdYoungSpace } from '${pathToFileURL(join(repo, 'dist/src/cli/young-space.js')).href}';
      const half = () => getHeapSpaceStatistics().filter(({ space_name }) => space_name === 'new_space')
        .map((space) => Math.round((space.space_used_size + space.space_available_size) / 2 ** 20))[0];
      holdYoungSpace();
      fitYoungSpace();
      const [first, alive] = [half(), []];
      for (let round = 0; round < ${megabytes} * 10; round++) {
        alive[round % 10] = Array.from({ length: 100 }, () => new Array(125).fill(round));
        await new Promise(setImmediate);
      }
      console.log(JSON.stringify({ growth: half() / first, half: half() }));`;
    // While V8 marks the old objects in steps, it lends the space further pages, which would count as growth here.
    const flags = ['--no-incremental-marking', '--input-type=module', '--eval'];
    const said = execFileSync(process.execPath, [...flags, program], { encoding: 'utf8' });
    return JSON.parse(said) as { growth: number; half: number };
  }

  it('stays as it is in a quiet process', () => {
    expect(after(30).growth).toBe(1);
  });

  it('grows in a busy process, but not to the limit of V8', () => {
    expect(after(600).half).toBe(8);
  });
});
