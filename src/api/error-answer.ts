import { RunnelError } from '../../protocols/errors.ts';
import { abridged } from '../common/input/error-size.ts';
import { errorKinds, hintOf, kindOf, kindOfStatus, type ErrorBody } from './errors.ts';
import { limitRefusal } from './request-limits.ts';

const UNSUPPORTED_MEDIA_TYPE = 415;

/**
 * Turns an error into status and body. An untyped error is a bug: the caller learns only that, and `onUnexpected` gets
 * the error.
 */
export function answerTo(
  error: unknown,
  onUnexpected: (error: unknown) => void,
  bodyLimitBytes?: number,
): { status: number; body: ErrorBody } {
  if (error instanceof RunnelError) {
    const { code, message, details } = error;
    return {
      status: errorKinds[kindOf(error)],
      body: { code, message: abridged(message), details: jsonSafe(details), hint: hintOf(error) },
    };
  }
  const overLimit = limitRefusal(error, bodyLimitBytes);
  if (overLimit !== undefined) return overLimit;
  const status = (error as { statusCode?: unknown } | null)?.statusCode;
  if (typeof status === 'number' && status >= 400 && status < 500) {
    // These are Fastify's own errors: the body is not JSON, or has another content type.
    const code = status === errorKinds.tooLarge ? 'request_too_large' : 'invalid_request';
    const message =
      status === UNSUPPORTED_MEDIA_TYPE
        ? 'expected a JSON body with the header `Content-Type: application/json`'
        : abridged((error as Error).message);
    return { status: errorKinds[kindOfStatus(status)], body: { code, message, details: {} } };
  }
  onUnexpected(error);
  const message = 'the request failed because of a bug in the node; its log has the details';
  return { status: errorKinds.internal, body: { code: 'internal_error', message, details: {} } };
}

/** Converts the details of an error to JSON, since they may contain amounts as bigint. */
function jsonSafe(details: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const text = JSON.stringify(details, (_, value: unknown) => (typeof value === 'bigint' ? value.toString() : value));
  return JSON.parse(text) as Record<string, unknown>;
}
