/** Runs a daemon of the cluster: a `runneld` process with its data folder, and the typed client of its API. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createActor, waitFor, type ActorRefFrom } from 'xstate';
import { API_FILE, removeApiFile } from '../../adapters/files/access.ts';
import { createClient, findApi, type Client } from '../../sdk/client/client.ts';
import type { ChainProcess } from './chain-process.ts';
import type { ChainBackend, Implementation } from './choices.ts';
import { nodeLifeMachine, nodeStateOf, type NodeLifeEvent, type NodeState } from './node-life.ts';
import { ProcessFailedError, type ManagedProcess, type ProcessGroup, type ProcessOptions } from './process.ts';
import { waitUntil, WaitTimeoutError } from './wait.ts';

const START_TIMEOUT_MS = 60_000;
/** Java starts slowly, and another implementation answers only once it has read the chain. */
const FOREIGN_START_TIMEOUT_MS = 240_000;
/** The daemons ask the chain for blocks at this interval. It is short, since the chain is on the same machine. */
const CHAIN_POLL_MS = 100;

/** The address of a daemon's API, and the token for it. */
export type ApiPlace = NonNullable<ReturnType<typeof findApi>>;

export interface DaemonOptions {
  readonly name: string;
  readonly dataDir: string;
  readonly logPath: string;
  /** The port for connections from peers, or from the nodes of a tower. */
  readonly port: number;
  /** The port of the API. With 0, any free port is used. */
  readonly apiPort: number;
  readonly chain: ChainProcess;
  readonly chainBackend?: ChainBackend | undefined;
  /** The interval at which the daemon asks the chain for blocks. */
  readonly chainPollMs?: number;
  /** With this, the process is an adapter that runs another implementation and answers Runnel's API for it. */
  readonly implementation?: Implementation | undefined;
  /** With this, the process is the gateway of a stand-in. */
  readonly gateway?: (Pick<ProcessOptions, 'onChannel'> & Record<'standsFor' | 'nodeKey', string>) | undefined;
}

export abstract class DaemonProcess<Options extends DaemonOptions = DaemonOptions> {
  readonly options: Options;
  readonly #life: ActorRefFrom<typeof nodeLifeMachine>;
  #process: ManagedProcess | undefined;
  #api: ApiPlace | undefined;
  #client: Client | undefined;

  /** `flags` make the daemon what it is, beside those for its folder, API and chain. Each start asks for them. */
  protected constructor(group: ProcessGroup, options: Options, flags: () => readonly string[]) {
    this.options = options;
    this.#life = createActor(nodeLifeMachine, {
      input: {
        run: async () => {
          this.#process = spawnDaemon(group, options, flags());
          await this.#process.ended;
          return this.#process.failure();
        },
        answer: () =>
          this.#waitForApi().catch((error: unknown) => {
            if (!(error instanceof WaitTimeoutError)) throw error;
            // Only the log shows how far the start has come.
            throw new ProcessFailedError(options.name, `did not come up: ${error.message}`, options.logPath);
          }),
        terminate: () => void this.process.stop(),
        kill: () => this.process.killNow(),
      },
    });
    this.#life.start();
  }

  get name(): string {
    return this.options.name;
  }

  get state(): NodeState {
    return nodeStateOf(this.#life.getSnapshot());
  }

  get process(): ManagedProcess {
    return this.started(this.#process);
  }

  /** The address of the daemon's API, or the last one if the daemon is down, and the token. */
  get api(): ApiPlace {
    return this.started(this.#api);
  }

  get client(): Client {
    return this.started(this.#client);
  }

  get apiPort(): number {
    return Number(new URL(this.api.url).port);
  }

  /** Calls `listener` after each change of the state. The returned function ends this. */
  onChange(listener: (state: NodeState) => void): () => void {
    let before = nodeStateOf(this.#life.getSnapshot());
    const { unsubscribe } = this.#life.subscribe((snapshot) => {
      const state = nodeStateOf(snapshot);
      if (state === before) return;
      before = state;
      listener(state);
    });
    return unsubscribe;
  }

  /**
   * Starts the daemon with the same folder and ports. If it is running, it first ends in order. Resolves once the daemon
   * answers, or once it is down because somebody stopped it meanwhile. Throws if the daemon cannot start.
   */
  async restart(): Promise<void> {
    await this.#command('restart');
    const { failure } = this.#life.getSnapshot().context;
    if (failure !== undefined) throw failure;
  }

  /**
   * Ends the daemon in order, if it runs. Resolves when it is down, or when it is up again because somebody restarted it
   * meanwhile.
   */
  stop(): Promise<void> {
    return this.#command('stop');
  }

  /** Kills the daemon, as in a crash. Resolves like `stop`. */
  kill(): Promise<void> {
    return this.#command('kill');
  }

  /** Says what a daemon whose API answers still waits for, or returns undefined once it does its work. */
  protected abstract lack(client: Client): Promise<string | undefined>;

  async #command(type: NodeLifeEvent['type']): Promise<void> {
    this.#life.send({ type });
    await waitFor(this.#life, (snapshot) => snapshot.hasTag('settled'));
  }

  protected started<Value>(value: Value | undefined): Value {
    if (value === undefined) throw new TypeError(`${this.name} has not been started`);
    return value;
  }

  async #waitForApi(): Promise<void> {
    const { dataDir, name, implementation } = this.options;
    const timeoutMs = implementation === undefined ? START_TIMEOUT_MS : FOREIGN_START_TIMEOUT_MS;
    const { process } = this;
    await waitUntil(`${name} answers`, timeoutMs, () => {
      process.assertRunning();
      return existsSync(join(dataDir, API_FILE)) ? undefined : `${dataDir} has no ${API_FILE} yet`;
    });
    const api = findApi(dataDir);
    if (api === undefined) throw process.failure();
    const client = createClient(api);
    await waitUntil(`${name} takes part`, START_TIMEOUT_MS, () => {
      process.assertRunning();
      return this.lack(client);
    });
    this.#api = api;
    this.#client = client;
  }
}

function spawnDaemon(group: ProcessGroup, options: DaemonOptions, flags: readonly string[]): ManagedProcess {
  const { name, dataDir, logPath, apiPort, chain, chainBackend, chainPollMs = CHAIN_POLL_MS, implementation } = options;
  // A daemon that was killed has left its file, which could be mistaken for the new one's.
  removeApiFile(dataDir);
  const backend =
    chainBackend !== 'p2p'
      ? {
          '--chain-rpc-url': chain.url,
          '--chain-rpc-cookie-file': chain.cookieFile,
          '--chain-poll-interval-ms': chainPollMs,
        }
      : { '--chain-backend': 'p2p', '--chain-peers': `127.0.0.1:${chain.p2pPort}` };
  const config = {
    '--datadir': dataDir,
    '--network': 'regtest',
    '--api-port': apiPort,
    ...backend,
  };
  const args = Object.entries(config).flatMap(([flag, value]) => [flag, String(value)]);
  if (options.gateway !== undefined) {
    const { nodeKey, onChannel } = options.gateway;
    return group.start({ name, program: 'gateway', args: [nodeKey, ...args, ...flags], logPath, onChannel });
  }
  const program = implementation === undefined ? 'runneld' : 'adapter';
  return group.start({ name, program, args: [...args, ...flags], logPath });
}
