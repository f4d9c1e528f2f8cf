import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createApiServer, EVENTS_PATH } from '../../../daemon/http/server.ts';
import { NodeMetrics } from '../../../daemon/node-metrics.ts';
import { version, type NodeLife } from './node-life.ts';

/** Makes the daemon's HTTP server for one process of a node, and returns what takes its connections. */
export async function serveApi(life: NodeLife, port: number, token: string): Promise<(socket: Duplex) => void> {
  const { node, logger, pace } = life;
  const metrics = new NodeMetrics({ hasOwnProcess: false });
  const server = await createApiServer(
    { events: node.options.events, metrics: () => metrics.scrape(node), token, limited: node.tokens, version, logger },
    life,
  );
  server.app.server.on('upgrade', (request: IncomingMessage, socket: Duplex) => {
    if (request.url?.startsWith(EVENTS_PATH) === true) socket.once('close', pace.beginWaiting());
  });
  const accept = await server.answerFor(port);
  if (life.isOver) await server.close();
  else life.onEnd(() => void server.close());
  return accept;
}
