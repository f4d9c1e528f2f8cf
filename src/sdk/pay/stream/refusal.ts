/** Reads why a server did not take a payment through a stream channel. */
import { problemNameOf, type ProblemName } from '../../../../protocols/http402/problems.ts';
import { readStreamState, type StreamState } from '../../../../protocols/http402/stream-method.ts';

export interface Refusal {
  readonly problem: ProblemName | undefined;
  /** What the server knows of the channel. */
  readonly state: StreamState | undefined;
  /** The server wants to be asked no sooner. */
  readonly retryAfterMs: number;
}

const RETRY_AFTER_MS = 30_000;
const LONGEST_WAIT_MS = 3_600_000;

/** Reads the body of a 402 and leaves the answer as it is. Whatever cannot be read is missing from the result. */
export async function refusalOf(response: Response): Promise<Refusal> {
  const body: unknown = await response
    .clone()
    .json()
    .catch(() => undefined);
  const { type } = Object(body) as { readonly type?: unknown };
  const seconds = Number(response.headers.get('retry-after') ?? Number.NaN);
  return {
    problem: problemNameOf(String(type)),
    state: readStreamState(body),
    retryAfterMs: seconds >= 0 ? Math.min(seconds * 1_000, LONGEST_WAIT_MS) : RETRY_AFTER_MS,
  };
}
