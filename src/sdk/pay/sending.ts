import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { PayError, type PaidInvoice } from './errors.ts';
import { plain, type RepeatableRequest } from './request.ts';
import type { Terms } from './terms.ts';
import { until } from './until.ts';

/** A paid request is sent again after these times. A paywall runs a stream three more times for one payment. */
const WAITS_MS = [250, 500, 2_000];
/** A server that gives no answer at all is asked only so many more times. */
const REPEATS_OF_LOST = 2;
/** The caller gets an answer that asks for a longer wait than this. */
const LONGEST_WAIT_MS = 10_000;

export interface Sending {
  /** True if the request has a key, so that the server does not charge it again. */
  readonly hasKey: boolean;
  /** Returns what pays for the request. It is called each time that the request is sent. */
  readonly headers: () => Promise<Readonly<Record<string, string>>>;
  /** The payment that the request caused, if it caused one. */
  readonly paid: PaidInvoice | undefined;
}

/**
 * Sends a paid request. A lost answer is asked for again, also if a proxy has answered in its place. Rejects with
 * `PayError` `answer_lost` if none comes.
 */
export async function sendPaid(
  request: RepeatableRequest,
  { hasKey, headers, paid }: Sending,
  { fetch }: Pick<Terms, 'fetch'>,
): Promise<Response> {
  const { method, signal } = request;
  for (let repeats = 0; ; repeats++) {
    let waitMs = WAITS_MS[repeats];
    try {
      const response = await fetch(...plain(request, await headers()));
      waitMs = hasKey && waitMs !== undefined ? waitAfter(response, waitMs) : undefined;
      if (waitMs === undefined) return response;
      void response.body?.cancel().catch(() => undefined);
    } catch (cause) {
      if (signal?.aborted === true) throw cause;
      const mayRepeat = hasKey || method === 'GET' || method === 'HEAD';
      if (!mayRepeat || repeats >= REPEATS_OF_LOST) throw answerLost(request, paid, cause);
    }
    await until(sleep(foregroundClock, waitMs ?? 0), signal);
  }
}

/**
 * Returns when a request is to be repeated, or undefined if this is its answer. A proxy says 502, 503 or 504 also if the
 * app has charged (RFC 9110, "Server Error 5xx"), and may say when to come back (RFC 9110, "Retry-After").
 */
function waitAfter({ status, headers }: Response, usualMs: number): number | undefined {
  if ((status !== 429 && (status < 502 || status > 504)) || headers.has('payment-receipt')) return undefined;
  const after = headers.get('retry-after') ?? '';
  const askedMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - Date.now();
  if (Number.isNaN(askedMs)) return status === 429 ? undefined : usualMs;
  return askedMs > LONGEST_WAIT_MS ? undefined : Math.max(askedMs, usualMs);
}

function answerLost({ url: { host } }: RepeatableRequest, payment: PaidInvoice | undefined, cause: unknown): PayError {
  const message = `${host} did not answer a paid request`;
  const hint = 'try again: any amount that the server did not charge remains as credit';
  return new PayError('answer_lost', message, { hint, payment, cause });
}
