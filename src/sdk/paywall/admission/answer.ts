import { commonHeaders, isCdnRule } from '../http/headers.ts';

/** An answer that the paywall gives by itself. */
export interface Answer {
  readonly status: number;
  /** Several values of a header become several lines. */
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly body: string | Uint8Array;
}

interface Problem {
  /** By default the status says all. */
  readonly type?: string;
  readonly title: string;
  /** Clients' developers read this text. It names nothing of this server's insides. */
  readonly detail: string;
  readonly [more: string]: unknown;
}

/** Makes an answer whose body says what is wrong (RFC 9457). */
export function problemAnswer(status: number, problem: Problem, headers: Answer['headers'] = {}): Answer {
  return {
    status,
    headers: { 'content-type': 'application/problem+json', 'cache-control': 'no-store', ...headers },
    body: JSON.stringify({ type: 'about:blank', status, ...problem }),
  };
}

/** Lets a page of another site ask for prices and pay. Browsers want to know that before they send such a request. */
export const preflight: Answer = {
  status: 204,
  headers: {
    'access-control-allow-methods': 'GET, HEAD, POST, PUT, PATCH, DELETE',
    // The asterisk stands for the app's own headers, but never for Authorization.
    'access-control-allow-headers': 'Authorization, Idempotency-Key, Prefer, Accept-Payment, *',
    'access-control-max-age': '86400',
  },
  body: '',
};

/** Returns the headers with which an answer leaves. Those for CORS that the app has set, which `own` returns, stay. */
export function headersOf({ headers }: Answer, own: Parameters<typeof commonHeaders>[0]): Answer['headers'] {
  const ours = Object.entries(headers).filter(
    ([name]) => !isCdnRule(name) && !(name.startsWith('access-control-') && own(name)),
  );
  return {
    ...Object.fromEntries(ours),
    ...commonHeaders((name) => (name === 'vary' ? (own(name) ?? headers[name]) : own(name))),
  };
}
