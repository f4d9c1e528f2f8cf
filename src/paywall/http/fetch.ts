/** Paid requests with the standard's `Request` and `Response`, which many frameworks and runtimes have. */
import type { Answer } from '../admission/answer.ts';
import { MAX_KEPT_BYTES } from '../credit/kept-answers.ts';
import { tariffFinder, type PriceOf } from '../prices.ts';
import { Served } from '../visit/served.ts';
import type { Meter } from '../visit/visit.ts';
import { clientAddressOf } from './client-address.ts';
import type { Gate } from './gate.ts';
import { corsHeaders, paidHeaders } from './headers.ts';
import { PaidBody } from './paid-body.ts';
import { connectionOf, takesBody, type PaidRequest, type Proxies } from './paid-request.ts';

/** `context` is what the framework passed beside the request, such as the `params` of Next.js. */
export type FetchHandler<Context = unknown> = (
  request: Request,
  meter: Meter,
  context: Context,
) => Response | Promise<Response>;

/** Makes a handler that serves paid requests only. */
export function paidFetch<Context>(
  { cashier, proxies }: Gate,
  price: PriceOf<Request>,
  handler: FetchHandler<Context>,
): (request: Request, context?: Context) => Promise<Response> {
  const findTariff = tariffFinder(price);
  return async (request, context) => {
    const paid = new FetchRequest(request, proxies, clientAddressOf(request, context));
    const served = await cashier.admit(paid, await findTariff(request));
    if (!(served instanceof Served)) return responseOf(served);
    let response: Response;
    try {
      response = await handler(request, served.meter, context as Context);
    } catch (error) {
      served.cancel();
      throw error;
    }
    if (response.status >= 400) {
      served.cancel();
      return response;
    }
    const answer = served.isKept ? await wholeAnswer(response) : undefined;
    const begun = await served.begin(() => answer, response.status);
    if ('answer' in begun) return responseOf(begun.answer);
    // The headers of some responses cannot be changed, such as those that `fetch` returned.
    const headers = new Headers(response.headers);
    if (begun.receipt !== undefined) {
      const added = paidHeaders(begun.receipt, (name) => headers.get(name));
      for (const [name, value] of Object.entries(added)) headers.set(name, value);
    }
    const { status, statusText } = response;
    return new Response(served.isMetered ? await paidBody(response, served) : response.body, {
      status,
      statusText,
      headers,
    });
  };
}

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
async function paidBody(response: Response, served: Served): Promise<ReadableStream<Uint8Array> | null> {
  if (response.body === null) {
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
  readonly #proxies: Proxies;
  readonly #peer: string | undefined;

  /** `peer` is the address at the other end of the connection, if the runtime tells it. */
  constructor(request: Request, proxies: Proxies, peer: string | undefined) {
    this.#peer = peer;
    this.#request = request;
    this.#url = new URL(request.url);
    this.#proxies = proxies;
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
    return `${this.method} ${this.#url.pathname}`;
  }

  header(name: string): string | undefined {
    return this.#request.headers.get(name) ?? undefined;
  }

  get address(): string | undefined {
    return this.#proxies.addressOf(this.#peer, this.header('x-forwarded-for'));
  }

  get isSecure(): boolean {
    return this.#proxies.isSecure(connectionOf(this.#url), this.header('x-forwarded-proto'));
  }
}

function responseOf({ status, headers, body }: Answer): Response {
  const response = new Response(status === 204 ? null : body, { status });
  for (const [name, values] of Object.entries({ ...headers, ...corsHeaders(() => undefined) })) {
    for (const value of typeof values === 'string' ? [values] : values) response.headers.append(name, value);
  }
  return response;
}
