import type { FastifyInstance } from 'fastify';

/** Browsers keep the answer to a preflight for two hours at most. */
const PREFLIGHT_SECONDS = 7_200;

/**
 * Tells browsers that pages of these origins may read the server's answers, errors included (Fetch Standard, "HTTP CORS
 * protocol"). The guard still decides what is answered. Call this before any hook that may refuse a request.
 */
export function addAllowedPages(app: FastifyInstance, origins: ReadonlySet<string>): void {
  if (origins.size === 0) return;
  app.addHook('onRequest', async (request, reply) => {
    const { origin } = request.headers;
    if (origin === undefined || !origins.has(origin)) return;
    void reply.headers({ 'Access-Control-Allow-Origin': origin, Vary: 'Origin' });
  });
  // Before a request with a token, a browser asks whether it may send the token.
  app.options('/*', { config: { public: true } }, (_, reply) =>
    reply
      .code(204)
      .headers({
        'Access-Control-Allow-Methods': 'GET, POST, DELETE',
        'Access-Control-Allow-Headers': 'Authorization, Content-Type',
        'Access-Control-Max-Age': PREFLIGHT_SECONDS,
      })
      .send(),
  );
}
