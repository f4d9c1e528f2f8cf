/** Writes the responses of an LNURL server (LUD-01). */
import type { Answer } from '../paywall/admission/answer.ts';

export const jsonAnswer = (status: number, body: object, headers: Answer['headers'] = {}): Answer => ({
  status,
  headers: {
    'content-type': 'application/json',
    'x-content-type-options': 'nosniff',
    // A cache would give one invoice to two payers.
    'cache-control': 'no-store',
    // Wallets also run in web pages.
    'access-control-allow-origin': '*',
    ...headers,
  },
  body: JSON.stringify(body),
});

export const refusal = (status: number, reason: string, headers?: Answer['headers']): Answer =>
  jsonAnswer(status, { status: 'ERROR', reason }, headers);

export const TOO_OFTEN = refusal(429, 'There were too many requests. Try again in a minute.', { 'retry-after': '60' });
