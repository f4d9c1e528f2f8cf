/** The command-line programs, as processes of their own, around a stand-in for the node. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { Program } from './program.ts';

const repo = resolve(import.meta.dirname, '../../..');

export interface Result {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Compiled {
  start(
    program: 'runnel' | 'runneld',
    args: readonly string[],
    environment?: Record<string, string>,
  ): {
    output(): string;
    kill(signal: NodeJS.Signals): void;
    done: Promise<Result>;
  };
  remove(): void;
}

/**
 * Bundles both programs, with this code in the place of `src/daemon/start-node.ts`. Their folder is inside the repository,
 * where they find the native packages.
 */
export async function programsWith(startNode: string): Promise<Compiled> {
  const cache = join(repo, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'cli-test-'));
  await build({
    entryPoints: ['runnel', 'runneld'].map((name) => join(repo, `src/cli/${name}.ts`)),
    outdir: folder,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    external: ['@photostructure/sqlite', 'elkjs'],
    // Packages in CommonJS ask for the modules of Node.js with `require`.
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    platform: 'node',
    format: 'esm',
    plugins: [
      {
        name: 'stand-in',
        setup: (bundler) => bundler.onLoad({ filter: /daemon.start-node\.ts$/ }, () => ({ contents: startNode })),
      },
    ],
  });

  return {
    start(program, args, environment = {}) {
      const env = { PATH: process.env.PATH ?? '', HOME: folder, ...environment };
      const running = new Program(process.execPath, [join(folder, `${program}.mjs`), ...args], { env });
      const done = running.ended.then((status) => ({ status, stdout: running.stdout, stderr: running.stderr }));
      return { output: () => running.said, kill: (signal) => void running.child.kill(signal), done };
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
