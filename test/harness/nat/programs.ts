/** A bitcoind and a `runneld` on hosts of the tests' Internet. */
import { execFile, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { HttpChainRpc } from '../../../src/adapters/bitcoind/rpc.ts';
import { regtestArguments, regtestCookieFile } from '../../../src/devnet/cluster/bitcoind.ts';
import { endWithParentUrl, programPath } from '../../../src/devnet/cluster/programs.ts';
import { createClient, findApi, type Client, type Output } from '../../../src/sdk/client/client.ts';
import { bitcoind } from '../chain/bitcoind.ts';
import type { Host } from './internet.ts';

export const PATIENCE = { timeout: 120_000, interval: 200 };
export const P2P_PORT = 18_444;
/** Nobody has the key. */
const NOBODY = 'bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202';

/** The folder is deleted after the programs that were started later have ended. */
function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-nat-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export interface HostedBitcoind {
  readonly rpc: HttpChainRpc;
  /** The flags with which a node of any host uses its RPC. */
  readonly rpcFlags: readonly string[];
  /** Returns the hashes of the new blocks. */
  mine(count: number, address?: string): Promise<string[]>;
  /** Waits until the mempool has a transaction, and mines so many blocks. */
  confirm(count: number): Promise<void>;
}

/** Starts a bitcoind that serves peers, with filters. */
export async function bitcoindOn(host: Host): Promise<HostedBitcoind> {
  const [folder, port] = [newFolder(), await host.expose()];
  const serving = ['-listen=1', '-blockfilterindex', '-peerblockfilters', '-rpcbind=0.0.0.0', '-rpcallowip=0.0.0.0/0'];
  const args = [...regtestArguments({ folder, rpcPort: port }), ...serving, '-printtoconsole=0'];
  host.spawn(bitcoind ?? 'bitcoind', ...args);
  const cookieFile = regtestCookieFile(folder);
  const rpc = new HttpChainRpc({ host: '127.0.0.1', port, credentials: { cookieFile } });
  onTestFinished(() => rpc.close());
  await expect.poll(() => rpc.call('getblockcount'), PATIENCE).toBe(0);
  const mine = async (count: number, address = NOBODY): Promise<string[]> =>
    (await rpc.call('generatetoaddress', [count, address])) as string[];
  return {
    rpc,
    rpcFlags: ['--chain-rpc-url', `http://${host.address}:${port}`, '--chain-rpc-cookie-file', cookieFile],
    mine,
    async confirm(count) {
      await expect.poll(() => rpc.call('getrawmempool'), PATIENCE).not.toEqual([]);
      await mine(count);
    },
  };
}

/** A `runneld` at its defaults, but for the given flags and the port of its API. */
export class HostedNode {
  readonly dataDir = newFolder();
  id = '';
  log = '';
  readonly #host: Host;
  readonly #args: string[];
  #process: ChildProcess | undefined;

  private constructor(host: Host, args: readonly string[]) {
    this.#host = host;
    this.#args = ['--datadir', this.dataDir, ...args];
    onTestFailed(() => void process.stderr.write(`The log of the node at ${host.address}:\n${this.log}`));
  }

  static async on(host: Host, ...flags: readonly string[]): Promise<HostedNode> {
    const node = new HostedNode(host, ['--api-port', String(await host.expose()), ...flags]);
    await node.start();
    return node;
  }

  get api(): Client {
    return createClient(findApi(this.dataDir)!);
  }

  /** What others give to `--bootstrap`, `connect` or `open`, if the host is public. */
  get uri(): string {
    return `${this.id}@/ip4/${this.#host.address}/tcp/9736`;
  }

  async start(): Promise<void> {
    const from = this.log.length;
    const program = [process.execPath, '--import', endWithParentUrl(), programPath('runneld')];
    this.#process = this.#host.spawn(...program, ...this.#args);
    for (const output of [this.#process.stdout, this.#process.stderr]) {
      output?.setEncoding('utf8').on('data', (text: string) => (this.log += text));
    }
    await expect.poll(() => this.log.slice(from), PATIENCE).toContain(' ready');
    this.id = (await this.api.getinfo()).nodeId;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const ended = once(this.#process!, 'exit');
    this.#process?.kill(signal);
    await ended;
  }

  /** Runs the command `runnel`, and returns what it prints. */
  async runnel(...args: readonly string[]): Promise<string> {
    const command = [programPath('runnel'), '--datadir', this.dataDir, ...args];
    return (await promisify(execFile)(process.execPath, command)).stdout;
  }

  /** Waits until `getinfo` has these fields. */
  async shows(fields: Partial<Output<'getinfo'>>): Promise<void> {
    await expect.poll(() => this.api.getinfo(), PATIENCE).toMatchObject(fields);
  }

  async pay(payee: HostedNode, amountMsat: bigint): Promise<void> {
    const { invoice = '' } = await payee.api.invoice({ amountMsat });
    expect(await this.api.pay({ invoice })).toMatchObject({ status: 'succeeded', feeMsat: 0n });
  }
}
