import { join } from 'node:path';
import { repo } from '../cluster/programs.ts';
import { Program } from './program.ts';

/** A compiled program, named by its path in `dist`, that keeps its temporary files in `cwd`. */
export class RunningProgram extends Program {
  constructor(program: string, args: readonly string[], cwd: string, environment: NodeJS.ProcessEnv = {}) {
    const env = { ...process.env, TMPDIR: cwd, ...environment };
    super(process.execPath, [join(repo, 'dist', program), ...args], { cwd, env });
  }
}
