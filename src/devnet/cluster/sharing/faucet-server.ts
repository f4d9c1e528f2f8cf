/** Serves a shared cluster's faucet to other machines. It shares no route or token with the cluster's control server. */
import type { AddressInfo } from 'node:net';
import { fastify } from 'fastify';
import type { z } from 'zod';
import { RunnelError } from '../../../../protocols/errors.ts';
import { sameToken } from '../../../adapters/files/access.ts';
import { hostLimit } from '../../../adapters/tcp/host-limit.ts';
import { listenProblem } from '../../../adapters/tcp/listen.ts';
import { ApiError, errorKinds, hintOf, kindOf } from '../../../api/errors.ts';
import { MAX_BODY_BYTES, MAX_GUESTS_OF_A_HOST, fundsInput, nameInput } from './contract.ts';
import type { GuestFaucet } from './guest-faucet.ts';

const MAX_CONNECTIONS = 512;
/** No connection lasts longer, however slowly its client sends. */
const CONNECTION_MS = 60_000;

export interface FaucetServerOptions {
  readonly faucet: Pick<GuestFaucet, 'welcome' | 'name' | 'fund'>;
  readonly secret: string;
  readonly host: string;
  readonly port: number;
}

export interface FaucetServer {
  readonly port: number;
  close(): Promise<void>;
}

/** Throws `RunnelError` if the server cannot listen. */
export async function startFaucetServer({ faucet, secret, host, port }: FaucetServerOptions): Promise<FaucetServer> {
  const app = fastify({ bodyLimit: MAX_BODY_BYTES, forceCloseConnections: true, maxRequestsPerSocket: 1 });
  app.server.maxConnections = MAX_CONNECTIONS;
  app.server.on('connection', hostLimit(MAX_GUESTS_OF_A_HOST)).on('connection', (socket) => {
    const timer = setTimeout(() => socket.destroy(), CONNECTION_MS);
    socket.once('close', () => clearTimeout(timer));
  });
  app.addHook('onRequest', async ({ headers }) => {
    if (!sameToken(`Bearer ${secret}`, headers.authorization ?? ''))
      throw new ApiError('unauthorized', 'wrong_secret', "expected the invitation's secret");
  });
  app.setErrorHandler((error: Error & { readonly statusCode?: number }, _, reply) => {
    // Other errors may name the host's files and ports.
    const isOwn = error instanceof RunnelError && kindOf(error) !== 'internal';
    const status = isOwn ? errorKinds[kindOf(error)] : (error.statusCode ?? errorKinds.internal);
    const [code, message] = isOwn ? [error.code, error.message] : ['faucet_failed', `HTTP status ${status}`];
    return reply.status(status).send({ code, message, details: {}, hint: isOwn ? hintOf(error) : undefined });
  });
  app.post('/welcome', async () => faucet.welcome());
  app.post('/name', async ({ body }) => faucet.name(parsed(nameInput, body)));
  app.post('/funds', ({ body, ip }) => faucet.fund(parsed(fundsInput, body), ip));
  try {
    await app.listen({ host, port });
  } catch (error) {
    throw new RunnelError('listen_failed', `the faucet cannot listen: ${listenProblem(error).reason}`);
  }
  return { port: (app.server.address() as AddressInfo).port, close: () => app.close() };
}

function parsed<Schema extends z.ZodType>(schema: Schema, body: unknown): z.output<Schema> {
  const { data, error } = schema.safeParse(body);
  if (error === undefined) return data;
  throw new ApiError('invalid', 'invalid_request', `the request has a wrong field: ${error.issues[0]?.path.join('.')}`);
}
