/** What a follower asks of the leader, and what it hears. */
import type { Msat } from '../../../../protocols/units.ts';
import type { Answer } from '../admission/answer.ts';
import type { PauseNotice } from '../admission/holder.ts';
import { BROWSER_HEADERS } from '../browser/browser-request.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { CheckedOptions } from '../options.ts';
import type { Tariff } from '../prices.ts';
import type { Begun } from '../visit/served.ts';

/** This number grows with each change of the messages that an earlier version would not understand. */
const VERSION = 1;

/** Names what processes must agree on to share a folder. Otherwise one app would sell for the node of another. */
export const shopOf = ({ name, place }: CheckedOptions): string =>
  `the shop "${name}" of the node at ${place} (protocol ${VERSION})`;

/** The leader reads only these headers. */
const HEADERS = ['authorization', 'idempotency-key', 'prefer', 'accept-payment', 'content-length', ...BROWSER_HEADERS];

export interface RequestCopy extends Omit<PaidRequest, 'header' | 'route'> {
  readonly headers: Readonly<Record<string, string | undefined>>;
}

export function copyOf(request: PaidRequest): RequestCopy {
  const { method, host, target, mayHaveBody, address, isSecure } = request;
  const headers = Object.fromEntries(HEADERS.map((name) => [name, request.header(name)]));
  return { method, host, target, mayHaveBody, address, isSecure, headers };
}

/** All but `admit` are the methods of `Served`. With each, a follower says what its handler has charged in all. */
export type Call =
  | {
      readonly type: 'admit';
      readonly request: RequestCopy;
      readonly tariff: Tariff;
      readonly resumedMsat: Msat | undefined;
    }
  | {
      readonly type: 'begin';
      readonly chargedMsat: Msat;
      readonly route: string;
      readonly status: number | undefined;
      readonly answer: Answer | undefined;
    }
  | { readonly type: 'pass'; readonly chargedMsat: Msat; readonly bytes: number }
  | { readonly type: 'finish'; readonly chargedMsat: Msat }
  | { readonly type: 'cancel' };

export interface Results {
  readonly admit: { readonly answer: Answer } | { readonly isMetered: boolean; readonly isKept: boolean };
  readonly begin: Begun;
  readonly pass: number;
  readonly finish: boolean;
  readonly cancel: undefined;
}

/** The follower numbers its calls, and the requests that they are about. */
export interface ToLeader {
  readonly number: number;
  readonly visit: number;
  readonly call: Call;
}

/** A result comes with what the request's meter shows afterwards. */
export interface Reply<Result> {
  readonly result: Result;
  readonly chargedMsat: Msat;
  readonly leftMsat: Msat;
}

export type ToFollower =
  | { readonly type: 'hello'; readonly shop: string }
  | { readonly type: 'reply'; readonly number: number; readonly reply: Reply<unknown> }
  | { readonly type: 'paused'; readonly number: number; readonly notice: PauseNotice }
  | { readonly type: 'failed'; readonly number: number; readonly reason: string };
