import { readFile } from 'node:fs/promises';
import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';
import { z } from 'zod';
import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import {
  ChainAnswerError,
  ChainForbiddenError,
  ChainLoginError,
  ChainRpcError,
  ChainStartingError,
  ChainUnavailableError,
} from '../../bitcoin/chain/errors.ts';
import { CallGatherer, type GatheredCall } from '../../bitcoin/chain/rpc-batch.ts';

/**
 * Identifies this node to bitcoind: by the cookie file that bitcoind writes at each start, or by a user and password
 * from its configuration.
 */
export type RpcCredentials = { readonly cookieFile: string } | { readonly user: string; readonly password: string };

export interface HttpRpcOptions {
  readonly host: string;
  readonly port: number;
  readonly credentials: RpcCredentials;
  /** The time limit of a whole call; 30 seconds by default. */
  readonly timeoutMs?: number;
  /** The maximum number of concurrent calls; 4 by default. */
  readonly maxConnections?: number;
}

/**
 * Bitcoin Core 32 allows 16 connections. With those of gossip a node takes seven at most, so two nodes leave room for
 * `bitcoin-cli`. Further calls wait here.
 */
const DEFAULT_MAX_CONNECTIONS = 4;
/**
 * Gossip has a client of its own with this many connections. So other calls never wait behind its lookups, neither here
 * nor in bitcoind.
 */
export const GOSSIP_CONNECTIONS = 3;
/** An unused connection is closed after this time, well before bitcoind closes it after 30 seconds. */
const IDLE_MS = 5_000;
/**
 * The largest answer that this node asks for is a block with all details of its transactions. It is below this limit.
 */
const MAX_ANSWER_BYTES = 64_000_000;
const DEFAULT_TIMEOUT_MS = 30_000;
const IN_WARMUP = -28;
const CLOSED = 'this node has closed the connection';

/** These calls are gathered into batches, since gossip and the mempool watch make many at once. */
const GATHERED: ReadonlySet<string> = new Set(['getblockchaininfo', 'getblockhash', 'gettxout', 'getrawtransaction']);

const answerSchema = z.object({
  result: z.unknown(),
  error: z.object({ code: z.number().int(), message: z.string() }).nullish(),
});
type Answer = z.infer<typeof answerSchema>;
const batchSchema = z.array(answerSchema.extend({ id: z.int() }));

interface HttpAnswer {
  readonly status: number;
  readonly parts: readonly Buffer[];
}

/**
 * Calls bitcoind's JSON-RPC over HTTP, on connections that stay open. Each start of bitcoind writes another cookie
 * file, so the file is read again when the server refuses its old content.
 */
export class HttpChainRpc implements ChainRpc {
  readonly #options: HttpRpcOptions;
  readonly #agent: Agent;
  readonly #gatherer = new CallGatherer((calls) => void this.#sendBatch(calls));
  readonly #underWay = new Set<ClientRequest>();
  #isClosed = false;
  #authorization: string | undefined;
  #nextId = 1;

  constructor(options: HttpRpcOptions) {
    this.#options = options;
    this.#agent = new Agent({
      keepAlive: true,
      timeout: IDLE_MS,
      maxSockets: options.maxConnections ?? DEFAULT_MAX_CONNECTIONS,
    });
  }

  /** Returns the result of a call. Rejects with `ChainRpcError`, `ChainUnavailableError` or `ChainAnswerError`. */
  call(method: string, params: readonly unknown[] = []): Promise<unknown> {
    return GATHERED.has(method) ? this.#gatherer.call(method, params) : this.#callAlone(method, params);
  }

  async callUnparsed(method: string): Promise<readonly Uint8Array[]> {
    const answer = await this.#send(method, { jsonrpc: '1.0', id: this.#nextId++, method, params: [] });
    const start = Buffer.concat(answer.parts, 32).toString('latin1');
    if (answer.status === 200 && /^\s*\{\s*"result"\s*:\s*\[/.test(start)) return answer.parts;
    // This is an error, or a proxy has put the fields into another order.
    return [Buffer.from(JSON.stringify(this.#resultIn(method, this.#jsonOf(method, answer)) ?? null))];
  }

  /** Closes the connections. Calls that wait for an answer reject, and so do later ones. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#underWay) call.destroy(new Error(CLOSED));
    this.#agent.destroy();
  }

  async #callAlone(method: string, params: readonly unknown[]): Promise<unknown> {
    return this.#resultIn(method, await this.#ask(method, { jsonrpc: '1.0', id: this.#nextId++, method, params }));
  }

  #resultIn(method: string, json: unknown): unknown {
    const answer = answerSchema.safeParse(json);
    if (!answer.success) throw this.#noAnswer(method, answer.error);
    return this.#resultOf(method, answer.data);
  }

  async #sendBatch(calls: readonly GatheredCall[]): Promise<void> {
    const [first] = calls;
    if (first === undefined) return;
    if (calls.length === 1) return void this.#callAlone(first.method, first.params).then(first.resolve, first.reject);
    const method = `${calls.length} calls, the first of them ${first.method},`;
    const byId = new Map(calls.map((call) => [this.#nextId++, call]));
    try {
      const requests = [...byId].map(([id, call]) => ({
        jsonrpc: '1.0',
        id,
        method: call.method,
        params: call.params,
      }));
      const found = batchSchema.safeParse(await this.#ask(method, requests));
      if (!found.success) throw this.#noAnswer(method, found.error);
      const answers = new Map(found.data.map((answer) => [answer.id, answer]));
      for (const [id, call] of byId) this.#settle(call, answers.get(id));
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
  }

  #settle(call: GatheredCall, answer: Answer | undefined): void {
    try {
      if (answer === undefined) throw this.#noAnswer(call.method, undefined);
      call.resolve(this.#resultOf(call.method, answer));
    } catch (error) {
      call.reject(error);
    }
  }

  /** Sends a request, and returns the JSON of its answer. */
  async #ask(method: string, request: object): Promise<unknown> {
    return this.#jsonOf(method, await this.#send(method, request));
  }

  async #send(method: string, request: object): Promise<HttpAnswer> {
    const body = JSON.stringify(request);
    const hadAuthorization = this.#authorization !== undefined;
    let answer = await this.#post(method, body, this.#authorization ?? (await this.#readAuthorization()));
    if (answer.status === 401 && hadAuthorization) {
      answer = await this.#post(method, body, await this.#readAuthorization());
    }
    if (answer.status === 401) throw this.#refused();
    return answer;
  }

  #jsonOf(method: string, { status, parts }: HttpAnswer): unknown {
    const body = Buffer.concat(parts).toString('utf8');
    if (status === 503) {
      throw new ChainUnavailableError(`${this.#where} is overloaded (${body.trim() || 'work queue depth exceeded'})`);
    }
    if (status === 403) {
      throw new ChainForbiddenError(
        `${this.#where} refuses this node: check rpcallowip and rpcwhitelist in bitcoin.conf`,
      );
    }
    try {
      return JSON.parse(body);
    } catch (cause) {
      const message = `${this.#where} answered ${method} with HTTP ${status} and no JSON: check that it is a bitcoind`;
      throw new ChainAnswerError(message, { method, status }, { cause });
    }
  }

  #noAnswer(method: string, cause: unknown): ChainAnswerError {
    const message = `${this.#where} did not answer ${method} with JSON-RPC: check that it is a bitcoind`;
    return new ChainAnswerError(message, { method }, { cause });
  }

  #resultOf(method: string, { error, result }: Answer): unknown {
    if (error === undefined || error === null) return result;
    if (error.code === IN_WARMUP) {
      throw new ChainStartingError(`${this.#where} is still starting: ${error.message}`, { method });
    }
    throw new ChainRpcError(error.code, error.message);
  }

  async #post(method: string, body: string, authorization: string): Promise<HttpAnswer> {
    // The other side may have just closed a connection that was kept open, so the call is tried again. Calls that make
    // blocks are not, since they must not run twice.
    const attempts = method.startsWith('generate') ? 1 : 2;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#postOnce(body, authorization);
      } catch (error) {
        if (attempt < attempts && error instanceof StaleConnectionError) {
          // The other unused connections may be just as dead, and the next attempt must not take one of them.
          for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
          continue;
        }
        if (error instanceof ChainAnswerError) throw error;
        const cause = error instanceof StaleConnectionError ? error.cause : error;
        const reason = cause instanceof Error ? cause.message : String(cause);
        // Bitcoin Core 32 disconnects a client that `rpcallowip` does not allow. Earlier versions respond with 403.
        const hint = isReset(cause) ? '; also check rpcallowip in bitcoin.conf' : '';
        const advice = `check that it runs, and that chain.rpc_url is right${hint}`;
        const message = `${this.#where} cannot be reached (${reason}): ${advice}`;
        throw new ChainUnavailableError(message, { method }, { cause });
      }
    }
  }

  #postOnce(body: string, authorization: string): Promise<HttpAnswer> {
    const { host, port, timeoutMs = DEFAULT_TIMEOUT_MS } = this.#options;
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return reject(new Error(CLOSED));
      const call = request({
        host,
        port,
        method: 'POST',
        path: '/',
        agent: this.#agent,
        signal: AbortSignal.timeout(timeoutMs),
        headers: {
          Authorization: authorization,
          'Content-Type': 'application/json',
          'Content-Length': Buffer.byteLength(body),
        },
      });
      this.#underWay.add(call);
      call.once('close', () => this.#underWay.delete(call));
      call.once('response', (response) => readAnswer(response).then(resolve, reject));
      call.once('error', (error: NodeJS.ErrnoException) => {
        const stale = call.reusedSocket && isReset(error);
        const timedOut = error.name === 'TimeoutError' || error.name === 'AbortError';
        const reported = timedOut ? new Error(`no answer within ${timeoutMs} ms`) : error;
        reject(stale ? new StaleConnectionError(error) : reported);
      });
      call.end(body);
    });
  }

  async #readAuthorization(): Promise<string> {
    const { credentials } = this.#options;
    const userAndPassword =
      'cookieFile' in credentials
        ? await readCookie(credentials.cookieFile)
        : `${credentials.user}:${credentials.password}`;
    this.#authorization = `Basic ${Buffer.from(userAndPassword).toString('base64')}`;
    return this.#authorization;
  }

  #refused(): ChainLoginError {
    const { credentials } = this.#options;
    const advice =
      'cookieFile' in credentials
        ? `check that ${credentials.cookieFile} is the cookie file of this bitcoind`
        : 'check that user and password match rpcuser and rpcpassword (or rpcauth) in bitcoin.conf';
    return new ChainLoginError(`${this.#where} does not accept the credentials: ${advice}`);
  }

  get #where(): string {
    return `the chain backend at ${this.#options.host}:${this.#options.port}`;
  }
}

/** Thrown when a connection that was kept open turned out to be closed. */
class StaleConnectionError extends Error {
  constructor(cause: Error) {
    super(cause.message, { cause });
  }
}

async function readCookie(path: string): Promise<string> {
  try {
    return (await readFile(path, 'utf8')).trim();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const advice =
      (cause as NodeJS.ErrnoException).code === 'EACCES'
        ? 'let this user read it (rpccookieperms in bitcoin.conf), or log in with chain.rpc_user and chain.rpc_password'
        : 'check that bitcoind runs, and that this file is in its data folder';
    const message = `the chain backend's cookie file cannot be read (${reason}): ${advice}`;
    throw new ChainUnavailableError(message, { path }, { cause });
  }
}

async function readAnswer(response: IncomingMessage): Promise<HttpAnswer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of response) {
    if (!(part instanceof Buffer)) throw new TypeError('a response arrives in buffers');
    size += part.length;
    if (size > MAX_ANSWER_BYTES) {
      response.destroy();
      throw new ChainAnswerError(`the chain backend's answer is longer than ${MAX_ANSWER_BYTES} bytes`);
    }
    parts.push(part);
  }
  return { status: response.statusCode ?? 0, parts };
}

function isReset(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
}
