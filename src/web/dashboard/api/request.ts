/** Sends requests to the server that this page came from. */
import { sendByFetch, type Answer, type ClientRequest } from '../../../sdk/client/request.ts';
import { ApiFailure } from './failure.ts';
import { signOut, token } from './session.ts';

/** Carries a request to whatever answers it. Rejects if no answer comes. */
export type Transport = (request: ClientRequest, signal: AbortSignal | undefined) => Promise<Answer>;

let transport: Transport = (request, signal) =>
  sendByFetch({ url: location.origin, token: token.value }, request, { signal, cache: 'no-store' });

/** The playground has no server, and sends all requests to its worker. */
export function setTransport(other: Transport): void {
  transport = other;
}

/** Sends a request with a body of JSON, if there is one. Rejects as `call` does. */
export const send = (method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<unknown> =>
  call({ method, path, body: JSON.stringify(body) }, signal);

/** Rejects with `ApiFailure`, or with the reason of `signal` if that is aborted. */
export async function call(request: ClientRequest, signal: AbortSignal | undefined): Promise<unknown> {
  const used = token.value;
  let status: number;
  let json: unknown;
  try {
    const answer = await transport(request, signal);
    ({ status } = answer);
    json = JSON.parse(answer.text);
  } catch (error) {
    if (signal?.aborted === true) throw error;
    throw new ApiFailure(
      'unreachable',
      'the node is not responding',
      request.method === 'GET'
        ? 'check that the node is running; this page reconnects automatically'
        : 'the request may still have been executed: check that the node is running',
    );
  }
  if (status < 300) return json;
  const { code, message, hint } = json as { code?: unknown; message?: unknown; hint?: unknown };
  // The answer may belong to a token that was replaced meanwhile. Only the present token is dropped.
  if (status === 401 && used === token.value) {
    signOut(
      used === undefined ? undefined : 'The server refused this token. A cluster has a new token after each start.',
    );
  }
  throw new ApiFailure(
    typeof code === 'string' ? code : 'bad_answer',
    typeof message === 'string' ? message : `the server responded with status ${status}`,
    typeof hint === 'string' ? hint : undefined,
    status < 500,
  );
}
