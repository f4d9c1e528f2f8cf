/** Finds out which packages a compiled program has loaded, and on which ports it listens. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Metafile } from 'esbuild';
import { INPUTS_FOLDER, packagesOf } from '../../../scripts/bundling/bundled-packages.ts';
import { repo } from './programs.ts';

interface Coverage {
  readonly result: readonly { readonly url: string }[];
}

const readJson = <Content>(path: string): Content => JSON.parse(readFileSync(path, 'utf8')) as Content;

/** Reads the folder that `NODE_V8_COVERAGE` has named, where each process lists its scripts when it exits. */
export const scriptsIn = (coverageFolder: string): string[] =>
  readdirSync(coverageFolder)
    .flatMap((name) => readJson<Coverage>(join(coverageFolder, name)).result)
    .flatMap(({ url }) => (url.startsWith('file:') ? relative(repo, fileURLToPath(url)) : []));

/** Returns the source files of those scripts, with each chunk replaced by the files in it, and the packages of those files. */
export function loadedIn(coverageFolder: string): { files: string[]; packages: string[] } {
  const { outputs } = readJson<Metafile>(join(repo, INPUTS_FOLDER, 'programs.json'));
  const files = scriptsIn(coverageFolder).flatMap((file) =>
    file.startsWith('dist/programs/') ? Object.keys(outputs[file]!.inputs) : file,
  );
  const packages = packagesOf(files).map(({ name, version }) => `${name}@${version}`);
  return { files, packages: [...new Set(packages)].toSorted() };
}

/** Returns the TCP ports on which a process listens, and its UDP ports. It needs Linux. */
export function portsOf(pid: number): number[] {
  const open = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      // The process has closed the file meanwhile.
      return [];
    }
  });
  const LISTEN = '0A';
  return readdirSync(`/proc/${pid}/net`)
    .filter((table) => /^(tcp|udp)6?$/.test(table))
    .flatMap((table) =>
      readFileSync(`/proc/${pid}/net/${table}`, 'utf8')
        .split('\n')
        .map((line) => line.trim().split(/\s+/))
        .filter((row) => open.includes(`socket:[${row[9]}]`) && (table.startsWith('udp') || row[3] === LISTEN))
        .map(([, local = '']) => Number.parseInt(local.slice(-4), 16)),
    );
}
