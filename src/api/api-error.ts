/** The errors of the API. This file needs no schemas, so that pages in a browser can use it. */
import { RunnelError } from '../../protocols/errors.ts';

/**
 * Says what an error means for the caller, whatever its code is. The kind decides the HTTP status and the CLI's exit
 * status.
 */
export const errorKinds = {
  /** The request itself is wrong. */
  invalid: 400,
  /** The request has no token, or a wrong one. */
  unauthorized: 401,
  /** The token's limits do not allow the request; or it comes from a foreign web page, or names a foreign host. */
  forbidden: 403,
  /** The request names something that does not exist. */
  notFound: 404,
  /** The request contradicts the present state: its goal is already reached or under way, or something is in use. */
  conflict: 409,
  tooLarge: 413,
  /** The request asks for a stream, but does not upgrade to a WebSocket. */
  upgradeRequired: 426,
  /**
   * The node understood the request, but the rules or the present state do not allow it: there is no route, the funds
   * are too low, or the peer refused.
   */
  refused: 422,
  /** A bug in the node. */
  internal: 500,
  /**
   * Something that the node needs does not answer, such as the chain or the peer. Or the node is starting or stopping.
   */
  unavailable: 503,
} as const;
export type ErrorKind = keyof typeof errorKinds;

/** Thrown for every error that the API answers. The hint says what to do next, if that is known. */
export class ApiError extends RunnelError {
  readonly kind: ErrorKind;
  readonly hint: string | undefined;

  constructor(
    kind: ErrorKind,
    code: string,
    message: string,
    more: {
      readonly details?: Readonly<Record<string, unknown>>;
      readonly hint?: string;
      readonly cause?: unknown;
    } = {},
  ) {
    super(code, message, more.details ?? {}, { cause: more.cause });
    this.kind = kind;
    this.hint = more.hint;
  }

  get status(): number {
    return errorKinds[this.kind];
  }
}

/**
 * Thrown when no node answers, when another program or a node that cannot be trusted answers, or when a stream of
 * events or calls was lost.
 */
export class ConnectionError extends ApiError {
  readonly url: string;

  constructor(
    code: 'unreachable' | 'untrusted' | 'bad_answer' | 'stream_closed',
    url: string,
    message: string,
    more: { readonly hint?: string; readonly cause?: unknown } = {},
  ) {
    super('unavailable', code, message, { details: { url }, ...more });
    this.url = url;
  }
}

export function kindOfStatus(status: number): ErrorKind {
  const kinds = Object.keys(errorKinds) as ErrorKind[];
  return kinds.find((kind) => errorKinds[kind] === status) ?? (status >= 500 ? 'internal' : 'invalid');
}
