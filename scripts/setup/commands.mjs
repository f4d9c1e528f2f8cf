/** Runs the tools of this checkout, without a shell. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../../', import.meta.url));

/** The message of this error tells the user all that is known, so it is printed without a stack. */
export class SetupError extends Error {}

/** @type {(text: string) => void} */
export const say = (text) => void process.stderr.write(`${text}\n`);

/**
 * Resolves with what the command has printed, and rejects with that if the command fails.
 *
 * @param {readonly string[]} command
 * @param {import('node:child_process').SpawnOptions} [options]
 * @returns {Promise<string>}
 */
export async function outputOf([program = '', ...args], options = {}) {
  const child = spawn(program, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'], ...options });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', (text) => (output += text));
  const [status, signal] = await once(child, 'close');
  if (status === 0) return output;
  const name = [program, ...args].join(' ').replace(process.execPath, 'node').replaceAll(root, '');
  throw new SetupError(`${output}\`${name}\` ended with ${signal ?? `status ${status}`}.`);
}

/** @type {(...args: string[]) => string[]} */
export const node = (...args) => [process.execPath, ...args];

/**
 * Returns the command for a package's program. Those in `node_modules/.bin` need a shell on Windows.
 *
 * @param {string} name The package.
 * @param {string} program
 * @param {string[]} args
 * @returns {string[]}
 */
export function tool(name, program, ...args) {
  const folder = join(root, 'node_modules', name);
  return node(join(folder, JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).bin[program]), ...args);
}
