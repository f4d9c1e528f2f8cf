/** Paid requests with the standard's `Request` and `Response`, which many frameworks and runtimes have. */
import { headersOf, preflight, type Answer } from '../admission/answer.ts';
import { MAX_KEPT_BYTES } from '../credit/kept-answers.ts';
import { tariffFinder, type PriceOf, type Tariff } from '../prices.ts';
import { Served } from '../visit/served.ts';
import type { Meter } from '../visit/visit.ts';
import { admittedBefore, markAdmitted, type Admitted } from './admitted.ts';
import { clientAddressOf } from './client-address.ts';
import { showCutsIn } from './cut.ts';
import type { Gate } from './gate.ts';
import { withRoomFor } from './header-room.ts';
import { corsHeaders, isCdnRule, paidHeaders } from './headers.ts';
import { PaidBody } from './paid-body.ts';
import { connectionOf, takesBody, type PaidRequest } from './paid-request.ts';

/** `context` is what the framework passed beside the request, such as the `params` of Next.js. */
export type FetchHandler<Context = unknown> = (
  request: Request,
  meter: Meter,
  context: Context,
) => Response | Promise<Response>;

/** Makes a handler that serves paid requests only. */
export function paidFetch<Context>(
  gate: Gate,
  price: PriceOf<Request>,
  handler: FetchHandler<Context>,
): (request: Request, context?: Context) => Promise<Response> {
  const findTariff = tariffFinder(price);
  return async (request, context) => {
    if (request.method === 'OPTIONS') return responseOf(preflight);
    return serveFetch(gate, {
      request,
      context,
      tariff: await findTariff(request),
      handler: ({ meter }) => handler(request, meter, context as Context),
    });
  };
}

/** A request, and what its framework knows beside it. */
interface FetchCall {
  readonly request: Request;
  /** What the runtime passed with the request. */
  readonly context: unknown;
  readonly tariff: Tariff;
  /** Names the route once the handler has answered. By default the path does. */
  readonly route?: () => string;
  /** Returns the headers that earlier middleware has set. */
  readonly own?: () => Headers;
  readonly handler: (admitted: Admitted) => Response | Promise<Response>;
}

/** Returns the handler's response to a request that is paid for, and the paywall's own to all others. */
export async function serveFetch(gate: Gate, call: FetchCall): Promise<Response> {
  const { request, context, tariff, handler } = call;
  // Middleware of Hono may replace the request, but the context stays.
  const before = admittedBefore(request, tariff) ?? admittedBefore(context ?? request, tariff);
  if (before !== undefined) return handler(before);
  const served = await gate.cashier.admit(new FetchRequest(gate, call), tariff);
  if (!(served instanceof Served)) {
    const preset = call.own?.();
    return responseOf(withRoomFor(served, Object.fromEntries(preset ?? []), request.url), preset);
  }
  const admitted = { tariff, meter: served.meter };
  let response: Response;
  markAdmitted(request, admitted);
  try {
    response = await handler(admitted);
  } catch (error) {
    await cancel(gate, served);
    throw error;
  } finally {
    // An app may pass the same `Request` again, which is then another sale.
    markAdmitted(request, undefined);
  }
  if (tariff.rateMsat === 0n) return response;
  showCutsIn(context);
  const own = (name: string): string | null => response.headers.get(name);
  if (response.status >= 400) {
    await cancel(gate, served);
    return changed(response, corsHeaders(own), response.body);
  }
  const answer = served.isKept ? await wholeAnswer(response) : undefined;
  const begun = await served.begin(() => answer, response.status);
  if ('answer' in begun) return responseOf(begun.answer);
  const added = begun.receipt === undefined ? {} : paidHeaders(begun.receipt, own, served.isMetered);
  return changed(response, added, served.isMetered ? await paidBody(request, response, served) : response.body);
}

/** A serverless instance is frozen once it has answered, so it gives up its hold first. */
async function cancel({ cashier }: Gate, served: Served): Promise<void> {
  served.cancel();
  await cashier.flush?.();
}

/** Makes a new response, since the headers of some cannot be changed, such as those that `fetch` returned. */
function changed(response: Response, added: Readonly<Record<string, string>>, body: Response['body']): Response {
  const headers = withoutCdnRules(response.headers);
  for (const [name, value] of Object.entries(added)) headers.set(name, value);
  return new Response(body, { status: response.status, statusText: response.statusText, headers });
}

const withoutCdnRules = (headers: Headers): Headers => new Headers([...headers].filter(([name]) => !isCdnRule(name)));

/** Returns the answer if all of its body is there at once, and small enough to be kept. A stream is not waited for. */
async function wholeAnswer(response: Response): Promise<Answer | undefined> {
  const { status, headers, body } = response.clone();
  const answer = { status, headers: Object.fromEntries(headers) };
  if (body === null) return { ...answer, body: '' };
  const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader();
  const late = new Promise<undefined>((resolve) => setImmediate(resolve, undefined));
  const parts: Uint8Array[] = [];
  for (let bytes = 0; bytes <= MAX_KEPT_BYTES;) {
    const next = await Promise.race([reader.read(), late]);
    if (next === undefined) break;
    if (next.done) return { ...answer, body: Buffer.concat(parts) };
    parts.push(next.value);
    bytes += next.value.length;
  }
  // This ends once the other copy has ended too.
  void reader.cancel();
  return undefined;
}

/** Lets a metered body leave as it is paid for. The end waits until all of its cost is on disk. */
async function paidBody(
  { method }: Request,
  response: Response,
  served: Served,
): Promise<ReadableStream<Uint8Array> | null> {
  // Frameworks drop the body of an answer to HEAD unread, so nothing would ever end it.
  if (response.body === null || method === 'HEAD') {
    void response.body?.cancel().catch(() => {});
    await served.finish();
    return null;
  }
  const reader: ReadableStreamDefaultReader<Uint8Array> = response.body.getReader();
  let controller: ReadableStreamDefaultController<Uint8Array>;
  const body = new PaidBody(served, response.headers.get('content-type'), (bytes) => controller.enqueue(bytes));
  return new ReadableStream<Uint8Array>({
    start(its) {
      controller = its;
    },
    async pull() {
      try {
        for (;;) {
          const { done, value } = await reader.read();
          if (done && (await served.finish())) return controller.close();
          if (done || !(await body.write(value))) throw new Error('the answer ends here: no more of it was paid for');
          // An empty chunk is not what the reader waits for.
          if (value.length > 0) return;
        }
      } catch (error) {
        await served.finish();
        controller.error(error);
        await reader.cancel(error);
      }
    },
    async cancel(reason) {
      await served.finish();
      await reader.cancel(reason);
    },
  });
}

class FetchRequest implements PaidRequest {
  readonly #request: Request;
  readonly #url: URL;
  readonly #gate: Gate;
  readonly #call: FetchCall;

  constructor(gate: Gate, call: FetchCall) {
    this.#request = call.request;
    this.#url = new URL(call.request.url);
    this.#gate = gate;
    this.#call = call;
  }

  get method(): string {
    return this.#request.method;
  }

  get host(): string {
    return this.#url.host;
  }

  get target(): string {
    return this.#url.pathname + this.#url.search;
  }

  get mayHaveBody(): boolean {
    return takesBody(this.method);
  }

  get route(): string {
    return this.#call.route?.() ?? this.#gate.routes.of(this.method, this.#url.pathname);
  }

  header(name: string): string | undefined {
    return this.#request.headers.get(name) ?? undefined;
  }

  get address(): string | undefined {
    const peer = clientAddressOf(this.#request, this.#call.context);
    return this.#gate.proxies.addressOf(peer, this.header('x-forwarded-for'));
  }

  get isSecure(): boolean {
    return this.#gate.proxies.isSecure(connectionOf(this.#url), this.header('x-forwarded-proto'));
  }
}

/** Makes the response for an answer of the paywall. It has the headers `own` too, which earlier middleware has set. */
export function responseOf(answer: Answer, own?: Headers): Response {
  const { status, body } = answer;
  const response = new Response(status === 204 ? null : body, {
    status,
    ...(own && { headers: withoutCdnRules(own) }),
  });
  for (const [name, values] of Object.entries(headersOf(answer, (other) => own?.get(other)))) {
    response.headers.delete(name);
    for (const value of typeof values === 'string' ? [values] : values) response.headers.append(name, value);
  }
  return response;
}
