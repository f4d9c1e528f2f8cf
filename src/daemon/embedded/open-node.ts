/// <reference lib="esnext.disposable" preserve="true" />
/** A Lightning node inside an app: `import { openNode } from 'runnel/node'`. */
import { userPath } from '../../adapters/files/paths.ts';
import { ApiError } from '../../api/api-error.ts';
import { RESTORE_GAP } from '../../bitcoin/wallet/restore-reach.ts';
import type { Client } from '../../sdk/client/client.ts';
import { splitRateOptions } from '../config/rate-functions.ts';
import { NodeThread } from './node-thread.ts';
import type { NodeOptions } from './options.ts';
import { untilUp } from './until-up.ts';

export { ApiError, ConnectionError, type ErrorKind } from '../../api/api-error.ts';
export type { EventSubscription, EventType, Input, NodeEvent, Output } from '../../sdk/client/client.ts';
export type {
  ChannelDecision,
  ChannelRequest,
  ForwardDecision,
  Hook,
  InterceptedForward,
} from '../../sdk/client/client.ts';
export type { RateFunction, RateOptions } from '../config/rate-functions.ts';
export type { NodeOptions, Settings } from './options.ts';

/** The client of `runnel/client` for a node in a thread of this process. It keeps the process alive until it is closed. */
export interface EmbeddedNode extends Client, AsyncDisposable {
  /** The data folder, as an absolute path. */
  readonly dataDir: string;
  /** Resolves when the node has caught up with its chain. It matters only with `waitForChain: false`. */
  readonly ready: Promise<void>;
  /** Resolves when the node has stopped in order. Rejects with `ApiError` if it has failed, as with a broken disk. */
  readonly closed: Promise<void>;
  /**
   * Without an argument, stops the node and resolves when its folder is free; its channels stay open. With an input, it
   * is the API's method that closes a channel.
   */
  close: Client['close'] & (() => Promise<void>);
  /** Returns the 24 words of the seed, with spaces between them. Whoever knows them can take all the node's money. */
  seedWords(): Promise<string>;
}

/**
 * Starts the node of a data folder in a worker thread, and resolves when it has caught up with its chain. A new folder
 * gets a new seed. Rejects with `ApiError`, such as `config_invalid`, `storage_locked` or `wrong_passphrase`.
 */
export async function openNode(options: NodeOptions): Promise<EmbeddedNode> {
  checkOptions(options);
  const { waitForChain = true, chainTimeoutSeconds = 60, onProgress, signal, logTo, rates, ...settings } = options;
  signal?.throwIfAborted();
  const dataDir = userPath(options.dataDir);
  const split = splitRateOptions(rates);
  const plain = { ...settings, ...(split.settings !== undefined && { rates: split.settings }), dataDir };
  const thread = new NodeThread(plain, logTo ?? (options.log && process.stdout), split.functions);
  const giveUp = (): Promise<void> => thread.stop().catch(() => {});
  signal?.addEventListener('abort', giveUp);
  try {
    // The API's schemas are loaded while the thread starts.
    const [{ threadClient }] = await Promise.all([import('./thread-client.ts'), thread.serving]);
    const client = threadClient(thread);
    if (waitForChain) await untilUp(thread.up, client, chainTimeoutSeconds * 1_000, onProgress);
    signal?.throwIfAborted();
    const close = (...args: [] | Parameters<Client['close']>) =>
      args.length === 0 ? thread.stop() : client.close(...args);
    return {
      ...client,
      dataDir,
      ready: thread.up,
      closed: thread.ended,
      close: close as EmbeddedNode['close'],
      seedWords: async () => String(await thread.ask({ type: 'seedWords' })),
      [Symbol.asyncDispose]: () => thread.stop(),
    };
  } catch (error) {
    await giveUp();
    throw signal?.aborted === true ? signal.reason : error;
  } finally {
    signal?.removeEventListener('abort', giveUp);
  }
}

/** Checks the options that are no settings. They may come from JavaScript, or from variables that are not set. */
function checkOptions(options: NodeOptions): void {
  const { dataDir, waitForChain, chainTimeoutSeconds, onProgress, signal, logTo, rates, ...rest } = { ...options };
  const expect = (name: string, value: unknown, isRight: boolean, what: string): void => {
    if (value !== undefined && !isRight) throw new ApiError('invalid', 'config_invalid', `${name}: expected ${what}`);
  };
  const isText = (value: unknown): boolean => typeof value === 'string' && value !== '';
  expect('dataDir', dataDir ?? '', isText(dataDir), "a path, as in openNode({ dataDir: './lightning' })");
  for (const name of ['passphrase', 'restoreSeedFile', 'restoreBackupFile'] as const)
    expect(name, rest[name], isText(rest[name]), 'text that is not empty');
  for (const [name, least, most] of [
    ['rescanFrom', 0, 999_999_999],
    ['rescanGap', RESTORE_GAP, 9_999_999],
  ] as const) {
    const value = rest[name] ?? NaN;
    const isRight = Number.isInteger(value) && value >= least && value <= most;
    expect(name, rest[name], isRight, `a whole number from ${least} to ${most}`);
  }
  expect('waitForChain', waitForChain, typeof waitForChain === 'boolean', 'true or false');
  expect('chainTimeoutSeconds', chainTimeoutSeconds, Number(chainTimeoutSeconds) > 0, 'a number above 0');
  expect('onProgress', onProgress, typeof onProgress === 'function', 'a function');
  expect('signal', signal, typeof signal?.throwIfAborted === 'function', 'an AbortSignal');
  expect('logTo', logTo, typeof logTo?.write === 'function', 'an object with `write`, such as process.stderr');
  expect('rates', rates, isData(splitRateOptions(rates).settings), 'functions in a list, as in { sources: [rateOf] }');
  for (const [name, value] of Object.entries(rest))
    expect(name, value, isData(value), 'a setting of the node, which is plain data');
}

function isData(value: unknown): boolean {
  try {
    structuredClone(value);
    return true;
  } catch {
    return false;
  }
}
