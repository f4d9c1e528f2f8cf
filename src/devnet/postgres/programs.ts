/** Finds and runs the programs of PostgreSQL, for a cluster's standby and for tests. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RunnelError } from '../../../protocols/errors.ts';
import { findFolderWith, isExecutable, usualFolders } from '../installed-programs.ts';

/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
export const SERVER_USER: { readonly uid: number; readonly gid: number } | undefined =
  process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** Debian and Ubuntu keep the server's programs here, in a folder for each version, and not on the PATH. */
const SYSTEM_FOLDER = '/usr/lib/postgresql';

const PROGRAMS = ['postgres', 'initdb', 'pg_ctl', 'pg_basebackup'] as const;
export type PostgresProgram = (typeof PROGRAMS)[number];

/** Thrown when no PostgreSQL was found. The message says how to get one. */
export class NoPostgresError extends RunnelError {
  constructor() {
    super(
      'no_postgres',
      'there is no PostgreSQL here: have `postgres` of version 14 or later on the PATH, or name its folder in ' +
        `RUNNEL_POSTGRES_BIN; that folder must have ${PROGRAMS.join(', ')}; ` +
        'in a checkout on Debian, ./scripts/install-postgres installs one',
    );
  }
}

/**
 * Returns the folder with all programs: the one that RUNNEL_POSTGRES_BIN names, the one that `scripts/install-postgres`
 * has filled, or the machine's own.
 */
export function findPostgres(environment: NodeJS.ProcessEnv = process.env): string | undefined {
  const named = environment.RUNNEL_POSTGRES_BIN;
  const versions = existsSync(SYSTEM_FOLDER) ? readdirSync(SYSTEM_FOLDER).sort((a, b) => Number(b) - Number(a)) : [];
  const ofSystem = versions.map((version) => join(SYSTEM_FOLDER, version, 'bin'));
  return findFolderWith(PROGRAMS, named ? [named] : [...usualFolders('postgres', environment), ...ofSystem], canRun);
}

/** The program is tried, since `nobody` may be locked out of a folder above it. */
export const canRun = (program: string): boolean =>
  isExecutable(program) && spawnSync(program, ['--version'], { ...SERVER_USER, cwd: '/' }).status === 0;

/** Runs a program of PostgreSQL to its end. It sees none of the variables with which the user names another server. */
export async function runProgram(program: string, args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args, { ...SERVER_USER, cwd: '/', env: { PATH: process.env.PATH, LC_ALL: 'C' } });
}
