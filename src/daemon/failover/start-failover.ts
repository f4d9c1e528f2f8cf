/** Starts a daemon that follows a node's log in PostgreSQL, and runs the node whenever it leads. */
import { HttpChainRpc } from '../../adapters/bitcoind/rpc.ts';
import { lockDataFolder } from '../../adapters/files/lock.ts';
import { TLS_ADVICE, tlsSettingsOf } from '../../adapters/postgres/tls-settings.ts';
import { checkBackend } from '../../bitcoin/chain/backend.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { NODE_MIGRATIONS } from '../../features/all/node.ts';
import { TWO_STATES } from '../../features/failover/advice.ts';
import { Failover, type Fitness } from '../../features/failover/failover.ts';
import { messageOf } from '../../features/failover/host.ts';
import { LogError } from '../../features/failover/log-store.ts';
import { lookIfSafe, moveToLog } from '../../features/failover/move.ts';
import type { Lead } from '../../features/failover/term.ts';
import { WorkingCopy } from '../../features/failover/working-copy.ts';
import { connectChain, rpcOptions, wantedChain } from '../chain-connection.ts';
import { ConfigError, type Config } from '../config/config.ts';
import { logCrypto } from '../crypto-notice.ts';
import { loggedEvents } from '../event-log.ts';
import type { RunningNode, StartNode } from '../facade.ts';
import { failoverMetrics } from '../failover-metrics.ts';
import { loadSigner } from '../load-signer.ts';
import { originOfSeed } from '../made-seed.ts';
import { addDiskMetrics, Metrics } from '../metrics.ts';
import type { Lent } from '../start-node.ts';
import { Front } from './front.ts';
import { openHost, openLog, type OpenHost } from './open-host.ts';

/** The API answers after this time at the latest. A daemon that will lead at once has its node by then. */
const FIRST_ROLE_MS = 1_500;
/** A node that takes longer to stop would keep its daemon from following the log, so the process ends then. */
const STOP_DEADLINE_MS = 20_000;

export async function startFailover(
  [config, logger, signal, files = {}]: Parameters<StartNode>,
  startLent: (lent: Lent, signal: AbortSignal) => Promise<RunningNode>,
): Promise<RunningNode> {
  if ((files.backup ?? files.rescanFrom ?? files.rescanGap) !== undefined) {
    throw new ConfigError([
      'a backup cannot be restored, nor the chain rescanned, while postgres.url is set. A standby needs neither. ' +
        'Otherwise, stop all daemons of this node, restore or rescan on SQLite alone, and then run `runnel ' +
        'move-to-postgres`',
    ]);
  }
  const { weakness } = tlsSettingsOf(config.postgres.url ?? '');
  if (weakness !== undefined) logger.warn(`${weakness}: ${TLS_ADVICE}`);
  // A standby must learn of a missing login now, and not when it has to take over.
  const bitcoind = config.chain.backend === 'p2p' ? undefined : connectChain(config, logger, () => undefined);
  const lock = lockDataFolder(config.dataDir);
  let opened: OpenHost | undefined;
  const release = (): void => {
    opened?.close();
    lock.release();
  };
  let loaded: Lent['loaded'];
  try {
    loaded = await loadSigner(config, files, logger, async () => {
      if (files.seedWords === undefined) await requireNoLogs(config);
      await bitcoind?.checkBeforeSeed();
    });
    opened = openHost(config, loaded.signer, logger.child({ component: 'failover' }), { isDaemon: true });
    await beginIfNew(opened, loaded);
    signal?.throwIfAborted();
  } catch (error) {
    release();
    throw error;
  } finally {
    bitcoind?.close();
  }
  logCrypto(logger);
  const host = opened;
  const events = loggedEvents(logger);
  const stopping = new AbortController();
  const first = Promise.withResolvers<RunningNode>();

  async function runNode({ database, gate, signal: over }: Lead): Promise<void> {
    // The log holds the past of the seed, so its words ask for no search of the chain.
    const lent = { database, gate, events, archive: host.archive, loaded: { ...loaded, origin: 'found' as const } };
    const isOver = new Promise<void>((resolve) => over.addEventListener('abort', () => resolve()));
    let node: RunningNode | undefined;
    try {
      node = await startLent(lent, over);
      over.throwIfAborted();
      front.node = node;
      first.resolve(node);
      // Without a standby that could do better, the handover is refused, and the node goes on waiting here.
      const handOver = (): Promise<unknown> => failover.handOver(stopping.signal).catch(() => {});
      watchStart(node, { clock: host.clock, signal: over }, handOver).catch(() => {});
      await Promise.race([node.failed, isOver]);
    } catch (error) {
      if (!over.aborted) throw error;
    } finally {
      front.node = undefined;
      if (node !== undefined) await stopInTime(node);
    }
  }

  const failover: Failover = new Failover(host, runNode, fitnessOf(config, host.clock));
  const front = new Front({ config, failover, host, events, signer: loaded.signer, stopping: stopping.signal });
  const syncing = host.archive.run(stopping.signal);
  const running = failover
    .run(stopping.signal, () => front.update())
    .finally(async () => {
      // The archive may be written only while the folder is locked.
      stopping.abort();
      await syncing;
      release();
    });
  const failed = running.then(() => new Promise<never>(() => {}));
  // A caller need not wait for `failed`. Without this handler its rejection would end the process.
  failed.catch(() => {});
  const metrics = new Metrics(failoverMetrics);
  addDiskMetrics(metrics.registry, config.dataDir);
  const node = await answerWithin(systemClock, FIRST_ROLE_MS, Promise.race([first.promise, failed]));
  return {
    api: front.api,
    events,
    tokens: front.tokens,
    async metrics() {
      const [own, ofNode] = await Promise.all([metrics.scrape(failover.status), front.node?.metrics()]);
      return { ...own, text: own.text + (ofNode?.text ?? '') };
    },
    // A node whose term ends while it starts is no reason for the daemon to end.
    up: node?.up.catch(() => {}) ?? Promise.resolve(),
    startup: () => front.startup(),
    sync: async () => front.node?.sync?.(),
    lnd: () => front.node?.lnd?.(),
    failover: () => failover.status,
    get premises() {
      return front.node?.premises ?? { config, light: undefined };
    },
    failed,
    stop() {
      stopping.abort();
      return running.catch(() => {});
    },
  };
}

async function stopInTime(node: RunningNode): Promise<void> {
  const stopped = node.stop().then(() => true);
  if ((await answerWithin(systemClock, STOP_DEADLINE_MS, stopped)) === undefined)
    throw new Error(`the node did not stop within ${STOP_DEADLINE_MS / 1_000} s, so the daemon exits; the log is safe`);
}

/** A standby whose seed was forgotten must not become a node of its own. */
async function requireNoLogs(config: Config): Promise<void> {
  const store = openLog(config, '');
  try {
    await lookIfSafe({ store });
    if (!(await store.hasLogs())) return;
  } finally {
    store.close();
  }
  throw new ConfigError([
    `${config.dataDir} has no seed, and PostgreSQL at ${store.place} holds a node: for a standby, copy that node's ` +
      'file `seed` here, or add --restore-seed with its words; for another node, run `runnel init` first',
  ]);
}

/**
 * Refuses a server that cannot be used as it is set up, and begins the log of a node that has never run. A server that
 * does not answer is waited for, unless the folder is not a working copy yet.
 */
async function beginIfNew(host: OpenHost, { signer, origin }: Lent['loaded']): Promise<void> {
  if (origin === 'new') originOfSeed(host.folder.open(), signer.node.nodeId, origin);
  const { database } = host.folder;
  const isAlone = database !== undefined && WorkingCopy.of(database) === undefined;
  const view = await lookIfSafe(host).catch((error: unknown) => {
    if (isAlone || !(error instanceof LogError) || error.code !== 'postgres_unreachable') throw error;
  });
  if (!isAlone) return;
  const lease = view?.head?.lease;
  if (database.get("SELECT 1 FROM sqlite_schema WHERE name = 'channels'") === undefined) {
    if (lease === undefined) await moveToLog(host, database);
    return;
  }
  // Only the owner knows whether a folder with a past is the node's latest, and whether the URL is the right one.
  if (lease === 'held' || lease === 'free') throw new ConfigError([TWO_STATES]);
  throw new ConfigError([
    `postgres.url is set, but this node runs on SQLite alone, and PostgreSQL at ${host.store.place} holds no current ` +
      'log of it: if the node last ran from this folder, run `runnel move-to-postgres`, or remove the setting',
  ]);
}

// Finds out whether this machine could run the node, before it takes over and afterwards.

const ASK_INTERVAL_MS = 2_000;
const ANSWER_MS = 3_000;
/** An older answer says nothing, as after a time in which this machine has led. */
const OLDEST_ANSWER_MS = 15_000;
/** A node whose start makes no progress for this long is stuck. */
const STUCK_MS = 30_000;

function fitnessOf(config: Config, clock: Clock): Fitness {
  // A light node knows its peers only once it runs.
  const chainProblem = config.chain.backend === 'p2p' ? async () => undefined : cached(() => askChain(config), clock);
  return { versionProblem, chainProblem };
}

export function versionProblem(database: Database): string | undefined {
  if (database.get("SELECT name FROM sqlite_schema WHERE name = 'migrations'") === undefined) return undefined;
  const unknown = database
    .all<{ component: string; sequence: number; name: string }>('SELECT component, sequence, name FROM migrations')
    .find(
      ({ component, sequence, name }) =>
        component in NODE_MIGRATIONS && NODE_MIGRATIONS[component]?.[sequence]?.name !== name,
    );
  return (
    unknown &&
    `a newer version of Runnel has migrated the tables (${unknown.component}: '${unknown.name}'), so this machine ` +
      'could not run the node: upgrade it'
  );
}

/** Calls `onStuck` each time that a node which is not up says the same twice. Resolves when it is up, or stops. */
export async function watchStart(
  node: Pick<RunningNode, 'startup'>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  onStuck: () => Promise<unknown>,
): Promise<void> {
  for (let last: string | undefined; !signal.aborted; await sleep(clock, STUCK_MS, signal)) {
    const doing = await node.startup();
    if (doing === undefined) return;
    if (doing === last) await onStuck();
    last = doing;
  }
}

async function askChain(config: Config): Promise<string | undefined> {
  const rpc = new HttpChainRpc({ ...rpcOptions(config), timeoutMs: ANSWER_MS });
  const lack = await checkBackend(rpc, wantedChain(config)).then(
    ({ initialblockdownload }) =>
      initialblockdownload && config.network !== 'regtest'
        ? 'bitcoind is still in its initial block download'
        : undefined,
    messageOf,
  );
  rpc.close();
  return lack && `this machine cannot take over without its chain backend: ${lack}`;
}

/** Gives the last answer at once and asks again in the background, so that a backend that hangs delays no look. */
function cached<T>(ask: () => Promise<T>, clock: Clock): () => Promise<T> {
  let last: { readonly answer: T; readonly atMs: number } | undefined;
  let asking: Promise<T> | undefined;
  const refresh = (): Promise<T> =>
    (asking ??= ask().then((answer) => {
      [last, asking] = [{ answer, atMs: clock.now() }, undefined];
      return answer;
    }));
  return async () => {
    const ageMs = Math.abs(clock.now() - (last?.atMs ?? 0));
    if (last === undefined || ageMs >= OLDEST_ANSWER_MS) return refresh();
    if (ageMs >= ASK_INTERVAL_MS) void refresh();
    return last.answer;
  };
}
