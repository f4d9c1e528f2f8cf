import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * Sets the headers of CORS as lnd does, and returns true if it has answered a preflight. A page of any other origin
 * gains nothing by a request or a WebSocket, since a browser never adds a macaroon by itself.
 */
export function answerCors(origins: readonly string[], request: IncomingMessage, response: ServerResponse): boolean {
  const { origin } = request.headers;
  if (origins.length === 0) return false;
  response.setHeader('vary', 'Origin');
  if (origin === undefined) return false;
  response.setHeader('access-control-allow-headers', 'Content-Type, Accept, Grpc-Metadata-Macaroon');
  response.setHeader('access-control-allow-methods', 'GET, POST, DELETE');
  if (origins.includes(origin) || origins.includes('*')) response.setHeader('access-control-allow-origin', origin);
  if (request.method === 'OPTIONS') response.end();
  return request.method === 'OPTIONS';
}
