/** Limits a request, and words the refusals. Node.js and Fastify refuse in forms of their own, and name no limit. */
import { errorKinds, type ErrorBody } from './errors.ts';

/** A body may have this many bytes, unless its method allows more. An invoice with some options is much shorter. */
export const BODY_LIMIT_BYTES = 65_536;
/** A field in a path is an id, an alias or a name. */
export const PATH_FIELD_LIMIT = 256;
/** A request must have arrived completely within this time. */
export const REQUEST_TIMEOUT_MS = 10_000;

export interface Refusal {
  readonly status: number;
  readonly body: ErrorBody;
}

export const refusal = (status: number, code: string, message: string, details = {}): Refusal => ({
  status,
  body: { code, message, details },
});

export const tooLarge = (status: number, what: string, maxBytes: number): Refusal =>
  refusal(status, 'request_too_large', `expected ${what} of at most ${maxBytes} bytes, got more`, { maxBytes });

/** Returns the answer to an error of Node.js or Fastify, or undefined if the error is not about a limit. */
export function limitRefusal(error: unknown, bodyLimitBytes = BODY_LIMIT_BYTES): Refusal | undefined {
  switch ((error as { code?: unknown } | null)?.code) {
    case 'FST_ERR_CTP_BODY_TOO_LARGE':
      return tooLarge(errorKinds.tooLarge, 'a body', bodyLimitBytes);
    case 'FST_ERR_MAX_PARAM_LENGTH': {
      const message = `expected at most ${PATH_FIELD_LIMIT} characters in each part of the path, got more`;
      return refusal(errorKinds.invalid, 'invalid_request', message, { maxCharacters: PATH_FIELD_LIMIT });
    }
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return refusal(408, 'request_timeout', `expected the whole request within ${REQUEST_TIMEOUT_MS / 1_000} s`);
    default:
      return undefined;
  }
}

export const CALLS_PATH = '/v1/calls';

/** A frame of this size holds some 2,000 invoices to pay. */
export const MAX_FRAME_BYTES = 1_048_576;

/** One stream may wait for this many answers, which is enough to fill eight channels with HTLCs. */
export const MAX_CALLS_UNDERWAY = 4_096;

/** Load balancers and clients ask here whether a daemon is up and leads. */
export const READY_PATH = '/ready';
