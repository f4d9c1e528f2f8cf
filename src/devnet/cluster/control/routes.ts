/** Lists the routes that control a mesh. The cluster serves them over HTTP, and the playground answers them in a browser. */
import { z } from 'zod';
import { keepTerms } from '../../../api/contract/forwards.ts';
import { invalidRequest, problemsOf } from '../../../api/errors.ts';
import type { HttpInput } from '../../../api/http-input.ts';
import type { Input } from '../../../features/all/contract.ts';
import { cutInput, linkInput, mendInput, partitionInput, shapeInput } from '../../link-shaping/inputs.ts';
import { fields, nodeName } from '../../topology/fields.ts';
import { topologyText } from '../../topology/text.ts';
import {
  MAX_NODES,
  asJson,
  channelSchema,
  channelFields,
  checked,
  nodeFields,
  nodeShape,
} from '../../topology/topology.ts';
import * as inputs from '../chain/inputs.ts';
import { catalog, lessonNamed } from '../lessons/catalog.ts';
import type { Classroom } from '../lessons/classroom.ts';
import { lessonCommands, playInput, type LessonInfo } from '../lessons/contract.ts';
import type { Lessons } from '../lessons/lessons.ts';
import { cheatInput, nodeInput, trafficInput } from './contract.ts';
import type { ClusterControl } from './control.ts';
import { assertUp } from './controlled-node.ts';
import type { LayoutControl } from './layout-control.ts';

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

/** Adds the control server's routes for chain and time. */
function addChainRoutes({ get, post, answer }: Routes, control: ClusterControl): void {
  get('/cluster/chain', () => control.chain.status());
  post('/cluster/mine', inputs.mineInput, ({ blocks }) => control.mine(blocks));
  post('/cluster/automine', inputs.autoMineInput, (how) => control.onChain(async (chain) => chain.autoMine(how)));
  post('/cluster/reorg', inputs.reorgInput, ({ depth }) => control.onChain((chain) => chain.reorg(depth)));
  post('/cluster/fees', inputs.feesInput, (fees) => control.onChain((chain) => chain.fees(fees)));
  post('/cluster/warp', inputs.warpInput, ({ by }) => control.onChain((chain) => chain.warp(by)));
  post('/cluster/withhold', inputs.withholdInput, ({ txid, blocks }) =>
    control.onChain((chain) => chain.withhold(txid, blocks)),
  );
  answer('/cluster/faucet', inputs.faucetInput, async (payment) => ({
    txid: await control.onChain((chain) => chain.faucet(payment)),
  }));
}

/** Adds the control server's routes by which a node keeps HTLCs and gives them back. */
function addHoldRoutes({ answer }: Routes, control: ClusterControl): void {
  const keep = async (name: string, terms: Input<'keephtlcs'>) => {
    const node = control.node(name);
    control.assertReady();
    assertUp(node);
    const { numHtlcs, amountMsat } = await node.client.keephtlcs(terms);
    return { numHtlcs, amountMsat: String(amountMsat) };
  };
  answer('/cluster/nodes/:name/hold', nodeInput.extend(keepTerms), ({ name, ...terms }) => keep(name, terms));
  answer('/cluster/nodes/:name/release', nodeInput, ({ name }) => keep(name, { share: 0 }));
}

export interface Teaching {
  readonly lessons: Lessons;
  /** Returns the cluster as it is now. */
  readonly room: () => Classroom;
}

/** Adds the control server's routes that list, play and steer lessons. */
function addLessonRoutes({ get, post }: Routes, control: ClusterControl, { lessons, room }: Teaching): void {
  const listed = catalog.map(({ name, title, summary, numSteps }): LessonInfo => ({ name, title, summary, numSteps }));
  get('/cluster/lessons', () => ({ lessons: listed }));
  post('/cluster/lessons/:name/play', playInput, ({ name, stepSeconds }) => {
    const lesson = lessonNamed(name);
    control.assertNoStandby('lesson');
    control.assertIdle();
    return lessons.play(room(), lesson, 1_000 * stepSeconds);
  });
  for (const command of lessonCommands)
    post(`/cluster/lesson/${command}`, z.strictObject({}), () => lessons.command(command));
}

/** Adds the control server's routes that shape, cut and restore links. */
function addLinkRoutes({ post }: Routes, control: ClusterControl): void {
  post('/cluster/links/shape', linkInput, ({ a, b, ...shape }) =>
    control.onLinks([a, b], (plan) => plan.shape(a, b, shape)),
  );
  post('/cluster/links/shape-all', shapeInput, (shape) => control.onLinks([], (plan) => plan.shapeAll(shape)));
  post('/cluster/links/cut', cutInput, ({ a, b, oneWay }) => control.onLinks([a, b], (plan) => plan.cut(a, b, oneWay)));
  post('/cluster/links/mend', mendInput, ({ a, b }) => control.onLinks([a, b], (plan) => plan.mend(a, b)));
  post('/cluster/links/partition', partitionInput, ({ groups }) =>
    control.onLinks(groups.flat(), (plan) => plan.partition(groups)),
  );
  post('/cluster/links/heal', z.strictObject({}), () => control.onLinks([], (plan) => plan.heal()));
}

const newNodeInput = fields('a node', {
  ...nodeShape,
  channels: z.array(channelSchema, { error: 'expected a list of channels' }).max(MAX_NODES).default([]),
});

/** Adds the routes that show and change which nodes and channels a cluster has. */
function addTopologyRoutes({ get, post, remove }: Routes, topology: LayoutControl): void {
  get('/cluster/topology', async () => asJson(await topology.survey()));
  get('/cluster/topology/yaml', async () => ({ text: await topologyText(await topology.survey(), 'yaml') }));
  post('/cluster/nodes', newNodeInput, ({ channels, ...node }) =>
    topology.addNode(checked(nodeFields, node), channels),
  );
  remove('/cluster/nodes/:name', nodeInput, ({ name }) => topology.removeNode(name));
  post('/cluster/channels', channelFields, (channel) => topology.addChannel(channel));
  remove('/cluster/channels/:a/:b', z.strictObject({ a: nodeName, b: nodeName }), ({ a, b }) =>
    topology.removeChannel(a, b),
  );
}
