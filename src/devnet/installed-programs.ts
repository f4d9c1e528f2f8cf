/** Says where the programs are looked for that clusters, tests and benchmarks run but Runnel does not bring. */
import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

type Check = (program: string) => boolean;

/** A folder has the bit for execution too, but is no program. */
export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the folder that `scripts/install-<name>` fills, and then those of the PATH. */
export function usualFolders(name: string, environment: NodeJS.ProcessEnv = process.env): string[] {
  // The first folder is for the sources, the second for the compiled programs in dist/.
  const installed = ['../../', '../../../'].map((up) => fileURLToPath(new URL(`${up}.${name}/bin`, import.meta.url)));
  return [...installed, ...foldersOnPath(environment)];
}

const foldersOnPath = (environment: NodeJS.ProcessEnv): string[] =>
  (environment.PATH ?? '').split(delimiter).filter((folder) => folder !== '');

const firstIn = (folders: readonly string[], name: string, canRun: Check = isExecutable): string | undefined =>
  folders.map((folder) => resolve(folder, name)).find(canRun);

/**
 * Returns the folders in which a program may have its tools. A machine often has links to only some programs of a
 * package on its PATH, so the folder to which a link leads comes first.
 */
const foldersBeside = (program: string): string[] =>
  isExecutable(program) ? [dirname(realpathSync(program)), dirname(program)] : [];

/**
 * Returns a program from one of the usual folders. A link is returned as it is, since some programs act by the name with
 * which they are called.
 */
export const findInstalled = (
  name: string,
  environment: NodeJS.ProcessEnv = process.env,
  canRun: Check = isExecutable,
): string | undefined => firstIn(usualFolders(name, environment), name, canRun);

/** Returns the program that a variable names, and no other. Without the variable, it looks in the usual folders. */
export function findNamedOrInstalled(
  variable: string,
  name: string,
  environment: NodeJS.ProcessEnv = process.env,
): string | undefined {
  const named = environment[variable];
  if (named) return isExecutable(named) ? resolve(named) : undefined;
  return findInstalled(name, environment);
}

/** Returns a tool that comes with a program, such as `lncli`: the one beside that program, or else one on the PATH. */
export const findTool = (
  name: string,
  program: string | undefined,
  environment: NodeJS.ProcessEnv = process.env,
): string | undefined =>
  firstIn([...(program === undefined ? [] : foldersBeside(program)), ...foldersOnPath(environment)], name);

/** Returns the first folder that has a program with all its tools: one of these, or one to which they link the program. */
export const findFolderWith = (
  [program, ...tools]: readonly [string, ...string[]],
  folders: readonly string[],
  canRun: Check = isExecutable,
): string | undefined =>
  folders
    .flatMap((folder) => foldersBeside(resolve(folder, program)))
    .find((folder) => tools.every((tool) => isExecutable(join(folder, tool))) && canRun(join(folder, program)));
