/** Starts the cluster's control server on 127.0.0.1, with one dashboard and one API for the whole mesh. */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isAbsolute } from 'node:path';
import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { ApiError } from '../../../api/errors.ts';
import type { Logger } from '../../../common/logging.ts';
import { addDashboard } from '../../../daemon/http/dashboard-files.ts';
import { createHttpServer, type Stream } from '../../../daemon/http/http-server.ts';
import { SocketClients } from '../../../daemon/http/socket-clients.ts';
import type { TestNetwork } from '../../stand-ins/test-network.ts';
import { writeMeshFile } from '../../testing/mesh-file.ts';
import type { ClusterSnapshots } from '../snapshots/snapshots.ts';
import type { ControlMessage } from './contract.ts';
import type { ClusterControl } from './control.ts';
import { addNetworkRoutes } from './network-routes.ts';
import { addProxy } from './proxy.ts';
import { controlRoutes, type Controls, type Routes } from './routes.ts';

export interface ControlServerOptions extends Controls {
  readonly snapshots?: ClusterSnapshots | undefined;
  readonly network?: TestNetwork | undefined;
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
  network,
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
  addNetworkRoutes(routes, control, network);
  app.get<{ Params: { name: string } }>('/cluster/nodes/:name/lnd', async ({ params }) => {
    const { name, lnd } = control.node(params.name);
    if (lnd !== undefined) return lnd;
    throw new ApiError('refused', 'lnd_api_off', `${name} does not serve lnd's API`, { hint: 'start with --lnd-api' });
  });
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

/** Sends WebSocket clients the current mesh first, and then everything that happens in it. */
class MessageStream implements Stream {
  readonly #control: ClusterControl;
  readonly #clients: SocketClients<'all'>;
  readonly #unsubscribe: () => void;

  constructor(control: ClusterControl, logger: Logger) {
    this.#control = control;
    this.#clients = new SocketClients(logger);
    this.#unsubscribe = control.subscribe((message) => this.#clients.send(() => JSON.stringify(message)));
  }

  accept(request: IncomingMessage, socket: Duplex, head: Buffer, query: URLSearchParams): void {
    if (query.size > 0)
      throw new ApiError('invalid', 'invalid_request', 'expected no query: this stream always sends all events');
    this.#clients.accept(request, socket, head, 'all', () =>
      JSON.stringify({ mesh: this.#control.lastMesh } satisfies ControlMessage),
    );
  }

  close(): void {
    this.#unsubscribe();
    this.#clients.close('the cluster is stopping');
  }
}

const snapshotInput = z.strictObject({
  id: z.string().regex(/^[0-9]{1,9}$/, { error: "expected a snapshot's id, such as 1" }),
});
/** The ending keeps a slip from replacing another kind of file. */
const saveInput = z.strictObject({
  path: z.string().refine((path) => isAbsolute(path) && path.endsWith('.mesh'), {
    error: 'expected an absolute path that ends in .mesh',
  }),
});

/** Adds the control server's routes for snapshots and saved files. */
function addSnapshotRoutes({ get, post, answer }: Routes, snapshots: ClusterSnapshots): void {
  get('/cluster/snapshots', async () => ({ snapshots: snapshots.list() }));
  answer('/cluster/snapshots', z.strictObject({}), () => snapshots.take());
  post('/cluster/snapshots/:id/revert', snapshotInput, ({ id }) => snapshots.revert(id));
  post('/cluster/snapshots/:id/delete', snapshotInput, ({ id }) => snapshots.delete(id));
  post('/cluster/snapshots/save', saveInput, async ({ path }) => writeMeshFile(path, await snapshots.image()));
}
