import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

/** Prints what the imports have added or replaced: globals, their members, libp2p's keys, and listeners of the process. */
const script = `
  await import('vitest');
  // All copies of zod share two globals, by its design.
  await import('zod');
  const key = (await import('@libp2p/crypto/keys')).privateKeyFromRaw(new Uint8Array(32).fill(1));
  const owners = { globalThis, env: process.env, privateKey: key.__proto__, publicKey: key.publicKey.__proto__ };
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    const value = globalThis[name];
    if (/^[A-Z]/.test(name)) Object.assign(owners, { [name]: value, [name + '.prototype']: value?.prototype });
  }
  const state = () => new Map([
    ...process.eventNames().map((name) => ['process.on ' + String(name), process.listenerCount(name)]),
    ...Object.entries(owners).flatMap(([owner, object]) =>
      Object.entries(Object.getOwnPropertyDescriptors(object ?? {})).map(([name, { value, get }]) => [owner + '.' + name, value ?? get])),
  ]);
  const before = state();
  for (const path of process.argv.slice(1)) await import('runnel' + path.slice(1));
  console.log(JSON.stringify([...state()].filter(([name, value]) => !Object.is(before.get(name), value)).map(([name]) => name)));`;

it('importing the exports of the package patches nothing in an app', () => {
  compilePrograms();
  const args = ['--no-warnings', '--input-type=module', '-e', script, ...Object.keys(manifest.exports)];
  const changed = JSON.parse(execFileSync(process.execPath, args, { cwd: repo, encoding: 'utf8' })) as string[];
  expect(changed).toEqual([]);
});
