/** Serves Runnel's API for a node of another implementation, once that node answers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadOrCreateToken, removeApiFile, writeApiFile } from '../../../../adapters/files/access.ts';
import { createLogger } from '../../../../adapters/process/pino-logger.ts';
import { packageVersion } from '../../../../adapters/process/version.ts';
import { ApiError } from '../../../../api/errors.ts';
import { EventHub, type NodeEvent } from '../../../../api/events.ts';
import { startApiServer } from '../../../../daemon/http/server.ts';
import { methodNames, type Api, type MethodName } from '../../../../features/all/contract.ts';
import type { Adapter, Methods } from './adapter.ts';
import { channelMethods } from './channel-methods.ts';
import { Names } from './names.ts';
import { nodeMethods } from './node-methods.ts';
import { paymentMethods } from './payment-methods.ts';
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

/** Answers the core of Runnel's API for a node of another implementation, and refuses the rest by name. */

interface AnyMethod {
  readonly takes: readonly string[];
  readonly answer: (input: never) => Promise<unknown>;
}

export function adapterApi(adapter: Adapter): Api {
  const { alias, title, commandPath } = adapter;
  const methods: Methods = { ...nodeMethods(adapter), ...channelMethods(adapter), ...paymentMethods(adapter) };
  const refusal = (what: string, offered: string): ApiError =>
    new ApiError('refused', 'not_offered', `${alias} runs ${title}, for which Runnel does not offer ${what}`, {
      hint: `${offered}; for more, use ${title}'s own command line: ${commandPath}`,
    });
  const answerOf = (name: MethodName) => async (input: object) => {
    const method = methods[name] as AnyMethod | undefined;
    if (method === undefined) throw refusal(`\`${name}\``, `it offers ${Object.keys(methods).sort().join(', ')}`);
    const given = Object.entries(input).flatMap(([field, value]) => (value === undefined ? [] : [field]));
    const unknown = given.filter((field) => !method.takes.includes(field));
    if (unknown.length > 0) throw refusal(`\`${name}\` with ${unknown.join(', ')}`, 'leave that out');
    return method.answer(input as never);
  };
  return Object.fromEntries(methodNames.map((name) => [name, answerOf(name)])) as unknown as Api;
}
