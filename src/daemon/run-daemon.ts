/**
 * Runs the daemon around a node: it starts the node, serves the API, stops both in order, and says clearly what went
 * wrong.
 */
import { mkdirSync } from 'node:fs';
import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { loadOrCreateToken, removeApiFile, writeApiFile } from '../adapters/files/access.ts';
import { setLogLevel } from '../adapters/process/pino-logger.ts';
import type { Logger } from '../common/logging.ts';
import { during } from '../common/runtime/activity.ts';
import { systemClock, type Clock } from '../common/runtime/clock.ts';
import type { Api } from '../features/all/contract.ts';
import { servesLnd } from '../features/lnd/contract.ts';
import type { Config } from './config/config.ts';
import { apiOf, type Place } from './daemon-api.ts';
import { examine } from './doctor/examine.ts';
import type { RecoveryFiles, RunningNode, StartNode } from './facade.ts';
import type { ApiServer } from './http/server.ts';
import type { RemoteAccess } from './http/tls-listeners.ts';
import type { LndPorts } from './lnd/open-lnd.ts';
import { PauseWatch } from './pause-watch.ts';
import { listenersOf, withPortObstacle } from './port-obstacle.ts';
import type { SystemdNotices } from './systemd-notices.ts';

/** An orderly stop may take this long. After it the process ends, as in a crash. */
const STOP_DEADLINE_MS = 20_000;

/** systemd is told this often how far the start has come. */
const STATUS_MS = 2_000;

export interface DaemonOptions {
  readonly config: Config;
  readonly logger: Logger;
  readonly version: string;
  readonly startNode: StartNode;
  readonly recovery?: RecoveryFiles;
  /** Aborted when the process is asked to end. */
  readonly signal: AbortSignal;
  readonly systemd: Pick<SystemdNotices, 'ready' | 'status' | 'stopping'>;
  /** False for a node that serves no API over HTTP. */
  readonly hasApiPort?: boolean;
  /** Serves the API in a further way. Its result is closed before the node stops. */
  readonly serve?: (api: Api, node: RunningNode) => Server;
}

interface Server {
  close(): Promise<void>;
}

/**
 * Runs a node and its API until the process is asked to end, the API is asked to stop, or the node fails. Resolves
 * after an orderly stop. Rejects with the error that kept the node from starting or made it end; a `RunnelError` has a
 * message for the user.
 */
export async function runDaemon(options: DaemonOptions): Promise<void> {
  try {
    await runNode(options);
  } catch (error) {
    const listeners = listenersOf(options.config).filter(
      ({ setting }) => options.hasApiPort !== false || setting !== 'api_port',
    );
    throw await withPortObstacle(error, listeners);
  }
}

async function runNode({
  config,
  logger,
  version,
  startNode,
  recovery,
  signal,
  systemd,
  hasApiPort = true,
  serve,
}: DaemonOptions): Promise<void> {
  // Only the owner may read the folder, since it holds the seed.
  mkdirSync(config.dataDir, { recursive: true, mode: 0o700 });
  const node = await startUnlessAborted({ config, logger, startNode, recovery, signal });
  if (node === undefined) return;
  const stopAsked = new AbortController();
  const pauses = new PauseWatch(logger);
  let server: ApiServer | undefined;
  let publicPort: Server | undefined;
  let further: Server | undefined;
  let lnd: LndPorts | undefined;
  let failure: { readonly error: unknown } | undefined;
  try {
    const place = (): Place => ({
      apiPort: server?.port ?? (hasApiPort ? config.apiPort : 0),
      ...(server?.remote && { remote: server.remote }),
    });
    if (servesLnd(config) && !config.tower.only)
      lnd = await (await import('./lnd/open-lnd.ts')).openLndPorts(config, () => node.lnd?.());
    const api = apiOf(node, {
      createmacaroon: lnd?.createmacaroon,
      version,
      logger,
      examine,
      setLogLevel: (level) => setLogLevel(logger, level),
      place,
      publicUrl: config.public.url,
      stop: () => stopAsked.abort(),
    });
    // The node holds the folder's lock now, so an address in the folder is that of a daemon that was killed.
    removeApiFile(config.dataDir);
    publicPort = await servePublic(api, node, { config, logger });
    if (hasApiPort) {
      server = await serveHttp(api, node, pauses, { config, logger, version });
      writeApiFile(config.dataDir, server.port);
    }
    further = serve?.(api, node);
    pauses.start();
    systemd.ready();
    const end = Promise.race([aborted(signal), aborted(stopAsked.signal), node.failed]);
    await showStart(node, systemd, Promise.race([node.up, end]));
    if (!signal.aborted && !stopAsked.signal.aborted) {
      systemd.status('up');
      logger.info(
        { url: server?.url, remote: server?.remote, dataDir: config.dataDir, network: config.network },
        'ready',
      );
    }
    await end;
    logger.info('stopping');
  } catch (error) {
    failure = { error };
  }
  pauses.stop();
  const told = systemd.stopping();
  try {
    await stopInOrder(config.dataDir, [server, publicPort, further, lnd], node);
  } catch (error) {
    // The first error matters to the user.
    if (failure === undefined) failure = { error };
    else logger.error({ err: error }, 'the node did not shut down cleanly');
  }
  await told;
  if (failure !== undefined) throw failure.error;
  logger.info('stopped');
}

async function serveHttp(
  api: Api,
  node: RunningNode,
  pauses: PauseWatch,
  { config, logger, version }: Pick<DaemonOptions, 'config' | 'logger' | 'version'>,
): Promise<ApiServer> {
  const token = loadOrCreateToken(config.dataDir, (problem) => logger.warn(problem));
  // A node without an API port need not load the server.
  const { startApiServer } = await import('./http/server.ts');
  const remote = await remoteAccess(config, systemClock);
  return startApiServer({
    api,
    events: node.events,
    async metrics() {
      const { contentType, text } = await during('/metrics', () => node.metrics());
      return { contentType, text: `${text}\n${await pauses.metrics()}` };
    },
    startup: () => node.startup(),
    token,
    limited: node.tokens,
    ...(remote && { remote }),
    origins: config.apiOrigins,
    port: config.apiPort,
    isTowerOnly: config.tower.only,
    version,
    logger: logger.child({ component: 'api' }),
  });
}

async function servePublic(
  api: Api,
  node: RunningNode,
  { config, logger }: Pick<DaemonOptions, 'config' | 'logger'>,
): Promise<Server | undefined> {
  const { listen } = config.public;
  if (listen === undefined) return undefined;
  const { openPublicPort } = await import('./public/public-port.ts');
  return openPublicPort(api, node.events, { ...config.public, listen }, logger.child({ component: 'public' }), () =>
    node.startup(),
  );
}

/** Starts the node. Returns undefined if the process was asked to end before the node was up. */
async function startUnlessAborted({
  config,
  logger,
  startNode,
  recovery,
  signal,
}: Pick<DaemonOptions, 'config' | 'logger' | 'startNode' | 'recovery' | 'signal'>): Promise<RunningNode | undefined> {
  // While the node waits for its chain, it has no timer or connection that keeps the process alive. This timer does.
  const alive = setInterval(() => {}, 60_000);
  try {
    return await startNode(config, logger, signal, recovery);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
    logger.info('stopped before the start was complete');
    return undefined;
  } finally {
    clearInterval(alive);
  }
}

/** Shows in `systemctl status` how far the node's start has come, until `isOver` settles. */
async function showStart(
  node: Pick<RunningNode, 'startup'>,
  systemd: DaemonOptions['systemd'],
  isOver: Promise<void>,
): Promise<void> {
  let isShown = true;
  const show = async (): Promise<void> => {
    const startup = await node.startup();
    if (isShown && startup !== undefined) systemd.status(startup);
  };
  void show();
  const timer = setInterval(() => void show(), STATUS_MS);
  try {
    await isOver;
  } finally {
    isShown = false;
    clearInterval(timer);
  }
}

/**
 * Stops the server before the node. So no request reaches a node that has stopped, and no client finds the address of a
 * server that has.
 */
async function stopInOrder(
  dataDir: string,
  servers: readonly (Server | undefined)[],
  node: RunningNode,
): Promise<void> {
  const stop = async (): Promise<void> => {
    removeApiFile(dataDir);
    await Promise.all(servers.map((server) => server?.close()));
    await node.stop();
  };
  let timer: NodeJS.Timeout | undefined;
  const deadline = new Promise<never>((_, reject) => {
    timer = setTimeout(
      () =>
        reject(
          new Error(
            `the node did not stop within ${STOP_DEADLINE_MS / 1_000} s, so it exits now; data on disk is safe`,
          ),
        ),
      STOP_DEADLINE_MS,
    );
  });
  try {
    await Promise.race([stop(), deadline]);
  } finally {
    clearTimeout(timer);
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Returns how other machines reach the API by this configuration, or undefined if they cannot. */
export async function remoteAccess(
  { remote, dataDir }: Pick<Config, 'remote' | 'dataDir'>,
  clock: Pick<Clock, 'now'>,
): Promise<RemoteAccess | undefined> {
  const { names, certificateFile, keyFile } = remote;
  const listen = remote.listen.flatMap((text) => fromHostPort(text) ?? []);
  if (listen.length === 0) return undefined;
  // Few nodes need this, and all are to start at once.
  const { certifiedNames, ownCertificate, readCertificate } = await import('./certificate.ts');
  const certified = certifiedNames(listen, names);
  return {
    listen,
    names: certified,
    credentials: () =>
      certificateFile !== undefined && keyFile !== undefined
        ? readCertificate(certificateFile, keyFile)
        : ownCertificate(dataDir, certified, clock.now()),
  };
}
