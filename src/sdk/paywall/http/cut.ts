/** Ends answers early in a way that neither a client nor a proxy takes for their end. */
import { ServerResponse } from 'node:http';

/**
 * Makes `destroy` of a response show that its body is not whole. HTTP/1.1 does so by itself, since the last chunk is
 * missing.
 */
export function showCuts(response: ServerResponse): void {
  const { httpVersion, socket } = response.req;
  if (httpVersion === '1.1') return;
  const { destroy } = response;
  response.destroy = (error) => {
    // Without an error, node:http2 ends the stream with the code NO_ERROR.
    if (httpVersion === '2.0') return destroy.call(response, error ?? new Error('the response was cut off'));
    // nginx speaks HTTP/1.0 by default, where closing the connection is how a whole body ends (RFC 9112, section 6.3).
    try {
      if (!response.writableEnded) socket.resetAndDestroy();
    } catch {
      // Only plain TCP can be reset.
    }
    return destroy.call(response, error);
  };
}

/** Does the same for a `Response`, if its runtime passed the response of node:http along, as `@hono/node-server` does. */
export function showCutsIn(context: unknown): void {
  const given = context as { readonly outgoing?: unknown; readonly env?: { readonly outgoing?: unknown } } | undefined;
  const outgoing = given?.outgoing ?? given?.env?.outgoing;
  if (outgoing instanceof ServerResponse) showCuts(outgoing);
}
