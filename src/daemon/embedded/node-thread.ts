/** Holds the app's end of the thread in which a node runs. This file needs no schemas, so the thread starts early. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { ApiError, ConnectionError } from '../../api/api-error.ts';
import { callRateFunction, type RateFunction } from '../config/rate-functions.ts';
import type { Failure, Request, ThreadData, ToApp, ToThread } from './messages.ts';
import type { NodeOptions, ThreadOptions } from './options.ts';

interface Pending {
  resolve(json: unknown): void;
  reject(error: unknown): void;
}

/** Hears the events of one subscription, and its end. An end that the app has asked for has no error. */
export interface Listener {
  onEvent(json: unknown): void;
  onEnd(error: ConnectionError | undefined): void;
}

export class NodeThread {
  /** The data folder as a URL, which errors have in place of an API's address. */
  readonly url: string;
  readonly #worker: Worker;
  readonly #logTo: NodeOptions['logTo'];
  readonly #rateFunctions: readonly RateFunction[];
  readonly #serving = Promise.withResolvers<void>();
  readonly #up = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<void>();
  readonly #pending = new Map<number, Pending>();
  readonly #listeners = new Map<number, Listener>();
  #nextId = 0;
  #isStopAsked = false;
  /** How the node has ended, as far as that is known. */
  #outcome: { readonly error: ApiError | undefined } | undefined;
  /** Set once the thread has ended. Each later request rejects with it. */
  #gone: ConnectionError | undefined;

  constructor(options: ThreadOptions, logTo: NodeOptions['logTo'], rateFunctions: readonly RateFunction[] = []) {
    this.url = pathToFileURL(options.dataDir).href;
    this.#logTo = logTo;
    this.#rateFunctions = rateFunctions;
    const workerData: ThreadData = { options, hasLog: logTo !== undefined, rateFunctions: rateFunctions.length };
    // The app's flags are not for this thread: with `--input-type`, Node.js would refuse to run a file.
    this.#worker = new Worker(threadFile(), { workerData, execArgv: [], stdout: true, stderr: true, name: 'runnel' });
    // Warnings of Node.js and of packages belong in the log, and not in the app's output.
    for (const output of [this.#worker.stdout, this.#worker.stderr])
      output.setEncoding('utf8').on('data', (text: string) => logTo?.write(text));
    this.#worker.on('message', (message: ToApp) => this.#receive(message));
    this.#worker.on('error', (cause) => (this.#outcome ??= { error: crash(String(cause), cause) }));
    this.#worker.on('exit', (status) => this.#end(status));
    // An app need not wait for these. Without a handler, their rejection would end its process.
    for (const promise of [this.serving, this.up, this.ended]) promise.catch(() => {});
  }

  /** Resolves when the node answers requests. */
  get serving(): Promise<void> {
    return this.#serving.promise;
  }

  /** Resolves when the node has caught up with its chain. */
  get up(): Promise<void> {
    return this.#up.promise;
  }

  /** Settles when the thread has ended and the folder is free. Rejects if the node has failed. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Resolves with the answer as JSON. Rejects with `ApiError`, or with the reason of a signal that is aborted. */
  ask(request: Request, signal?: AbortSignal): Promise<unknown> {
    return this.#ask(this.#nextId++, request, signal);
  }

  /** Resolves, once no event can be missed, with the function that ends the subscription. */
  async subscribe(query: string, listener: Listener): Promise<() => void> {
    const id = this.#nextId++;
    const cancel = (): void => void (this.#listeners.delete(id) && this.#post({ type: 'cancel', id }));
    this.#listeners.set(id, listener);
    await this.#ask(id, { type: 'subscribe', query }, undefined).catch((error: unknown) => {
      cancel();
      throw error;
    });
    return cancel;
  }

  /** Stops the node in order. Rejects if that fails, but not for a node that has ended already. */
  async stop(): Promise<void> {
    if (this.#gone !== undefined) return;
    this.#isStopAsked = true;
    this.#post({ type: 'stop' });
    await this.ended;
  }

  async #ask(id: number, request: Request, signal: AbortSignal | undefined): Promise<unknown> {
    signal?.throwIfAborted();
    if (this.#gone !== undefined) throw this.#gone;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const abort = (): void => {
      this.#post({ type: 'cancel', id });
      reject(signal?.reason);
    };
    this.#pending.set(id, { resolve, reject });
    this.#post({ id, ...request });
    signal?.addEventListener('abort', abort);
    try {
      return await promise;
    } finally {
      this.#pending.delete(id);
      signal?.removeEventListener('abort', abort);
    }
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message, []);
  }

  #receive(message: ToApp): void {
    switch (message.type) {
      case 'serving':
        return this.#serving.resolve();
      case 'up':
        return this.#up.resolve();
      case 'answer':
        return this.#pending.get(message.id)?.resolve(JSON.parse(message.json));
      case 'refusal':
        return this.#pending.get(message.id)?.reject(errorOf(message.failure));
      case 'event':
        return this.#listeners.get(message.id)?.onEvent(JSON.parse(message.json));
      case 'askRate':
        return void callRateFunction(this.#rateFunctions[message.index], message.currency)
          .then((answer) => this.#post({ type: 'rate', id: message.id, answer }))
          .catch((error: unknown) => this.#post({ type: 'rate', id: message.id, answer: String(error) }));
      case 'log':
        return void this.#logTo?.write(message.line);
      case 'ended':
        this.#outcome ??= { error: message.failure && errorOf(message.failure) };
    }
  }

  #end(status: number): void {
    const { error } = this.#outcome ?? { error: crash(`its thread ended with status ${status}`, undefined) };
    const message = error === undefined ? 'the node is closed' : `the node has failed: ${error.message}`;
    const more = { hint: '`openNode` opens it again', cause: error };
    const gone = (this.#gone = new ConnectionError('unreachable', this.url, message, more));
    const isAsked = this.#isStopAsked && error === undefined;
    for (const { reject } of this.#pending.values()) reject(gone);
    for (const listener of this.#listeners.values())
      listener.onEnd(isAsked ? undefined : new ConnectionError('stream_closed', this.url, message, more));
    this.#listeners.clear();
    for (const { reject } of [this.#serving, this.#up]) reject(error ?? gone);
    if (error === undefined) this.#ended.resolve();
    else this.#ended.reject(error);
  }
}

const errorOf = ({ kind, code, message, ...more }: Failure): ApiError => new ApiError(kind, code, message, more);

const crash = (reason: string, cause: unknown): ApiError =>
  new ApiError('internal', 'internal_error', `the node crashed because of a bug: ${reason}`, { cause });

/** Finds the compiled thread, also if this file runs uncompiled. A bundler would take `new URL(…)` for an asset. */
function threadFile(): string {
  // A bundle in CommonJS has no URL.
  const url: string | undefined = import.meta.url;
  const paths = url === undefined ? [] : ['programs', 'dist/programs'];
  const found = paths
    .map((path) => join(fileURLToPath(url), '../../../..', path, 'node-thread.js'))
    .find((path) => existsSync(path));
  if (found !== undefined) return found;
  throw new ApiError(
    'invalid',
    'not_compiled',
    "the file of the node's thread is missing: mark the package `runnel` as external in your bundler, or in a checkout " +
      'of Runnel, compile with `npm run build`',
  );
}
