/** Lists the routes that control a mesh. The cluster serves them over HTTP, and the playground answers them in a browser. */
import type { z } from 'zod';
import { invalidRequest, problemsOf } from '../../../api/errors.ts';
import type { HttpInput } from '../../../api/http-input.ts';
import { addChainRoutes } from './chain-routes.ts';
import { cheatInput, nodeInput, trafficInput } from './contract.ts';
import type { ClusterControl } from './control.ts';
import { addHoldRoutes } from './hold-routes.ts';
import type { LayoutControl } from './layout-control.ts';
import { addLessonRoutes, type Teaching } from './lesson-routes.ts';
import { addLinkRoutes } from './link-routes.ts';
import { addTopologyRoutes } from './topology-routes.ts';

export interface Controls {
  readonly control: ClusterControl;
  /** Without it, the server has no routes for the topology. */
  readonly topology?: LayoutControl | undefined;
  readonly teaching?: Teaching | undefined;
  /** Returns the mesh as the routes show it, if that is more than `control` knows. */
  readonly mesh?: () => Promise<unknown>;
}

export interface Route {
  readonly method: 'GET' | 'POST' | 'DELETE';
  /** It has `:field` for each field of the input that is part of it. */
  readonly path: string;
  readonly answer: (request: HttpInput) => Promise<unknown>;
}

type AddRoute = <Schema extends z.ZodType>(
  path: string,
  schema: Schema,
  act: (input: z.output<Schema>) => unknown,
) => void;

export interface Routes {
  /** Adds a route that changes nothing. */
  readonly get: (path: string, read: () => unknown) => void;
  /** Adds a route that changes something and answers with the mesh after the change. */
  readonly post: AddRoute;
  /** Adds a route like `post`, with the method DELETE. */
  readonly remove: AddRoute;
  /** Adds a route that changes something and answers with what `act` returns. */
  readonly answer: AddRoute;
}

/** Gives each route to `add`, and returns the functions that add more. */
export function controlRoutes(
  { control, topology, teaching, mesh = () => control.mesh() }: Controls,
  add: (route: Route) => void,
): Routes {
  const adder =
    (method: Route['method'], show: (result: unknown) => unknown): AddRoute =>
    (path, schema, act) =>
      add({ method, path, answer: async (request) => show(await act(inputOf(schema, request))) });
  const routes: Routes = {
    get: (path, read) => add({ method: 'GET', path, answer: async () => read() }),
    post: adder('POST', mesh),
    remove: adder('DELETE', mesh),
    answer: adder('POST', (result) => result),
  };
  const { get, post } = routes;
  get('/cluster/mesh', mesh);
  post('/cluster/nodes/:name/kill', nodeInput, ({ name }) => control.command(name, 'kill'));
  post('/cluster/nodes/:name/stop', nodeInput, ({ name }) => control.command(name, 'stop'));
  post('/cluster/nodes/:name/restart', nodeInput, ({ name }) => control.command(name, 'restart'));
  addLinkRoutes(routes, control);
  addChainRoutes(routes, control);
  addHoldRoutes(routes, control);
  if (topology !== undefined) addTopologyRoutes(routes, topology);
  if (teaching !== undefined) addLessonRoutes(routes, control, teaching);
  post('/cluster/traffic', trafficInput, ({ perSecond }) => control.setTraffic(perSecond));
  post('/cluster/cheat', cheatInput, ({ cheater, channel }) => control.cheat(cheater, channel));
  return routes;
}

/** Joins the input from path, query and body. Throws `ApiError` if a field is given twice or is wrong. */
function inputOf<Schema extends z.ZodType>(schema: Schema, request: HttpInput): z.output<Schema> {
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
