/** Sends requests to the server that this page came from. */
import { ApiFailure } from './failure.ts';
import type { HttpMethod } from './request-of.ts';
import { signOut, token } from './session.ts';

/** Sends a request. Rejects with `ApiFailure`, or with the reason of `signal` if that is aborted. */
export async function send(method: HttpMethod, path: string, body?: unknown, signal?: AbortSignal): Promise<unknown> {
  const used = token.value;
  let response: Response;
  let json: unknown;
  try {
    response = await fetch(path, {
      method,
      headers: {
        ...(used !== undefined && { authorization: `Bearer ${used}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      ...(signal !== undefined && { signal }),
      cache: 'no-store',
      redirect: 'error',
    });
    json = await response.json();
  } catch (error) {
    if (signal?.aborted === true) throw error;
    throw new ApiFailure(
      'unreachable',
      'the node does not answer',
      method === 'GET'
        ? 'check that it runs; this page then continues by itself'
        : 'it may have acted all the same: check that it runs, and look before you try again',
    );
  }
  if (response.ok) return json;
  const { code, message, hint } = json as { code?: unknown; message?: unknown; hint?: unknown };
  // The answer may belong to a token that was replaced meanwhile. Only the present token is dropped.
  if (response.status === 401 && used === token.value) {
    signOut(
      used === undefined ? undefined : 'The server refused this token. A cluster has a new token after each start.',
    );
  }
  throw new ApiFailure(
    typeof code === 'string' ? code : 'bad_answer',
    typeof message === 'string' ? message : `the server answered with status ${response.status}`,
    typeof hint === 'string' ? hint : undefined,
  );
}
