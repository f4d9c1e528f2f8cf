import type { MethodCall } from '../../api/answerer.ts';
import { ApiError, invalidRequest } from '../../api/errors.ts';
import type { MethodSpec } from '../../api/method.ts';
import { BODY_LIMIT_BYTES } from '../../api/request-limits.ts';
import { contract, type MethodName } from '../../features/all/contract.ts';
import type { Item } from '../../sdk/client/frames.ts';

const FIELDS = ['id', 'method', 'input'];

const isMethod = (name: unknown): name is MethodName => typeof name === 'string' && Object.hasOwn(contract, name);

/** Tells whether a call only reads. Its answer may be a long list. */
export const isRead = ({ method }: Item): boolean => isMethod(method) && contract[method].http.method === 'GET';

/** Returns method and input of a call. Throws `ApiError` where an HTTP request would not reach a method either. */
export function readCall(item: Item, frameBytes: number): Pick<MethodCall<MethodName>, 'name' | 'json'> {
  const { method: name, input: json = {} } = item;
  // A misspelt `input` must not pass for an empty one: `invoice` would leave the amount to the payer.
  const other = Object.keys(item).find((field) => !FIELDS.includes(field));
  if (other !== undefined) throw invalid(`expected a call with ${FIELDS.join(', ')}, got ${other.slice(0, 100)}`);
  if (typeof name !== 'string') throw invalid('expected the name of a method as `method`');
  if (!isMethod(name)) {
    const hint = 'GET /openapi.json has the name of each method as its operationId';
    throw new ApiError('notFound', 'unknown_route', `the API has no method ${name.slice(0, 100)}`, { hint });
  }
  const { bodyLimitBytes: limitBytes = BODY_LIMIT_BYTES } = (contract[name] as MethodSpec).http;
  if (frameBytes > limitBytes && bytesOf(json) > limitBytes) {
    const message = `expected an input of at most ${limitBytes} bytes for ${name}, got more`;
    throw new ApiError('tooLarge', 'request_too_large', message, { details: { maxBytes: limitBytes } });
  }
  return { name, json };
}

function bytesOf(json: unknown): number {
  try {
    return Buffer.byteLength(JSON.stringify(json));
  } catch {
    throw invalid('expected the input of a method, got JSON that is nested thousands of times');
  }
}

const invalid = (message: string): ApiError => invalidRequest([{ field: '', message }]);
