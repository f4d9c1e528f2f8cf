/** A person's machine: a network namespace, a home folder, and a shell that has the installed package. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { lockHolder } from '../../../src/adapters/files/lock.ts';
import { compilePrograms, repo } from '../cluster/programs.ts';
import type { Host } from './internet.ts';
import { PATIENCE } from './programs.ts';

/** Packs this checkout, installs it as the docs say, and returns the folder that has its commands. */
export function installPackage(folder: string): string {
  compilePrograms();
  const npm = (...args: string[]): string =>
    execFileSync('npm', [...args, '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'], {
      cwd: repo,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const tarball = npm('pack', '--pack-destination', folder).trimEnd().split('\n').at(-1)!;
  npm('install', '--global', '--prefix', folder, join(folder, tarball));
  return join(folder, 'bin');
}

export interface Running {
  readonly text: () => string;
  readonly ended: Promise<number | null>;
}

export class Machine {
  readonly home = mkdtempSync(join(tmpdir(), 'runnel-home-'));
  readonly host: Host;
  readonly #variables: string[];

  constructor(host: Host, bin: string) {
    this.host = host;
    const path = [bin, dirname(process.execPath), '/usr/bin', '/bin'].join(':');
    this.#variables = [`HOME=${this.home}`, `TMPDIR=${this.home}`, `PATH=${path}`];
    onTestFailed(() => void process.stderr.write(`The log at ${host.address}:\n${this.#log}\n`));
    onTestFinished(async () => {
      const path = join(this.home, '.runnel/runneld.log');
      this.#log = existsSync(path) ? readFileSync(path, 'utf8') : '';
      // `join` leaves its daemon running, and the cluster's processes end a moment after the cluster.
      const kill = (): number | null => execStatus('pkill', '-KILL', '-f', '--', `--datadir ${this.home}/`);
      await expect.poll(kill, PATIENCE).toBe(1);
      rmSync(this.home, { recursive: true, force: true, maxRetries: 10 });
    });
  }

  #log = '';

  get daemonPid(): number {
    return lockHolder(join(this.home, '.runnel'))!.pid!;
  }

  start(command: string): Running {
    const child = this.host.spawn('env', '-i', '-C', this.home, ...this.#variables, 'bash', '-ec', command);
    let text = '';
    for (const output of [child.stdout, child.stderr]) output?.setEncoding('utf8').on('data', (more) => (text += more));
    return { text: () => text, ended: once(child, 'close').then(([status]) => status) };
  }

  /** Resolves with all that a command prints, and expects its exit status. */
  async run(command: string, status = 0): Promise<string> {
    const { text, ended } = this.start(command);
    expect(await ended, `\`${command}\` at ${this.host.address}:\n${text()}`).toBe(status);
    return text();
  }

  async json(command: string) {
    return JSON.parse(await this.run(`${command} --json`));
  }

  /** Starts a cluster, and resolves with its link once guests can join. */
  async share(flags = ''): Promise<string> {
    const { text } = this.start(`exec runnel cluster --share ${flags}`);
    await expect.poll(text, PATIENCE).toMatch(/runnel join \S+\n/);
    return /runnel join (\S+)/.exec(text())![1]!;
  }
}

function execStatus(program: string, ...args: string[]): number | null {
  try {
    execFileSync(program, args);
    return 0;
  } catch (error) {
    return (error as { status: number | null }).status;
  }
}
