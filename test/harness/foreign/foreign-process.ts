/** This process runs a program that is no part of Runnel, and has a data folder that outlives it. */
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ManagedProcess, ProcessGroup } from '../../../src/devnet/cluster/process.ts';

export interface ForeignProcessOptions {
  readonly group: ProcessGroup;
  readonly name: string;
  readonly program: string;
  /** The folder has the program's data folder, its home and its log. */
  readonly folder: string;
  /** Each start gets these arguments after the driver's own, to turn a feature on or off. */
  readonly extraArgs?: readonly string[];
}

export class ForeignProcess {
  readonly name: string;
  readonly dataDir: string;
  readonly #options: ForeignProcessOptions;
  #running: ManagedProcess | undefined;

  constructor(options: ForeignProcessOptions) {
    this.name = options.name;
    this.dataDir = join(options.folder, options.name);
    this.#options = options;
    mkdirSync(this.dataDir, { recursive: true });
  }

  get log(): string {
    return existsSync(this.#logPath) ? readFileSync(this.#logPath, 'utf8') : '';
  }

  /** The program and all that it starts are in the group of this process. */
  get pid(): number | undefined {
    return this.#running?.pid;
  }

  get isRunning(): boolean {
    return this.#running !== undefined && this.#running.how === undefined;
  }

  /** Its home is a folder of the test's, so that a configuration of the user's own is not read. */
  start(args: readonly string[], environment: Readonly<Record<string, string>> = {}): void {
    const { group, name, program, folder, extraArgs = [] } = this.#options;
    const home = join(folder, `${name}-home`);
    mkdirSync(home, { recursive: true });
    const variables = Object.entries({ HOME: home, ...environment }).map(([key, value]) => `${key}=${value}`);
    this.#running = group.start({
      name,
      program: 'guard',
      args: ['/usr/bin/env', ...variables, program, ...args, ...extraArgs],
      logPath: this.#logPath,
    });
  }

  /** Throws with the end of its log where it has ended. */
  assertRunning(): void {
    if (this.#running === undefined) throw new Error(`${this.name} has not been started`);
    this.#running.assertRunning();
  }

  /** Ends it in order. */
  async stop(): Promise<void> {
    await this.#running?.stop();
  }

  /** Ends it as a crash would. */
  async kill(): Promise<void> {
    await this.#running?.kill();
  }

  /** Keeps a copy of the data folder as it is now, while nothing runs on it. */
  keepData(): void {
    rmSync(this.#keptDir, { recursive: true, force: true });
    // Core Lightning leaves its socket behind, which cannot be copied.
    cpSync(this.dataDir, this.#keptDir, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
  }

  /** Puts the copy in the place of the data folder, while nothing runs on it. */
  goBackToKeptData(): void {
    rmSync(this.dataDir, { recursive: true, force: true });
    cpSync(this.#keptDir, this.dataDir, { recursive: true });
  }

  /** Empties the data folder, while nothing runs on it. */
  loseData(): void {
    rmSync(this.dataDir, { recursive: true, force: true });
    mkdirSync(this.dataDir);
  }

  get #logPath(): string {
    return join(this.#options.folder, `${this.name}.log`);
  }

  get #keptDir(): string {
    return `${this.dataDir}-kept`;
  }
}
