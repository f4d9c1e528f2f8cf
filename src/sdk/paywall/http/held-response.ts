import type { OutgoingHttpHeader, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { headersOf, type Answer } from '../admission/answer.ts';
import type { Served } from '../visit/served.ts';
import { showCuts } from './cut.ts';
import { corsHeaders, isCdnRule, paidHeaders } from './headers.ts';
import { PaidBody } from './paid-body.ts';

/** A handler whose client has gone may still end its work, and is paid for it then. After this time it is given up. */
const ABANDONED_MS = 60_000;
/** Before an answer is cut, what was paid for has this time to leave. */
const LEAVING_MS = 10_000;

const NOTHING_SENT = Promise.resolve();

/** What handlers call to send an answer. */
const SENDERS = ['writeHead', 'flushHeaders', 'write', 'end'] as const;

/** A call of the handler on its response. */
interface Call {
  readonly name: (typeof SENDERS)[number];
  readonly args: readonly unknown[];
}

/**
 * Holds back an answer of node:http, or of the compatibility API of node:http2, until its cost is on disk. The handler writes as ever, and what it calls is done
 * later in the same order. So the frameworks on top of node:http notice nothing.
 *
 * Nothing is charged if the status is 400 or more.
 */
export function holdResponse(response: ServerResponse, served: Served): void {
  new HeldResponse(response, served).hold();
}

/** The property of a response that has its `HeldResponse`. */
const HELD = Symbol('held');

/**
 * Frameworks would answer a second time if they did not see that the handler has sent the headers. All responses share
 * this getter, since one for each would make every use of a response slow.
 */
const headersSent = {
  configurable: true,
  get(this: ServerResponse & { readonly [HELD]: HeldResponse }): boolean {
    return (
      this[HELD].isDebiting || (Reflect.get(Object.getPrototypeOf(this) as object, 'headersSent', this) as boolean)
    );
  },
};

class HeldResponse {
  readonly #response: ServerResponse;
  readonly #served: Served;
  /** What the response did before. Other middleware may have changed that already, such as one that compresses. */
  readonly #before: Pick<ServerResponse, (typeof SENDERS)[number]>;
  #calls: Call[] = [];
  #state: 'handling' | 'debiting' | 'metered' | 'free' = 'handling';
  /** The headers that the handler gave to `writeHead`. Others are set in the response. */
  #headers: Record<string, OutgoingHttpHeader> = {};
  #body: PaidBody | undefined;
  /** Resolves when all of a metered body that was written so far has left. */
  #sent = NOTHING_SENT;
  /** Resolves when the system has taken the last bytes that were paid for. */
  #written: Promise<unknown> | undefined;
  /** A response of node:http2 has no `destroyed`. */
  #isClosed: boolean;

  constructor(response: ServerResponse, served: Served) {
    this.#response = response;
    this.#served = served;
    const { writeHead, flushHeaders, write, end } = response;
    this.#before = { writeHead, flushHeaders, write, end };
    this.#isClosed = response.req.socket.destroyed;
  }

  /** True while an answer waits for its debit. */
  get isDebiting(): boolean {
    return this.#state === 'debiting';
  }

  hold(): void {
    const response = this.#response;
    Object.defineProperty(Object.assign(response, { [HELD]: this }), 'headersSent', headersSent);
    showCuts(response);
    // Middleware between the paywall and the handler would compress before it sees `no-transform`.
    if (this.#served.isMetered) response.req.headers['accept-encoding'] = 'identity';
    response.writeHead = (status: number, ...rest: unknown[]) => {
      if (this.#state === 'handling') {
        response.statusCode = status;
        this.#headers = headersOfCall(rest);
      }
      this.#do('writeHead', [status, ...rest]);
      return response;
    };
    response.flushHeaders = () => void this.#do('flushHeaders', []);
    response.write = (...args: unknown[]) => this.#do('write', args) === true;
    response.end = (...args: unknown[]) => {
      this.#do('end', args);
      return response;
    };
    response.on('close', () => {
      this.#isClosed = true;
      if (this.#state === 'handling') setTimeout(() => this.#abandon(), ABANDONED_MS).unref();
      if (this.#state === 'metered') void this.#served.finish();
    });
  }

  /** Does what the handler calls, now or later. The first call shows the status, and an error leaves at once. */
  #do(name: Call['name'], args: readonly unknown[]): unknown {
    if (this.#state === 'handling') {
      if (this.#response.statusCode >= 400) {
        this.#served.cancel();
        this.#state = 'free';
        // A page could not tell an error without these headers from a lost answer.
        const added = corsHeaders((header) => this.#headers[header] ?? this.#response.getHeader(header));
        for (const header in added) this.#response.setHeader(header, added[header] ?? '');
      } else {
        this.#state = 'debiting';
        void this.#debit();
      }
    }
    if (this.#state === 'debiting') {
      this.#calls.push({ name, args });
      return false;
    }
    if (this.#state === 'metered' && (name === 'write' || name === 'end')) {
      this.#sendMetered(name, args);
      return false;
    }
    return Reflect.apply(this.#before[name], this.#response, args);
  }

  async #debit(): Promise<void> {
    const response = this.#response;
    const begun = await this.#served.begin(() => this.#wholeAnswer(), response.statusCode);
    if ('answer' in begun) {
      const { status, body } = begun.answer;
      for (const name of response.getHeaderNames()) response.removeHeader(name);
      this.#calls = [
        { name: 'writeHead', args: [status, headersOf(begun.answer, () => undefined)] },
        { name: 'end', args: [body] },
      ];
      this.#release('free');
      return;
    }
    if (begun.receipt !== undefined) this.#addHeaders(begun.receipt);
    if (!this.#served.isMetered) {
      this.#release('free');
      return;
    }
    const contentType = this.#headers['content-type'] ?? response.getHeader('content-type');
    this.#body = new PaidBody(this.#served, contentType, (bytes) => {
      this.#written = new Promise((resolve) => Reflect.apply(this.#before.write, response, [bytes, resolve]));
    });
    if (this.#isClosed) void this.#served.finish();
    // The payer pays on only once it has the receipt, and the body may be paused from its first byte.
    else this.#calls.push({ name: 'flushHeaders', args: [] });
    this.#release('metered');
  }

  #addHeaders(receipt: string): void {
    const response = this.#response;
    // Most frameworks give all headers to `writeHead`, and `getHeader` checks the name at each call.
    const preset = response.getHeaders();
    const own = (name: string): OutgoingHttpHeader | undefined => this.#headers[name] ?? preset[name];
    const added = paidHeaders(receipt, own, this.#served.isMetered);
    for (const name in preset) if (isCdnRule(name)) response.removeHeader(name);
    const [first] = this.#calls;
    if (first?.name === 'writeHead') {
      // One call with all headers takes a fraction of the time that it takes to set each.
      const [status, message] = first.args;
      const headers = Object.assign(this.#headers, added);
      for (const name in headers) if (isCdnRule(name)) delete headers[name];
      this.#calls[0] = {
        name: 'writeHead',
        args: typeof message === 'string' ? [status, message, headers] : [status, headers],
      };
    } else {
      for (const name in added) response.setHeader(name, added[name] ?? '');
    }
  }

  /** Does what the handler has called meanwhile. */
  #release(state: 'metered' | 'free'): void {
    const response = this.#response;
    this.#state = state;
    const calls = this.#calls;
    this.#calls = [];
    try {
      for (const { name, args } of calls) this.#do(name, args);
    } catch (error) {
      // Without the paywall the handler would get this error, but it may be over by now.
      response.destroy(error as Error);
    }
    if (state === 'free' && calls.some(({ name }) => name === 'write')) process.nextTick(() => this.#askForMore());
  }

  #sendMetered(name: 'write' | 'end', args: readonly unknown[]): void {
    const response = this.#response;
    const callback = args.find((argument) => typeof argument === 'function');
    const step = async (): Promise<void> => {
      // The body of an answer to HEAD does not leave, and costs nothing.
      const isPaid = response.req.method === 'HEAD' || (await this.#body?.write(bytesOfCall(args)));
      if (!isPaid || (name === 'end' && !(await this.#served.finish()))) {
        await this.#cut();
        return;
      }
      if (name === 'end') Reflect.apply(this.#before.end, response, [callback]);
      else callback?.();
    };
    const sent = this.#sent.then(step);
    this.#sent = sent.catch((error: unknown) => void response.destroy(error as Error));
    const last = this.#sent;
    void last.then(() => {
      if (last === this.#sent) this.#askForMore();
    });
  }

  /** Ends an answer of which no more is paid for. */
  async #cut(): Promise<void> {
    await this.#served.finish();
    if (!this.#isClosed) await Promise.race([this.#written, sleep(LEAVING_MS, undefined, { ref: false })]);
    this.#isClosed = true;
    this.#response.destroy();
  }

  /** A stream that is piped into the response waits for this, since `write` returned false. */
  #askForMore(): void {
    if (!this.#response.writableNeedDrain && !this.#response.writableEnded) this.#response.emit('drain');
  }

  /** Returns the answer if the handler has already ended it. */
  #wholeAnswer(): Answer | undefined {
    if (this.#calls.at(-1)?.name !== 'end') return undefined;
    const parts = this.#calls.flatMap(({ name, args }) =>
      name === 'write' || name === 'end' ? [bytesOfCall(args)] : [],
    );
    const headers = Object.entries({ ...this.#response.getHeaders(), ...this.#headers }).map(([name, value = '']) => [
      name,
      typeof value === 'number' ? String(value) : value,
    ]);
    return { status: this.#response.statusCode, headers: Object.fromEntries(headers), body: Buffer.concat(parts) };
  }

  #abandon(): void {
    if (this.#state !== 'handling') return;
    this.#served.cancel();
    this.#state = 'free';
  }
}

/** Returns the chunk that `write` or `end` was called with. */
function bytesOfCall([chunk, encoding]: readonly unknown[]): Uint8Array {
  if (typeof chunk === 'string') {
    return Buffer.from(chunk, typeof encoding === 'string' ? (encoding as BufferEncoding) : 'utf8');
  }
  return chunk instanceof Uint8Array ? chunk : new Uint8Array();
}

/** Returns the headers among the arguments of `writeHead`, with their names in lower case. */
function headersOfCall(args: readonly unknown[]): Record<string, OutgoingHttpHeader> {
  const given = args.find((value) => typeof value === 'object') as OutgoingHttpHeaders | string[] | undefined;
  const headers: Record<string, OutgoingHttpHeader> = {};
  if (Array.isArray(given)) {
    for (let i = 0; i < given.length; i += 2) {
      const name = String(given[i]).toLowerCase();
      const before = headers[name];
      headers[name] = before === undefined ? String(given[i + 1]) : [before, String(given[i + 1])].flat().map(String);
    }
    return headers;
  }
  for (const name in given) {
    const value = given[name];
    if (value !== undefined) headers[name.toLowerCase()] = value;
  }
  return headers;
}
