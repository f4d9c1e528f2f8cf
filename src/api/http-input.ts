import type { MethodCall } from './answerer.ts';
import { invalidRequest, type InputProblem } from './errors.ts';
import type { MethodSpec } from './method.ts';
import { jsonFromText } from './text-field.ts';
import { fieldOf } from './text-input.ts';

/** The parts of a request that hold input: the fields of its path, those of its query, and its parsed body. */
export type HttpInput = Readonly<Record<'params' | 'query' | 'body', unknown>>;

/** Gathers the method's input from path, query and body. Throws `ApiError` if the body is no object. */
export function gatherInput(spec: MethodSpec, request: HttpInput): Pick<MethodCall, 'json' | 'problems'> {
  const inPath = request.params as Record<string, string>;
  const fromText = (texts: Readonly<Record<string, unknown>>): [string, unknown][] =>
    Object.entries(texts).map(([name, text]) => {
      const schema = Object.hasOwn(spec.input.shape, name) ? spec.input.shape[name] : undefined;
      return [name, schema !== undefined && typeof text === 'string' ? jsonFromText(fieldOf(schema), text) : text];
    });
  const query = request.query as Record<string, unknown>;
  const rest = spec.http.method === 'POST' ? (request.body ?? {}) : Object.fromEntries(fromText(query));
  if (typeof rest !== 'object' || Array.isArray(rest)) {
    const got = typeof rest === 'string' ? 'a string, which may be double-encoded JSON' : 'other JSON';
    throw invalidRequest([{ field: '', message: `expected a JSON object as the body, got ${got}` }]);
  }
  const problems: InputProblem[] = [];
  if (spec.http.method === 'POST' && Object.keys(query).length > 0) {
    problems.push({ field: '', message: 'expected the input in the body, got a query' });
  }
  for (const field of Object.keys(inPath)) {
    if (Object.hasOwn(rest, field)) problems.push({ field, message: 'expected in the path only, got it twice' });
  }
  return { json: { ...rest, ...Object.fromEntries(fromText(inPath)) }, problems };
}
