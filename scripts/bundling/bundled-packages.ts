/** Records which npm packages each bundler has put into its output. The SBOM and the licence files list them. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import type { Plugin } from 'vite';

/** Has one file for each bundle, in the format of esbuild's `--metafile`. */
export const INPUTS_FOLDER = 'dist/bundle-inputs';

export interface BundledPackage {
  readonly folder: string;
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

/** Returns the packages that these input files of a bundle belong to. */
export function packagesOf(inputs: readonly string[]): BundledPackage[] {
  const folders = inputs
    // esbuild marks the files that it replaces by an empty module in a browser.
    .filter((path) => !path.startsWith('(disabled)'))
    .flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  return [...new Set(folders)].map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as BundledPackage;
    return { folder, name, version, license };
  });
}

/** `outputs` lists the inputs of each output file. */
export function recordInputs(bundle: string, files: readonly string[], outputs?: Metafile['outputs']): void {
  const inputs = Object.fromEntries(files.map((file) => [file, {}]));
  mkdirSync(INPUTS_FOLDER, { recursive: true });
  writeFileSync(join(INPUTS_FOLDER, `${bundle}.json`), JSON.stringify({ inputs, outputs }));
}

/** Calls `recordInputs` for a build by Vite. Vite builds a worker separately, so a worker needs this plugin too. */
export const recordedInputs = (bundle: string): Plugin => ({
  name: 'recorded-inputs',
  generateBundle(_, outputs) {
    const ids = Object.values(outputs).flatMap((output) => (output.type === 'chunk' ? output.moduleIds : []));
    // The id of a module that a plugin has generated begins with a NUL.
    const files = ids.filter((id) => !id.startsWith('\0'));
    recordInputs(bundle, files);
  },
});
