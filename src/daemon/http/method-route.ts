import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Answerer, MethodCall } from '../../api/answerer.ts';
import { contract, type MethodName } from '../../api/contract.ts';
import { invalidRequest, type InputProblem } from '../../api/errors.ts';
import type { MethodSpec } from '../../api/method.ts';
import { fieldOf, jsonFromText } from '../../api/text-input.ts';
import { Hangup } from '../../common/hangup.ts';

/** Offers a method of the contract as an HTTP route. */
export function addRoute(app: FastifyInstance, name: MethodName, answerer: Pick<Answerer, 'answer'>): void {
  const spec: MethodSpec = contract[name];
  app.route({
    method: spec.http.method,
    url: spec.http.path.replace(/\{(\w+)\}/g, ':$1'),
    config: { needs: spec.needs, operation: name },
    ...(spec.http.bodyLimitBytes !== undefined && { bodyLimit: spec.http.bodyLimitBytes }),
    handler(request, reply) {
      const hangup = new Hangup();
      reply.raw.on('close', () => hangup.announce());
      const { json, problems } = gatherInput(spec, request);
      return answerer.answer({ name, json, problems, caller: request.caller, hangup });
    },
  });
}

/** Gathers the method's input from path, query and body. Throws `ApiError` if the body is no object. */
function gatherInput(spec: MethodSpec, request: FastifyRequest): Pick<MethodCall, 'json' | 'problems'> {
  const inPath = request.params as Record<string, string>;
  const fromText = (texts: Readonly<Record<string, unknown>>): [string, unknown][] =>
    Object.entries(texts).map(([name, text]) => {
      const schema = Object.hasOwn(spec.input.shape, name) ? spec.input.shape[name] : undefined;
      return [name, schema !== undefined && typeof text === 'string' ? jsonFromText(fieldOf(schema), text) : text];
    });
  const query = request.query as Record<string, unknown>;
  const rest = spec.http.method === 'POST' ? (request.body ?? {}) : Object.fromEntries(fromText(query));
  if (typeof rest !== 'object' || Array.isArray(rest)) {
    const got = typeof rest === 'string' ? 'a text, which may hold JSON a second time' : 'other JSON';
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
