/** Starts the cluster's control server on 127.0.0.1, with one dashboard and one API for the whole mesh. */
import { randomBytes } from 'node:crypto';
import type { Logger } from '../../../common/logging.ts';
import { addDashboard } from '../../../daemon/http/dashboard-files.ts';
import { createHttpServer } from '../../../daemon/http/http-server.ts';
import type { ClusterSnapshots } from '../snapshots/snapshots.ts';
import { MessageStream } from './message-stream.ts';
import { addProxy } from './proxy.ts';
import { controlRoutes, type Controls } from './routes.ts';
import { addSnapshotRoutes } from './snapshot-routes.ts';

export interface ControlServerOptions extends Controls {
  readonly snapshots?: ClusterSnapshots | undefined;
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

  const routes = controlRoutes({ control, topology, teaching }, ({ method, path, answer }) => {
    app.route({ method, url: path, handler: answer });
  });
  if (snapshots !== undefined) addSnapshotRoutes(routes, snapshots);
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
