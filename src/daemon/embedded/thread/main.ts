/**
 * Runs as the thread of `openNode`: a daemon without signals, variables or V8's flags, which belong to the app. An
 * uncaught error ends this thread at once, as it would end a daemon.
 */
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import { readSeed } from '../../../adapters/files/open-seed.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { createLogger } from '../../../adapters/process/pino-logger.ts';
import { packageVersion } from '../../../adapters/process/version.ts';
import type { RateSource } from '../../../lightning/rates/rate.ts';
import { ConfigError, loadConfig } from '../../config/config.ts';
import { functionSources } from '../../config/rate-functions.ts';
import { runDaemon } from '../../run-daemon.ts';
import { startNode } from '../../start-node.ts';
import type { RateReply, ThreadData, ToApp, ToThread } from '../messages.ts';
import { endingOf } from './endings.ts';
import { ThreadServer } from './thread-server.ts';

/** Makes the sources that ask the app's functions for exchange rates. Those run in the app's thread. */
function appRateSources(port: MessagePort, count: number): RateSource[] {
  const waiting = new Map<number, (reply: RateReply) => void>();
  let nextId = 0;
  if (count > 0)
    port.on('message', (message: ToThread) => message.type === 'rate' && waiting.get(message.id)?.(message));
  return functionSources(count, async (index, currency, signal) => {
    const id = nextId++;
    signal.addEventListener('abort', () => waiting.delete(id));
    port.postMessage({ type: 'askRate', id, index, currency } satisfies ToApp, []);
    const { answer } = await new Promise<RateReply>((resolve) => waiting.set(id, resolve));
    if (typeof answer === 'string') throw new Error(answer);
    return answer;
  });
}

async function run(port: MessagePort, { options, hasLog, rateFunctions }: ThreadData): Promise<void> {
  const { dataDir, passphrase, restoreSeedFile, restoreBackupFile, rescanFrom, rescanGap, ...settings } = options;
  const post = (message: ToApp): void => port.postMessage(message, []);
  const { config, warnings } = loadConfig({ dataDir, options: settings, passphrase });
  if (config.tower.only) throw new ConfigError(['tower.only: a tower without a node runs only as `runneld`']);
  const logger = createLogger(config.log, { write: (line) => void (hasLog && post({ type: 'log', line })) });
  for (const warning of warnings) logger.warn(warning);
  const stopping = new AbortController();
  let server: ThreadServer | undefined;
  port.on('message', (message: ToThread) => {
    if (message.type === 'stop') stopping.abort();
    else if (message.type !== 'rate') server?.receive(message);
  });
  await runDaemon({
    config,
    logger,
    version: packageVersion(),
    startNode: (given, log, signal, files) => startNode(given, log, signal, files, appRateSources(port, rateFunctions)),
    recovery: {
      ...(restoreSeedFile !== undefined && { seedWords: userPath(restoreSeedFile) }),
      ...(restoreBackupFile !== undefined && { backup: userPath(restoreBackupFile) }),
      rescanFrom,
      rescanGap,
    },
    signal: stopping.signal,
    systemd: { ready: () => post({ type: 'serving' }), status() {}, stopping: async () => {} },
    // The file of a folder that `runneld` also uses may name a port. That alone opens none in an app.
    hasApiPort: settings.apiPort !== undefined || (settings.remote?.listen?.length ?? 0) > 0,
    serve(api, { events, up }) {
      // `runDaemon` rejects with the reason if the node does not come up.
      up.then(() => post({ type: 'up' })).catch(() => {});
      return (server = new ThreadServer({ api, events, logger, post, seedWords: () => readSeed(config).mnemonic }));
    },
  });
}

if (parentPort !== null) {
  const failure = await run(parentPort, workerData as ThreadData).then(() => undefined, endingOf);
  parentPort.postMessage({ type: 'ended', failure } satisfies ToApp, []);
  // In a worker, this ends only the thread.
  process.exit();
}
