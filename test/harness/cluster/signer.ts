/** Makes and runs a validating signer with the commands of its guide. */
import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ManagedProcess, ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { askSigner } from '../../../src/features/signer/commands/ask.ts';
import type { SignerReport } from '../../../src/features/signer/report.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { account } from '../cold/cold-wallet.ts';

const WAIT_MS = 60_000;

/**
 * The commands that need a running signer, each with its arguments and a part of its JSON. `test/e2e/signer.test.ts` runs
 * them in this order, as the last thing that it asks of its signer.
 */
export const OWNER_COMMANDS: Readonly<Record<string, readonly [args: readonly string[], expected: object]>> = {
  'signer status': [[], { policy: { dailyLimitSat: '10000000' }, channels: [{ capacitySat: '2000000' }] }],
  'signer approve': [['bcrt1qqurswpc8qurswpc8qurswpc8qurswpc8dxm0gk', '1k'], { approvals: [{ amountSat: '1000' }] }],
  'signer log': [['--limit', '1'], { entries: [{ kind: 'owner', amountMsat: '1000000' }] }],
  'signer close': [['all'], {}],
  'signer lockout': [[], {}],
};

/** Runs the compiled `runnel` to its end, and returns its exit status and all that it prints. */
export function runnelIn(dataDir: string, ...args: readonly string[]): Promise<{ status: number; said: string }> {
  return new Promise((resolve) => {
    const all = [programPath('runnel'), ...args, '--datadir', dataDir];
    execFile(process.execPath, all, { env: {}, timeout: WAIT_MS }, (error, stdout, stderr) =>
      resolve({ status: error === null ? 0 : Number(error.code ?? -1), said: stdout + stderr }),
    );
  });
}

/** Resolves once the node's signer takes its requests. */
export function untilSigning(client: Client): Promise<void> {
  return waitUntil('the node has reached its signer', WAIT_MS, async () => {
    const { signer } = await client.getinfo();
    return signer?.state === 'signing' ? undefined : `it is ${signer?.state}: ${signer?.problem}`;
  });
}

export class TestSigner {
  readonly folder: string;
  readonly descriptor: string;
  readonly address: string;
  readonly #group: ProcessGroup;
  readonly #chain: ChainProcess;
  #process: ManagedProcess | undefined;

  private constructor(group: ProcessGroup, chain: ChainProcess, folder: string, descriptor: string, address: string) {
    this.#group = group;
    this.#chain = chain;
    this.folder = folder;
    this.descriptor = descriptor;
    this.address = address;
  }

  /** Makes a signer with the default policy. It does not run yet. */
  static async init(
    group: ProcessGroup,
    chain: ChainProcess,
    folder: string,
    type: 'wpkh' | 'tr',
  ): Promise<TestSigner> {
    const [port] = await freePorts(1);
    const descriptor = `${type}(${account.publicExtendedKey}/0/*)`;
    const signer = new TestSigner(group, chain, folder, descriptor, `127.0.0.1:${port}`);
    await signer.#init('--words-out', `${folder}.words`);
    return signer;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get isRunning(): boolean {
    return this.#process !== undefined && this.#process.how === undefined;
  }

  get log(): string {
    return readFileSync(`${this.folder}.log`, 'utf8');
  }

  /** Edits `signer.toml`, which the signer reads at its next start. */
  setPolicy(policy: Readonly<Record<string, number>>): void {
    const path = join(this.folder, 'signer.toml');
    const edit = (line: string, name: string): string => (name in policy ? `${name} = ${policy[name]}` : line);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/^(\w+) = .*$/gm, edit));
  }

  /** Prepares an empty data folder for the signer's node. */
  pair(dataDir: string): void {
    mkdirSync(dataDir, { mode: 0o700 });
    copyFileSync(join(this.folder, 'signer.pairing'), join(dataDir, 'signer.pairing'));
    writeFileSync(join(dataDir, 'runneld.toml'), `network = "regtest"\n\n[signer]\naddress = "${this.address}"\n`);
  }

  /** Stops the signer if it runs, and starts it. Resolves once it listens. */
  async restart(): Promise<void> {
    await this.stop();
    // A signer that was killed has left this file.
    const ready = join(this.folder, 'owner.json');
    rmSync(ready, { force: true });
    const args = ['signer', 'run', '--datadir', this.folder];
    const started = this.#group.start({ name: 'signer', program: 'runnel', args, logPath: `${this.folder}.log` });
    this.#process = started;
    await waitUntil('the signer listens', WAIT_MS, () => {
      started.assertRunning();
      return existsSync(ready) ? undefined : 'it reads the chain';
    });
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  /** Deletes the signer's folder, and makes it again from the words and the node's backup. It does not run yet. */
  async restore(nodeFolder: string): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true });
    await this.#init('--restore-seed', `${this.folder}.words`, '--restore-backup', join(nodeFolder, 'channel.backup'));
  }

  report(): Promise<SignerReport> {
    return askSigner(this.folder);
  }

  /** Returns the confirmed funds of the descriptor, as bitcoind derives its addresses. */
  async paidOutSat(): Promise<bigint> {
    const found = await this.#chain.rpc.call('scantxoutset', ['start', [{ desc: this.descriptor, range: 19 }]]);
    return BigInt(Math.round(z.object({ total_amount: z.number() }).parse(found).total_amount * 1e8));
  }

  async #init(...seed: readonly string[]): Promise<void> {
    const place = ['--listen', this.address, '--rpc-url', this.#chain.url, '--rpc-cookie-file', this.#chain.cookieFile];
    const terms = ['--network', 'regtest', '--descriptor', this.descriptor, '--no-passphrase'];
    const { status, said } = await runnelIn(this.folder, 'signer', 'init', ...terms, ...place, ...seed);
    if (status !== 0) throw new Error(said);
  }
}
