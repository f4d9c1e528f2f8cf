/**
 * Serves the API of each node under `/nodes/{name}/v1/…`. The proxy adds the node's token, so that no browser ever sees
 * it.
 */
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Transform, pipeline, type Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ApiError } from '../../../api/errors.ts';
import type { MethodSpec } from '../../../api/method.ts';
import { contract, methodNames } from '../../../features/all/contract.ts';
import type { ClusterControl } from './control.ts';
import { assertUp, type ControlledDaemon } from './controlled-node.ts';

/** The node has a limit for each method. A body above the largest limit is refused here. */
const BODY_LIMIT_BYTES = Math.max(
  65_536,
  ...methodNames.map((name) => (contract[name] as MethodSpec).http.bodyLimitBytes ?? 0),
);
/** The headers that describe a body. The proxy passes no others on, in requests and answers. */
const REQUEST_HEADERS = ['content-type', 'content-length', 'transfer-encoding', 'accept'] as const;
const ANSWER_HEADERS = ['content-type', 'content-length'] as const;
const SOCKETS_PER_NODE = 32;

/** Adds the routes. The returned function ends the connections to the nodes. */
export async function addProxy(app: FastifyInstance, control: ClusterControl): Promise<() => void> {
  const agent = new Agent({ keepAlive: true, maxSockets: SOCKETS_PER_NODE });
  await app.register(async (scope) => {
    // Bodies pass through as they come, and the node judges them.
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', (_, payload, done) => done(null, payload));
    scope.route<{ Params: { name: string } }>({
      method: ['GET', 'POST', 'DELETE'],
      url: '/nodes/:name/v1/*',
      exposeHeadRoute: false,
      handler: async (request, reply) => {
        const node = control.daemon(request.params.name);
        if (request.method !== 'GET') control.assertReady();
        assertUp(node);
        if (Number(request.headers['content-length'] ?? 0) > BODY_LIMIT_BYTES) throw tooLarge();
        const answer = await passOn(node, pathOf(request), agent, request, reply);
        for (const name of ANSWER_HEADERS) {
          const value = answer.headers[name];
          if (value !== undefined) void reply.header(name, value);
        }
        void reply.header('x-content-type-options', 'nosniff');
        return reply.code(answer.statusCode ?? 502).send(answer);
      },
    });
  });
  return () => agent.destroy();
}

/**
 * Returns the path to request from the node, exactly as it came. A path that is written in another form than the API's
 * own, such as with `..` or an encoded slash, is refused and not interpreted.
 */
function pathOf({ raw }: FastifyRequest): string {
  const match = /^\/nodes\/[^/?]+(\/v1(?:\/[\w.~:%@!$&'()*+,;=-]+)+)(\?[^#]*)?$/.exec(raw.url ?? '');
  const [, path = '', query = ''] = match ?? [];
  const isPlain = (segment: string | undefined): boolean => segment !== undefined && !/^\.{1,2}$|[/\\]/.test(segment);
  if (match === null || !path.slice(1).split('/').map(decoded).every(isPlain)) {
    throw new ApiError('invalid', 'invalid_request', "expected a path of the node's API, such as /nodes/alice/v1/info");
  }
  return path + query;
}

function decoded(segment: string): string | undefined {
  try {
    return decodeURIComponent(segment);
  } catch {
    return undefined;
  }
}

/** Resolves when the node's answer begins. The request to the node ends together with the client's request. */
function passOn(
  { name, api }: ControlledDaemon,
  path: string,
  agent: Agent,
  { raw, body }: FastifyRequest,
  reply: FastifyReply,
): Promise<IncomingMessage> {
  const headers: Record<string, string> = { authorization: `Bearer ${api.token}` };
  for (const header of REQUEST_HEADERS) {
    const value = raw.headers[header];
    if (value !== undefined && body !== undefined) headers[header] = value;
  }
  const { hostname, port } = new URL(api.url);
  return new Promise((resolve, reject) => {
    const upstream = httpRequest({ host: hostname, port, method: raw.method, path, headers, agent }, resolve);
    upstream.on('error', (error) => {
      if (error instanceof ApiError) reject(error);
      const message = `the connection to ${name} ended before it answered`;
      reject(
        new ApiError('unavailable', 'node_lost', message, { hint: `check whether ${name} still runs`, cause: error }),
      );
    });
    const { socket } = raw;
    reply.raw.once('close', () => {
      upstream.destroy();
      // The unread rest of a body would keep the connection open.
      if (!raw.complete) socket.destroy();
    });
    if (body === undefined) upstream.end();
    else {
      pipeline(body as Readable, limited(), upstream, (error) => {
        if (error !== undefined && error !== null) reject(error);
      });
    }
  });
}

/** Passes on a body up to the size limit. */
function limited(): Transform {
  let size = 0;
  return new Transform({
    transform(chunk: Buffer, _, done) {
      size += chunk.length;
      if (size <= BODY_LIMIT_BYTES) done(null, chunk);
      else done(tooLarge());
    },
  });
}

function tooLarge(): ApiError {
  return new ApiError(
    'tooLarge',
    'request_too_large',
    `expected a body of at most ${BODY_LIMIT_BYTES} bytes, got more`,
  );
}
