/** A `Request` does not say who sent it. Runtimes tell that in the second argument of a handler, each in its own way. */
interface Context {
  /** The app says it. */
  readonly clientAddress?: unknown;
  /** Bun passes its server. */
  readonly requestIP?: (request: Request) => { readonly address?: unknown } | null;
  /** Deno passes this. */
  readonly remoteAddr?: { readonly hostname?: unknown };
  /** `@hono/node-server` passes the request of node:http. */
  readonly incoming?: { readonly socket?: { readonly remoteAddress?: unknown } };
  /** Hono's own context keeps here what the runtime passed. */
  readonly env?: Context;
  /** Apps on Bun pass Hono `{ server }`, if they have more to pass. */
  readonly server?: Context;
}

/** Returns the address at the other end of a request's connection, or undefined if the context does not tell it. */
export function clientAddressOf(request: Request, context: unknown): string | undefined {
  const given = context as Context | null | undefined;
  const runtime = given?.env ?? given;
  const bun = runtime?.server ?? runtime;
  const address =
    given?.clientAddress ??
    runtime?.clientAddress ??
    runtime?.incoming?.socket?.remoteAddress ??
    runtime?.remoteAddr?.hostname ??
    bun?.requestIP?.(request)?.address;
  return typeof address === 'string' ? address : undefined;
}
