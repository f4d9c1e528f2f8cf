/** Starts the cluster's control server on 127.0.0.1, with one dashboard and one API for the whole mesh. */
import { randomBytes } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { invalidRequest, problemsOf } from '../../../api/errors.ts';
import type { Logger } from '../../../common/logging.ts';
import { addDashboard } from '../../../daemon/http/dashboard-files.ts';
import { createHttpServer } from '../../../daemon/http/http-server.ts';
import type { ClusterSnapshots } from '../snapshots/snapshots.ts';
import { addChainRoutes } from './chain-routes.ts';
import { cheatInput, nodeInput, trafficInput } from './contract.ts';
import type { ClusterControl } from './control.ts';
import { addHoldRoutes } from './hold-routes.ts';
import { addLessonRoutes, type Teaching } from './lesson-routes.ts';
import { addLinkRoutes } from './link-routes.ts';
import { MessageStream } from './message-stream.ts';
import { addProxy } from './proxy.ts';
import { addSnapshotRoutes } from './snapshot-routes.ts';
import type { TopologyControl } from './topology-control.ts';
import { addTopologyRoutes } from './topology-routes.ts';

export interface ControlServerOptions {
  readonly control: ClusterControl;
  /** Without it, the server has no routes for the topology. */
  readonly topology?: TopologyControl | undefined;
  readonly snapshots?: ClusterSnapshots | undefined;
  readonly teaching?: Teaching | undefined;
  /** The port to listen on. With 0, any free port is used. */
  readonly port: number;
  readonly version: string;
  readonly logger: Logger;
}

export interface ControlServer {
  readonly port: number;
  /** The token gives full control over the cluster. */
  readonly token: string;
  /** The dashboard's address with the token in it. */
  readonly link: string;
  close(): Promise<void>;
}

type AddRoute = <Schema extends z.ZodType>(
  path: string,
  schema: Schema,
  act: (input: z.output<Schema>) => unknown,
) => void;

export interface Routes {
  readonly app: FastifyInstance;
  /** Adds a route that changes something and answers with the mesh after the change. */
  readonly post: AddRoute;
  /** Adds a route like `post`, with the method DELETE. */
  readonly remove: AddRoute;
  /** Adds a route that changes something and answers with what `act` returns. */
  readonly answer: AddRoute;
}

/** Starts the server with a new token. Throws `ApiError` if it cannot listen. */
export async function startControlServer({
  control,
  topology,
  snapshots,
  teaching,
  port: wanted,
  version,
  logger,
}: ControlServerOptions): Promise<ControlServer> {
  const token = randomBytes(32).toString('hex');
  const server = createHttpServer({
    token,
    tokenHint: 'open the link that the cluster printed: it contains the token',
    routeHint: 'use /cluster/mesh, /cluster/events, or /nodes/<name>/v1/… for the API of a node',
    portFlag: '--dashboard-port',
    logger,
  });
  const { app } = server;

  const answer: AddRoute = (path, schema, act) => void app.post(path, async (request) => act(inputOf(schema, request)));
  const post: AddRoute = (path, schema, act) =>
    answer(path, schema, async (input) => {
      await act(input);
      return control.mesh();
    });
  const remove: AddRoute = (path, schema, act) =>
    void app.delete(path, async (request) => {
      await act(inputOf(schema, request));
      return control.mesh();
    });
  const routes: Routes = { app, post, remove, answer };
  app.get('/cluster/mesh', () => control.mesh());
  post('/cluster/nodes/:name/kill', nodeInput, ({ name }) => control.command(name, 'kill'));
  post('/cluster/nodes/:name/stop', nodeInput, ({ name }) => control.command(name, 'stop'));
  post('/cluster/nodes/:name/restart', nodeInput, ({ name }) => control.command(name, 'restart'));
  addLinkRoutes(routes, control);
  addChainRoutes(routes, control);
  addHoldRoutes(routes, control);
  if (topology !== undefined) addTopologyRoutes(routes, topology);
  if (snapshots !== undefined) addSnapshotRoutes(routes, snapshots);
  if (teaching !== undefined) addLessonRoutes(routes, control, teaching);
  post('/cluster/traffic', trafficInput, ({ perSecond }) => control.setTraffic(perSecond));
  post('/cluster/cheat', cheatInput, ({ cheater, channel }) => control.cheat(cheater, channel));
  await addDashboard(app, { kind: 'cluster', version });
  const closeProxy = await addProxy(app, control);
  server.addStream('/cluster/events', new MessageStream(control, logger));

  const close = async (): Promise<void> => {
    closeProxy();
    await server.close();
  };
  try {
    const port = await server.listen(wanted);
    return { port, token, link: `http://127.0.0.1:${port}/#token=${token}`, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Joins the input from path, query and body. Throws `ApiError` if a field is given twice or is wrong. */
function inputOf<Schema extends z.ZodType>(schema: Schema, request: FastifyRequest): z.output<Schema> {
  const body = request.body ?? {};
  if (typeof body !== 'object' || Array.isArray(body)) {
    throw invalidRequest([{ field: '', message: 'expected a JSON object as the body' }]);
  }
  const inPath = request.params as Record<string, string>;
  const twice = Object.keys(inPath).filter((name) => Object.hasOwn(body, name));
  const problems = twice.map((field) => ({ field, message: 'expected in the path only, got it twice' }));
  if (Object.keys(request.query as object).length > 0) {
    problems.push({ field: '', message: 'expected the input in the body, got a query' });
  }
  const result = schema.safeParse({ ...body, ...inPath });
  if (result.success && problems.length === 0) return result.data;
  throw invalidRequest([...problems, ...(result.error === undefined ? [] : problemsOf(result.error))]);
}
