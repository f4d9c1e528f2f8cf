/** The real paywall before the seller's node, in an app that can crash. */
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getActiveResourcesInfo } from 'node:process';
import { pipeline, Readable } from 'node:stream';
import express from 'express';
import { paywall, type Paywall } from '../../../../src/sdk/paywall/paywall.ts';
import { turns } from '../world.ts';
import { make, priceOf, type Wish } from './goods.ts';
import type { Setting } from './moves.ts';

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  /** As much of the body as has arrived. */
  readonly body: Buffer;
  /** The run of the handler that has made the answer. Undefined if the paywall has answered by itself. */
  readonly run: Run | undefined;
}

export interface Run {
  readonly id: number;
  readonly wish: Wish;
}

type Send = (path: string, method: string, headers: Record<string, string>) => Promise<Arriving>;

interface Arriving {
  readonly status: number;
  readonly headers: Headers;
  readonly body: AsyncIterable<Uint8Array> | null;
}

/** One process of the app. It reaches its node through a relay, so that it can say nothing more after a crash. */
interface Process {
  readonly pay: Paywall;
  readonly folder: string;
  readonly servers: readonly Server[];
  readonly send: Send;
}

/** A call needs fewer turns of the event loop than these to get from the paywall to the relay, or back. */
const QUIET_TURNS = 8;

export class Shop {
  readonly #setting: Setting;
  readonly #node: { readonly url: string; readonly token: string };
  readonly #root = mkdtempSync(join(tmpdir(), 'runnel-dishonest-'));
  readonly #runs: Run[] = [];
  readonly #closing: Promise<void>[] = [];
  #process: Process | undefined;
  #starts = 0;
  #calls = 0;

  constructor(setting: Setting, node: { readonly url: string; readonly token: string }) {
    this.#setting = setting;
    this.#node = node;
  }

  async start(): Promise<void> {
    const folder = this.#nextFolder();
    this.#starts++;
    const relay = await listen(this.#relay);
    const pay = paywall({
      node: urlOf(relay),
      token: this.#node.token,
      folder,
      pauseSeconds: 0,
      challengesPerMinute: { perClient: 1_000 },
      onProblem: () => undefined,
    });
    const app = this.#setting.adapter === 'express' ? await listen(this.#express(pay)) : undefined;
    const send = app === undefined ? this.#fetch(pay) : overHttp(urlOf(app));
    this.#process = { pay, folder, servers: app === undefined ? [relay] : [relay, app], send };
    await this.quiet();
  }

  /** Starts the app again on its files as they are now. */
  async crash(): Promise<void> {
    const process = this.#process;
    if (process === undefined) return;
    mkdirSync(this.#nextFolder());
    for (const file of ['paywall.db', 'paywall.db-wal']) {
      const path = join(process.folder, file);
      if (existsSync(path)) copyFileSync(path, join(this.#nextFolder(), file));
    }
    this.#kill(process);
    await this.start();
  }

  async end(): Promise<void> {
    if (this.#process !== undefined) this.#kill(this.#process);
    await Promise.all(this.#closing);
    rmSync(this.#root, { recursive: true, force: true });
  }

  /** Resolves when the paywall waits neither for its node nor for the disk, after which it may call the node. */
  async quiet(): Promise<void> {
    const isWaiting = (): boolean => this.#calls > 0 || getActiveResourcesInfo().includes('FSReqCallback');
    for (let calm = 0; calm < QUIET_TURNS; calm = isWaiting() ? 0 : calm + 1) await turns(1);
  }

  /** Resolves with undefined if the app is down, or crashes before it answers. */
  async ask(wish: Wish, more: Readonly<Record<string, string>>): Promise<Answer | undefined> {
    const process = this.#process;
    const { method, tier, item, isFine, key, restMsat } = wish;
    const headers = {
      ...(isFine && { 'x-fine': 'yes' }),
      ...(restMsat !== undefined && { 'x-rest': String(restMsat) }),
      ...(key !== 0 && { 'idempotency-key': `key-${key}` }),
      ...more,
    };
    const arriving = await process?.send(`/${tier}/${item}`, method, headers).catch((error: unknown) => {
      // Over HTTP, a metered answer that is not paid for can end before its headers have left.
      if (this.#process === process && (error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error;
    });
    if (arriving === undefined || this.#process !== process) return undefined;
    const parts: Uint8Array[] = [];
    try {
      for await (const part of arriving.body ?? []) if (this.#process === process) parts.push(part);
    } catch {
      // The paywall breaks off what is not paid for. What came until then counts.
    }
    const run = this.#runs[Number(arriving.headers.get('x-run') ?? Number.NaN)];
    return { status: arriving.status, headers: arriving.headers, body: Buffer.concat(parts), run };
  }

  #nextFolder(): string {
    return join(this.#root, String(this.#starts));
  }

  #kill({ pay, servers }: Process): void {
    this.#process = undefined;
    for (const server of servers) server.close().closeAllConnections();
    this.#closing.push(pay.close());
  }

  readonly #relay: RequestListener = (asked, answer) => {
    this.#calls++;
    answer.once('close', () => this.#calls--);
    const url = new URL(asked.url ?? '', this.#node.url);
    const headers = { ...asked.headers, host: url.host };
    const call = request(url, { method: asked.method, headers, agent: false }, (answered) => {
      // The app may have crashed meanwhile, and `pipeline` throws if its destination is closed.
      if (answer.destroyed) return void answered.destroy();
      pipeline(answered, answer.writeHead(answered.statusCode ?? 0, answered.headers), () => undefined);
    });
    asked.pipe(call).on('error', () => answer.destroy());
    asked.on('error', () => call.destroy());
  };

  #begin(wish: Wish): Record<string, string> {
    return { 'x-run': String(this.#runs.push({ id: this.#runs.length, wish }) - 1) };
  }

  #fetch(pay: Paywall): Send {
    const read = ({ method, url, headers }: Request): Wish =>
      wishOf(method, new URL(url).pathname, (name) => headers.get(name) ?? undefined);
    const handler = pay.fetch(
      (asked) => priceOf(read(asked)),
      (asked, meter) => {
        const { status, body } = make(read(asked), meter);
        return new Response(body, { status, headers: this.#begin(read(asked)) });
      },
    );
    return (path, method, headers) => handler(new Request(`http://localhost${path}`, { method, headers }));
  }

  #express(pay: Paywall): RequestListener {
    const read = (asked: express.Request): Wish => wishOf(asked.method, asked.originalUrl, (name) => asked.get(name));
    const handler = pay.express<express.Request, express.Response>(
      (asked) => priceOf(read(asked)),
      (asked, response, _next, meter) => {
        const { status, body } = make(read(asked), meter);
        response.status(status).set(this.#begin(read(asked)));
        if (typeof body === 'string') response.send(body);
        else pipeline(Readable.from(body), response, () => undefined);
      },
    );
    const router = express.Router().all('/:item', handler);
    return express().use('/basic', router).use('/pro', router);
  }
}

function wishOf(method: string, path: string, header: (name: string) => string | undefined): Wish {
  const [, tier, item] = path.split('/');
  const key = Number(header('idempotency-key')?.slice('key-'.length) ?? 0);
  return {
    method,
    tier,
    item,
    isFine: header('x-fine') === 'yes',
    key,
    restMsat: BigInt(header('x-rest') ?? 0),
  } as Wish;
}

async function listen(listener: RequestListener): Promise<Server> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

const urlOf = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

/** The platform's `fetch` would keep one of the faked timers for later tests. */
const overHttp =
  (url: string): Send =>
  async (path, method, more) => {
    const options = { method, headers: { host: 'localhost', ...more }, agent: false };
    const body = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url + path, options, resolve)
        .on('error', reject)
        .end();
    });
    const headers = new Headers(Object.entries(body.headers).map(([name, value]) => [name, String(value)]));
    return { status: body.statusCode ?? 0, headers, body };
  };
