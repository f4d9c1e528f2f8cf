/** Runs the programs of a package or a built checkout for one node, on the rehearsal's clock. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { endWithParentUrl } from '../../../src/devnet/cluster/programs.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { createClient, findApi, type Client, type Output } from '../../../src/sdk/client/client.ts';

/** The file with the seconds by which the nodes' clocks are ahead. */
export const clockFileIn = (folder: string): string => join(folder, 'clock');

export class Daemon {
  readonly name: string;
  /** No step of the story may take longer. */
  readonly #patienceMs: number;
  readonly #dataDir: string;
  readonly #root: string;
  readonly #clock: string;
  #process: ChildProcess | undefined;
  #client: Client | undefined;

  constructor(name: string, root: string, folder: string, patienceMs: number) {
    this.name = name;
    this.#patienceMs = patienceMs;
    this.#dataDir = join(folder, name);
    this.#root = root;
    this.#clock = `${new URL('clock.js', import.meta.url).href}?file=${encodeURIComponent(clockFileIn(folder))}`;
    // A stopped process would not notice that its parent has ended.
    process.on('exit', () => this.signal('SIGKILL'));
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get api(): Client {
    return (this.#client ??= createClient(this.#access()));
  }

  get log(): string {
    return existsSync(`${this.#dataDir}.log`) ? readFileSync(`${this.#dataDir}.log`, 'utf8') : '';
  }

  /** Runs the command `runnel`, and returns what it prints. */
  async runnel(...args: readonly string[]): Promise<string> {
    const command = [...this.#command('runnel'), ...args];
    return (await promisify(execFile)(process.execPath, command, { timeout: this.#patienceMs })).stdout;
  }

  /** Starts `runneld`, and resolves when it has read the chain up to this height. */
  async start(height: number, ...flags: readonly string[]): Promise<void> {
    const log = openSync(`${this.#dataDir}.log`, 'a');
    const command = ['--import', endWithParentUrl(), ...this.#command('runneld'), ...flags];
    this.#process = spawn(process.execPath, command, { stdio: ['pipe', log, log] });
    this.#client = undefined;
    closeSync(log);
    await this.reaches(height);
  }

  async stop(): Promise<void> {
    const ended = once(this.#process as ChildProcess, 'exit');
    this.signal('SIGTERM');
    await ended;
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  reaches(height: number): Promise<void> {
    return this.shows(
      `has read block ${height}`,
      (info) => info.startup === undefined && info.syncedToChain && info.blockHeight === height,
    );
  }

  shows(what: string, isSo: (info: Output<'getinfo'>) => boolean): Promise<void> {
    return this.until(what, async () => isSo(await this.api.getinfo()));
  }

  /** Waits until the probe says yes. It may reject meanwhile, as the API does while the node starts. */
  until(what: string, probe: () => boolean | Promise<boolean>): Promise<void> {
    return waitUntil(`${this.name} ${what}`, this.#patienceMs, async () => {
      if (this.#process?.exitCode !== null) throw new Error(`${this.name} has ended`);
      const missing = await (async () => ((await probe()) ? undefined : 'it is not so'))().catch(String);
      // Questions cost the node some of the CPU time that is measured.
      if (missing !== undefined) await sleep(100);
      return missing;
    });
  }

  async numGraphChannels(): Promise<number> {
    const { url, token } = this.#access();
    const answer = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } });
    return Number(/^runnel_graph_channels\S* (\d+)/m.exec(await answer.text())?.[1]);
  }

  #access(): { readonly url: string; readonly token: string } {
    const access = findApi(this.#dataDir);
    if (access === undefined) throw new Error('it has no API yet');
    return access;
  }

  #command(program: 'runnel' | 'runneld'): string[] {
    return ['--import', this.#clock, join(this.#root, `dist/programs/${program}.js`), '--datadir', this.#dataDir];
  }
}
