import { Transaction } from 'bitcoinjs-lib';
import { once } from '../../../../protocols/once.ts';
import type { Chain, ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { ChainUnavailableError } from '../../../bitcoin/chain/errors.ts';
import type { BlockNotices } from '../../../bitcoin/chain/follower.ts';
import { RpcChain } from '../../../bitcoin/chain/rpc-chain.ts';
import type { Logger } from '../../../common/logging.ts';
import { sleep } from '../../../common/runtime/tasks.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { BitcoinPeers } from '../network/bitcoin-peers.ts';
import type { Seeded } from '../seeded.ts';
import type { MeshChain } from './chain.ts';
import type { MeshClock } from './clock.ts';
import { lightChainIn, watchAbsence } from './light-backend.ts';
import { MeshProcess } from './process.ts';
import type { TowerHub } from './tower-hub.ts';

/** All programs of a mesh share these. */
export interface ProgramWorld {
  readonly clock: MeshClock;
  readonly chain: MeshChain;
  /** If present, programs are light nodes, and read the chain from these peers. */
  readonly bitcoinPeers: BitcoinPeers | undefined;
  readonly towers: TowerHub;
  /** Notes what happens, for whoever must find out why a seed fails. */
  readonly trace: (line: () => string) => void;
  /** Reports what must not happen between honest nodes whose disks work. */
  readonly problem: (what: string) => void;
  /**
   * If true, an error that a program logs or sends to a peer is a problem, and nodes read each new backup back. A user's
   * test may well mean to cause an error.
   */
  readonly isStrict: boolean;
  /** If true, the chain tells programs of each block, as bitcoind does by ZMQ. Otherwise they only poll. */
  readonly hasBlockNotices: boolean;
}

/** A program has been made for a process, and has not started yet. */
export interface Launched<Running> {
  readonly running: Running;
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** Programs look for blocks only this often, since each look costs more than anything else that happens in quiet times. */
const POLL_INTERVAL_MS = 2_000;
/** A busy program takes its turns late: what comes meanwhile shares one. */
const MAX_TURN_DELAY_MS = 3;

/** Runs a node or a tower of a mesh as one simulated process after another, and holds what outlives them. */
export abstract class MeshProgram<Running> {
  readonly name: string;
  /** The program has given the transactions with these ids to the chain. */
  readonly broadcasts = new Set<string>();
  /** If true, the next process uses bitcoind's RPC, also in a mesh of light nodes. */
  isFullNode = false;
  /** If true, the program's chain backend does not answer. */
  isChainAway = false;
  /** If true, the program's chain backend lacks the latest blocks, so nobody waits for the program to see them. */
  isChainBehind = false;
  /** Returns the program's own view of the mesh's chain, for each process. */
  backend: (rpc: ChainRpc) => ChainRpc = (rpc) => rpc;
  /** A dishonest program keeps a transaction from the mempool if this returns true, and takes it for broadcast. */
  keepsBack: (transaction: Transaction) => boolean = () => false;
  /** These are called when the present process ends, and are forgotten then. */
  readonly endListeners = new Set<() => void>();
  /** The chain backend answers this much later. */
  chainLagMs = 0;
  /** The program's clock is this much ahead of the mesh's, or behind if negative. */
  clockSkewMs = 0;
  /** The disk is slow: each turn ends this much later, and what comes meanwhile shares it. */
  diskDelayMs = 0;
  /**
   * Set this after damaging the program's database. Like a daemon, the process then ends when a transaction meets the
   * damage, and the next start calls this first.
   */
  repair: (() => void) | undefined;
  protected readonly world: ProgramWorld;
  readonly #random: Seeded;
  #stopping: MeshProcess | undefined;
  /** A light chain must have its peers before the program starts. */
  #startChain: (() => Promise<void>) | undefined;
  #lives = 0;
  #sleeps = 0;
  #crashes = 0;
  #failedCommits = 0;
  #life: { readonly process: MeshProcess; readonly launched: Launched<Running>; isReady: boolean } | undefined;

  constructor(name: string, world: ProgramWorld, random: Seeded) {
    this.name = name;
    this.world = world;
    this.#random = random;
  }

  get isUp(): boolean {
    return this.#life?.process.isAlive === true;
  }

  /** Tells whether a process runs and has finished its start. */
  get isReady(): boolean {
    return this.isUp && this.#life?.isReady === true;
  }

  /** Returns the hash of the last block that the program has processed. */
  abstract get tipHash(): string | undefined;

  /** Counts the processes that ended, and the commits that were made to fail. */
  get mishaps(): { readonly crashes: number; readonly failedCommits: number } {
    return { crashes: this.#crashes, failedCommits: this.#failedCommits };
  }

  /** Returns `MeshProcess.progress` of the present process. */
  get progress(): { readonly boundaries: number; readonly commits: number } {
    return this.#life?.process.progress ?? { boundaries: 0, commits: 0 };
  }

  /** Begins a process, which may end while it starts. */
  start(): void {
    if (this.isUp) return;
    this.world.clock.assertGoing();
    this.repair?.();
    this.repair = undefined;
    const { trace, problem, towers } = this.world;
    const process: MeshProcess = new MeshProcess({
      ended: () => {
        this.#crashes += 1;
        trace(() => `${this.name} ends`);
        this.ended();
        towers.crash(process);
        const listeners = [...this.endListeners];
        this.endListeners.clear();
        for (const listener of listeners) listener();
      },
      commitFailed: () => {
        this.#failedCommits += 1;
        trace(() => `a commit of ${this.name} fails`);
      },
      endsForDamage: () => this.repair !== undefined,
    });
    const life = (this.#lives += 1);
    trace(() => `${this.name} starts its process ${life}`);
    process.run(() => {
      const launched = this.launch(process);
      const current = (this.#life = { process, launched, isReady: false as boolean });
      (this.#startChain?.().then(() => launched.start()) ?? launched.start()).then(
        () => void (current.isReady = true),
        (error: unknown) => {
          // A daemon whose commit fails while it starts ends, and one may be stopped before it is up.
          if (process.hasFailedCommit) process.end();
          else if (process.isAlive && this.#stopping !== process)
            problem(`${this.name} did not start: ${String(error)}`);
        },
      );
    });
  }

  /** Does something with the program that it may not survive. */
  act(action: (running: Running) => void): void {
    const { running } = this;
    this.#life?.process.run(() => action(running));
  }

  /** Resolves when the work is done or the process has ended, whose promises stay open. */
  whileUp(work: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.isUp) this.endListeners.add(resolve);
      else resolve();
      void work.then(resolve, reject).finally(() => this.endListeners.delete(resolve));
    });
  }

  /** Ends the process as `kill -9` does. */
  crash(): void {
    this.#life?.process.end();
  }

  /**
   * Suspends the machine until the returned function is called: see `MeshProcess.sleep`. Its connections to Bitcoin peers
   * die without a sign. `MemoryHub.unplug` does that to its links.
   */
  sleep(): () => void {
    this.world.trace(() => `${this.name} falls asleep`);
    this.#sleeps += 1;
    return this.#life?.process.sleep(this.world.clock) ?? (() => {});
  }

  /**
   * The process is to end at the `boundaries`-th effect from now on: before a commit, between two messages, before a
   * broadcast…
   */
  crashAfter(boundaries: number): void {
    this.#life?.process.endAfter(boundaries);
  }

  /**
   * The `count`-th commit from now on is to fail: for want of space, with which no node goes on, or for a fault in what
   * was written.
   */
  failCommit(count: number, failure: 'storage_full' | 'storage_constraint'): void {
    this.#life?.process.failCommit(count, failure);
  }

  /** Takes back what `crashAfter` and `failCommit` said, unless it has come true. */
  spare(): void {
    if (this.#life === undefined) return;
    const { process } = this.#life;
    process.endAfter(Infinity);
    if (!process.hasFailedCommit) process.failCommit(Infinity, 'storage_full');
  }

  /** Ends the process in order. */
  async stop(): Promise<void> {
    if (this.#life === undefined || !this.isUp) return;
    const { launched, process } = this.#life;
    this.world.trace(() => `${this.name} stops`);
    this.#stopping = process;
    await this.whileUp(launched.stop()).catch((error: unknown) => {
      // It may be killed while it stops.
      if (process.isAlive) throw error;
    });
    process.end();
  }

  protected get running(): Running {
    if (this.#life === undefined || !this.isUp) throw new Error(`${this.name} is down`);
    return this.#life.launched.running;
  }

  protected abstract launch(process: MeshProcess): Launched<Running>;

  /** Called when a process ends. */
  protected ended(): void {}

  /** Called with the chain's answer to a broadcast, or with its refusal. */
  protected answered(_transactions: readonly Transaction[], _answer: string): void {}

  /** Returns the options that nodes and towers have in common, for the process that begins. */
  protected surroundings(process: MeshProcess) {
    const { setTimer } = process.clock(this.world.clock);
    const clock = { setTimer, now: () => this.world.clock.now() + this.clockSkewMs };
    const turns = this.#random.fork(`turns ${this.#lives}`);
    const random = this.#random.fork(`secrets ${this.#lives}`);
    return {
      clock,
      randomBytes: (size: number) => random.bytes(size),
      logger: this.#logger(process),
      schedule: (run: () => void) => void clock.setTimer(turns.between(0, MAX_TURN_DELAY_MS) + this.diskDelayMs, run),
      onFatal: (error: unknown) => {
        if (process.isAlive && !process.hasFailedCommit)
          this.world.problem(`${this.name} cannot go on: ${String(error)}`);
        process.end();
      },
    };
  }

  /** `database` is the program's own, as the process sees it. */
  protected chainOf(
    process: MeshProcess,
    database: Database,
    onAvailability: (reason: Error | undefined) => void = () => {},
  ): Chain {
    const { chain, bitcoinPeers: peers } = this.world;
    const full = this.#rpcChain(process, onAvailability);
    this.#startChain = undefined;
    if (peers === undefined || this.isFullNode) return full;
    const random = this.#random.fork(`light chain ${this.#lives}`);
    const light = lightChainIn({
      ...this.surroundings(process),
      randomBytes: (size) => random.bytes(size),
      process,
      peers,
      database,
      isAway: () => this.isChainAway,
      sleeps: () => this.#sleeps,
      endListeners: this.endListeners,
      onBroadcast: (transactions) => {
        for (const transaction of transactions) this.broadcasts.add(transaction.getId());
        for (const listener of chain.broadcastListeners) listener(transactions);
      },
      estimatePerKw: (targetBlocks) => full.feeratePerKw(targetBlocks),
    });
    this.#startChain = () => {
      light.start();
      return light.ready().then(() => watchAbsence(light, process.clock(this.world.clock), onAvailability));
    };
    return light;
  }

  #rpcChain(process: MeshProcess, onAvailability: (reason: Error | undefined) => void): RpcChain {
    const { chain, hasBlockNotices } = this.world;
    const clock = process.clock(this.world.clock);
    const notices: BlockNotices = (onBlock, onListening) => {
      const listener = (): void => void clock.setTimer(0, onBlock);
      const end = (): void => void chain.tipListeners.delete(listener);
      chain.tipListeners.add(listener);
      this.endListeners.add(end);
      onListening(true);
      return end;
    };
    let wake = (): void => {};
    const onChange = (): void => wake();
    chain.embedded.changeListeners.add(onChange);
    this.endListeners.add(() => void chain.embedded.changeListeners.delete(onChange));
    const nextChange = (): Promise<void> =>
      new Promise((resolve) => {
        wake = once(() => void clock.setTimer(0, resolve));
      });
    const rpc = process.rpc(this.#noted(this.backend(chain.rpc)));
    return new RpcChain({
      rpc,
      clock,
      pollIntervalMs: POLL_INTERVAL_MS,
      onAvailability,
      mempool: { nextChange },
      ...(hasBlockNotices && { notices }),
    });
  }

  #noted(rpc: ChainRpc): ChainRpc {
    return {
      call: async (method, parameters) => {
        if (this.isChainAway) throw new ChainUnavailableError('the chain backend was taken offline');
        const raw = method === 'sendrawtransaction' || method === 'submitpackage' ? [parameters].flat(2) : [];
        const transactions = raw.flatMap((hex) => (typeof hex === 'string' ? [Transaction.fromHex(hex)] : []));
        for (const transaction of transactions) this.broadcasts.add(transaction.getId());
        const [kept] = transactions.filter((transaction) => this.keepsBack(transaction));
        if (kept !== undefined && method === 'sendrawtransaction') return kept.getId();
        if (kept !== undefined && transactions.length === 1)
          return { package_msg: 'success', 'tx-results': { [kept.getId()]: { txid: kept.getId() } } };
        const answer = rpc.call(method, parameters);
        if (transactions.length > 0)
          void answer.then(describe, String).then((text) => this.answered(transactions, text));
        const { chainLagMs } = this;
        if (chainLagMs === 0) return answer;
        return answer.finally(() => sleep(this.world.clock, chainLagMs));
      },
    };
  }

  #logger(process: MeshProcess): Logger {
    const { trace, problem, isStrict } = this.world;
    const note =
      (level: string) =>
      (fields: unknown, message?: string): void => {
        if (!process.isAlive) return;
        const text = (): string => `${this.name} ${level}: ${message ?? ''} ${describe(fields)}`;
        trace(text);
        if (level === 'error' && isStrict && !process.hasFailedCommit && !isMeant(fields)) problem(text());
      };
    const silent = (): void => {};
    return {
      trace: silent,
      debug: note('debug'),
      info: note('info'),
      warn: note('warn'),
      error: note('error'),
    } as unknown as Logger;
  }
}

/** A test throws this into a program, which may log it as an error. */
export class InjectedFault extends Error {}

/** A node works as it should if it reports an injected fault, a killed signer, or that it refuses to be jammed. */
function isMeant(fields: unknown): boolean {
  const { alarm, err } = (fields ?? {}) as { alarm?: unknown; err?: unknown };
  return alarm === 'channel_jammed' || alarm === 'signer_unreachable' || err instanceof InjectedFault;
}

function describe(fields: unknown): string {
  if (typeof fields !== 'object' || fields === null) return String(fields);
  const { err, ...rest } = fields as { err?: unknown };
  const error =
    err instanceof Error ? `${err.stack}${err.cause instanceof Error ? `\n  because ${err.cause.stack}` : ''}` : '';
  const plain = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);
  return `${JSON.stringify(rest, plain)} ${error}`;
}
