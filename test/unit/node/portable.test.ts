/** The lower six parts of `src` need nothing of Node.js. */
// @module-tag long
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { encodeJson } from '../../../protocols/json.ts';
import { hashEntry } from '../../../src/lightning/channels/journal.ts';
import { packEntries, seedFromMnemonic, unpackEntries } from '../../harness/portable-core.ts';

const WORDS = `${'abandon '.repeat(23)}art`;
const signed = new Uint8Array(32).fill(7);
/** The hash of the last entry. */
let hash: Uint8Array = signed;
/** Long enough for matches far back, and in the words of the journal's dictionary. */
const entries = Array.from({ length: 200 }, (_, sequence) => {
  const text = encodeJson({
    event: { name: 'commitment_signed', type: 'message' },
    sequence,
    signed: [signed],
    time: sequence ** 3,
  });
  hash = hashEntry(hash, text);
  return { hash, text };
});
const unpack = (bytes: Iterable<number>) => unpackEntries({ hash, entry: Uint8Array.from(bytes), wire: null });

it('the core of a node bundles for a browser, and shares journals and seeds with Node.js there', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-portable-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, 'core.mjs');
  // The build fails at any import of a module of Node.js.
  const entryPoints = [join(import.meta.dirname, '../../harness/portable-core.ts')];
  await build({ entryPoints, outfile, bundle: true, platform: 'browser', format: 'esm', logLevel: 'silent' });

  const script = `
    const { stdout } = process;
    // Node.js loads its own fetch at the first use, with these globals.
    void [Headers, Response];
    for (const name of ['process', 'Buffer', 'setImmediate', 'global']) delete globalThis[name];
    const core = await import('${pathToFileURL(outfile).href}');
    const hash = Uint8Array.of(${hash.join()});
    const read = core.unpackEntries({ hash, entry: Uint8Array.of(${packEntries(entries).join()}), wire: null });
    const texts = ${JSON.stringify(entries.map(({ text }) => text))};
    stdout.write(JSON.stringify({
      makers: [typeof core.createNode, typeof core.nodeApi],
      curve: core.secp256k1.implementation,
      times: read.map(({ entry }) => entry.time),
      packed: [...core.packEntries(texts.map((text, at) => ({ hash: read[at].hash, text })))],
      seed: [...core.seedFromMnemonic('${WORDS}')],
    }));`;
  const running = promisify(execFile)(process.execPath, ['--input-type=module']);
  running.child.stdin!.end(script);
  const { packed, ...said } = JSON.parse((await running).stdout);
  expect(said).toEqual({
    makers: ['function', 'function'],
    curve: 'noble',
    times: entries.map((_, sequence) => sequence ** 3),
    seed: [...seedFromMnemonic(WORDS)],
  });
  expect(unpack(packed)).toEqual(unpack(packEntries(entries)));
});
