/** Serves Runnel's API for a node of another implementation, once that node answers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadOrCreateToken, removeApiFile, writeApiFile } from '../../../../adapters/files/access.ts';
import { createLogger } from '../../../../adapters/process/pino-logger.ts';
import { packageVersion } from '../../../../adapters/process/version.ts';
import { ApiError } from '../../../../api/errors.ts';
import { EventHub, type NodeEvent } from '../../../../api/events.ts';
import { startApiServer } from '../../../../daemon/http/server.ts';
import type { Adapter } from './adapter.ts';
import { adapterApi } from './api.ts';
import { Names } from './names.ts';
import { Watcher } from './watcher.ts';

/** The node is asked at these intervals whether it has started, and then what has changed. */
const [START_POLL_MS, WATCH_MS] = [200, 1_000];

export interface ServeOptions extends Pick<
  Adapter,
  'title' | 'alias' | 'address' | 'commandPath' | 'driver' | 'blockHash' | 'stop'
> {
  /** The folder for the API's address and token. */
  readonly dataDir: string;
  readonly port: number;
}

/** Never resolves: the process ends with the node's. */
export async function serve({ dataDir, port, ...node }: ServeOptions): Promise<never> {
  const { driver, blockHash, title } = node;
  const logger = createLogger({ level: 'info', format: 'readable' }).child({ component: 'adapter' });
  const events = new EventHub();
  const publish = (event: NodeEvent): void => events.publish(event);
  const watcher = new Watcher({ driver, publish, blockHash });
  for (;;) {
    try {
      await watcher.look();
      break;
    } catch (error) {
      if (!(error instanceof ApiError) || error.code === 'foreign_answer') throw error;
      await sleep(START_POLL_MS);
    }
  }
  const server = await startApiServer({
    api: adapterApi({ ...node, names: new Names(driver), watcher, publish, apiPort: (): number => server.port }),
    events,
    metrics: () => Promise.reject(new ApiError('refused', 'not_offered', `Runnel has no metrics of ${title}`)),
    token: loadOrCreateToken(dataDir),
    port,
    version: packageVersion(),
    logger,
  });
  writeApiFile(dataDir, server.port);
  process.once('exit', () => removeApiFile(dataDir));
  logger.info({ url: server.url }, 'ready');
  for (;;) {
    await sleep(WATCH_MS);
    await watcher.look().catch((error: unknown) => logger.warn(`${title} was not watched: ${String(error)}`));
  }
}
