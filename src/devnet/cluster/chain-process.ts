/** Runs the cluster's chain in a process of its own: the embedded regtest chain, or a bitcoind on regtest. */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { HttpChainRpc } from '../../adapters/bitcoind/rpc.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { ChainUnavailableError } from '../../bitcoin/chain/errors.ts';
import { NoBitcoindError, findBitcoind, regtestArguments, regtestCookieFile } from './bitcoind.ts';
import { heightOf } from './chain/blocks.ts';
import { Miner } from './chain/miner.ts';
import type { ChainKind, MempoolKind } from './choices.ts';
import { sharingArguments } from './foreign/shared-chain.ts';
import { freePorts } from './ports.ts';
import type { ManagedProcess, ProcessGroup } from './process.ts';
import { waitUntil } from './wait.ts';

const START_TIMEOUT_MS = 30_000;

/** This file in the chain's folder holds the sum of all warps in seconds, so that no later run goes back in time. */
const WARP_FILE = 'warped-seconds';

export interface ChainOptions {
  readonly kind: ChainKind;
  /** The folder with the chain's data. It is created if it is missing. */
  readonly folder: string;
  readonly logPath: string;
  /** True for a bitcoind that also serves nodes of other implementations. */
  readonly isShared?: boolean;
  /** The embedded chain answers Bitcoin's P2P protocol on this port. */
  readonly p2pPort?: number | undefined;
  /** Other machines may connect to `p2pPort` at this address. */
  readonly p2pShared?: string | undefined;
  /** The rules of the embedded chain's mempool. */
  readonly mempool?: MempoolKind | undefined;
}

interface Endpoint {
  readonly port: number;
  readonly cookieFile: string;
}

/** Holds what is needed to start the chain again. */
interface Launch {
  readonly group: ProcessGroup;
  readonly options: ChainOptions;
}

export class ChainProcess {
  readonly kind: ChainKind;
  readonly rpc: HttpChainRpc;
  readonly miner: Miner;
  readonly url: string;
  readonly cookieFile: string;
  readonly #port: number;
  readonly #launch: Launch | undefined;
  #process: ManagedProcess;

  /** Takes a process that answers at this endpoint. */
  constructor(kind: ChainKind, process: ManagedProcess, { port, cookieFile }: Endpoint, launch?: Launch) {
    this.kind = kind;
    this.#process = process;
    this.#port = port;
    this.#launch = launch;
    this.url = `http://127.0.0.1:${port}`;
    this.cookieFile = cookieFile;
    this.rpc = new HttpChainRpc({ host: '127.0.0.1', port, credentials: { cookieFile } });
    this.miner = new Miner({ call: (method, params) => this.#callOnTime(method, params) });
  }

  /** Starts the chain, and resolves once it answers. Throws `NoBitcoindError` or `ProcessFailedError`. */
  static async start(group: ProcessGroup, options: ChainOptions, port?: number): Promise<ChainProcess> {
    group.warpedSeconds = readNumber(join(options.folder, WARP_FILE));
    // The port is below those that the system hands out, so that it is still free after a pause.
    const [rpcPort = 0, zmqPort = 0] = await freePorts(2);
    const start = options.kind === 'bitcoind' ? startBitcoind : startEmbedded;
    return start({ group, options }, { rpcPort: port ?? rpcPort, zmqPort });
  }

  get process(): ManagedProcess {
    return this.#process;
  }

  /** See `ChainOptions.p2pPort`. */
  get p2pPort(): number | undefined {
    return this.#launch?.options.p2pPort;
  }

  /** The clocks of the chain and of all nodes are so far ahead of the machine's. */
  get warpedSeconds(): number {
    return this.#launch?.group.warpedSeconds ?? 0;
  }

  /** Starts the chain on the same port, after its process has ended. */
  async startAgain(): Promise<void> {
    const { group, options } = this.#launched();
    this.#process = (await ChainProcess.start(group, options, this.#port)).process;
  }

  /** Moves the clocks forward from the chain's next start on. */
  warp(seconds: number): void {
    writeWarp(this.#launched().options.folder, this.warpedSeconds + seconds);
  }

  /** Mines blocks. They pay to `address`, or by default to the faucet. */
  mine(blocks: number, address?: string): Promise<void> {
    return this.miner.mine(blocks, address);
  }

  height(): Promise<number> {
    return heightOf(this.rpc);
  }

  /** Returns the txids of the transactions that wait for a block. */
  async mempool(): Promise<readonly string[]> {
    return z.array(z.string()).parse(await this.rpc.call('getrawmempool'));
  }

  #launched(): Launch {
    if (this.#launch === undefined) throw new TypeError('somebody else has started this chain');
    return this.#launch;
  }

  /** The mock time of a bitcoind stands still, so it is set again before blocks are made. */
  async #callOnTime(method: string, params?: readonly unknown[]): Promise<unknown> {
    if (this.kind === 'bitcoind' && this.warpedSeconds > 0 && method.startsWith('generate')) {
      await this.rpc.call('setmocktime', [mockTimeS(this.warpedSeconds)]);
    }
    return this.rpc.call(method, params);
  }
}

/** Sets how far the clocks are ahead in the cluster whose chain has this folder. */
export function writeWarp(folder: string, seconds: number): void {
  writeFileDurably(join(folder, WARP_FILE), `${seconds}\n`);
}

type Ports = Readonly<Record<'rpcPort' | 'zmqPort', number>>;

const mockTimeS = (warpedSeconds: number): number => Math.floor(Date.now() / 1_000) + warpedSeconds;

async function startEmbedded(launch: Launch, { rpcPort }: Ports): Promise<ChainProcess> {
  const { kind, folder, logPath, p2pPort, p2pShared, mempool } = launch.options;
  const portFile = join(folder, 'rpcport');
  // A process that was killed has left its file, although nobody answers.
  rmSync(portFile, { force: true });
  const args = ['--datadir', folder, '--rpcport', String(rpcPort)];
  if (p2pPort !== undefined) args.push('--p2p-port', String(p2pPort));
  if (p2pShared !== undefined) args.push('--p2p-shared', p2pShared);
  if (mempool !== undefined) args.push('--mempool', mempool);
  const process = launch.group.start({ name: 'chain', program: 'chain', args, logPath });
  await waitUntil('the chain answers', START_TIMEOUT_MS, () => {
    process.assertRunning();
    return readNumber(portFile) === 0 ? `${portFile} has no port yet` : undefined;
  });
  return new ChainProcess(kind, process, { port: rpcPort, cookieFile: join(folder, '.cookie') }, launch);
}

async function startBitcoind(launch: Launch, { rpcPort, zmqPort }: Ports): Promise<ChainProcess> {
  const { group, options } = launch;
  const { kind, folder, logPath } = options;
  const bitcoind = findBitcoind();
  if (bitcoind === undefined) throw new NoBitcoindError();
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const cookieFile = regtestCookieFile(folder);
  // A process that was killed has left its cookie, which the new one would refuse.
  rmSync(cookieFile, { force: true });
  const time = group.warpedSeconds === 0 ? [] : [`-mocktime=${mockTimeS(group.warpedSeconds)}`];
  const [zmqBlockPort = 0, zmqTransactionPort = 0] = options.isShared === true ? await freePorts(2) : [];
  const own =
    options.isShared === true
      ? [...regtestArguments({ folder, rpcPort }), ...sharingArguments(zmqBlockPort, zmqTransactionPort)]
      : regtestArguments({ folder, rpcPort, zmqPort });
  const args = [bitcoind, ...own, ...time];
  const process = group.start({ name: 'chain', program: 'guard', args, logPath });
  const chain = new ChainProcess(kind, process, { port: rpcPort, cookieFile }, launch);
  await waitUntil('bitcoind answers', START_TIMEOUT_MS, async () => {
    process.assertRunning();
    try {
      const { loaded } = z.object({ loaded: z.boolean() }).parse(await chain.rpc.call('getmempoolinfo'));
      return loaded ? undefined : 'it still loads its mempool';
    } catch (error) {
      if (error instanceof ChainUnavailableError) return error.message;
      throw error;
    }
  });
  return chain;
}

/** Returns 0 if the file is missing. */
function readNumber(path: string): number {
  try {
    return Number(readFileSync(path, 'utf8')) || 0;
  } catch {
    return 0;
  }
}
