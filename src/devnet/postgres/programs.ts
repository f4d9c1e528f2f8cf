/** Finds and runs the programs of PostgreSQL, for a cluster's standby and for tests. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RunnelError } from '../../../protocols/errors.ts';

/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
export const SERVER_USER: { readonly uid: number; readonly gid: number } | undefined =
  process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** Debian and Ubuntu keep the server's programs here, in a folder for each version, and not on the PATH. */
const SYSTEM_FOLDER = '/usr/lib/postgresql';

/** Thrown when no PostgreSQL was found. The message says how to get one. */
export class NoPostgresError extends RunnelError {
  constructor() {
    super(
      'no_postgres',
      'there is no PostgreSQL here: have `postgres` of version 14 or later on the PATH, or name its folder in ' +
        'RUNNEL_POSTGRES_BIN; in a checkout on Debian, ./scripts/install-postgres installs one',
    );
  }
}

/**
 * Returns the folder of the programs: the one that RUNNEL_POSTGRES_BIN names, the one that `scripts/install-postgres`
 * has filled, or the machine's own.
 */
export function findPostgres(environment: NodeJS.ProcessEnv = process.env): string | undefined {
  const named = environment.RUNNEL_POSTGRES_BIN;
  // The first folder is for the sources, the second for the compiled programs in dist/.
  const installed = ['../../../', '../../../../'].map((up) =>
    fileURLToPath(new URL(`${up}.postgres/bin`, import.meta.url)),
  );
  const versions = existsSync(SYSTEM_FOLDER) ? readdirSync(SYSTEM_FOLDER).sort((a, b) => Number(b) - Number(a)) : [];
  const ofMachine = [
    ...(environment.PATH ?? '').split(delimiter),
    ...versions.map((version) => join(SYSTEM_FOLDER, version, 'bin')),
  ];
  return (named ? [resolve(named)] : [...installed, ...ofMachine]).find((folder) => canRun(join(folder, 'postgres')));
}

/** The program is tried, since `nobody` may be locked out of a folder above it. */
export const canRun = (program: string): boolean =>
  existsSync(program) && spawnSync(program, ['--version'], { ...SERVER_USER, cwd: '/' }).status === 0;

/** Runs a program of PostgreSQL to its end. It sees none of the variables with which the user names another server. */
export async function runProgram(program: string, args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args, { ...SERVER_USER, cwd: '/', env: { PATH: process.env.PATH, LC_ALL: 'C' } });
}
