/** Finds what answers a request: a route of the cluster, a method of a node, or one of the playground's own routes. */
import { z } from 'zod';
import { ApiError } from '../../api/errors.ts';
import { gatherInput } from '../../api/http-input.ts';
import { onlyReads, type MethodSpec } from '../../api/method.ts';
import { Hangup } from '../../common/hangup.ts';
import { contract, methodNames, type MethodName } from '../../features/all/contract.ts';
import { controlRoutes, type Route } from '../cluster/control/routes.ts';
import { version } from '../testing/in-process/node-life.ts';
import type { PlaygroundRequest } from './contract.ts';
import type { PlaygroundControls } from './controls.ts';
import { MAX_TEXT, notInPlayground } from './limits.ts';
import type { World } from './world.ts';

export interface Call {
  readonly method: Route['method'];
  readonly isRead: boolean;
  answer(): Promise<unknown>;
}

/** Throws `ApiError` for a request that reaches no route, and so changes nothing. */
export type Router = (request: PlaygroundRequest) => Call;

type OwnRoute = Route & { readonly isRead?: boolean };

export function routerOf(world: World, controls: PlaygroundControls): Router {
  const routes = methodNames.map((name) => nodeRoute(world, controls, name));
  const { get, post } = controlRoutes(controls, (route) => routes.push(route));
  get('/dashboard.json', () => ({ kind: 'cluster', version, playground: true }));
  for (const command of ['pause', 'step', 'resume'] as const) {
    post(`/cluster/messages/${command}`, z.strictObject({}), () => {
      world.gate[command]();
      return world.timeline.quiet();
    });
  }
  const patterns = routes.map((route) => ({ route, pattern: patternOf(route.path) }));

  return ({ method, path: target, body: text = '' }) => {
    if (Math.max(target.length, text.length) > MAX_TEXT)
      throw new ApiError('tooLarge', 'request_too_large', `expected a request of at most ${MAX_TEXT} characters`);
    const [path = ''] = target.split('?', 1);
    if (path.startsWith('/cluster/snapshots')) throw notInPlayground('take snapshots other than its links');
    const found = patterns.find(({ route, pattern }) => route.method === method && pattern.test(path));
    if (found === undefined) throw new ApiError('notFound', 'unknown_route', `there is no route ${method} ${path}`);
    const { route, pattern } = found;
    const fields = Object.entries(pattern.exec(path)?.groups ?? {});
    const input = {
      params: Object.fromEntries(fields.map(([name, value]) => [name, read('path', decodeURIComponent, value)])),
      query: Object.fromEntries(new URLSearchParams(target.slice(path.length))),
      body: text === '' ? undefined : read('body', JSON.parse, text),
    };
    return { method: route.method, isRead: route.isRead ?? method === 'GET', answer: () => route.answer(input) };
  };
}

function nodeRoute(world: World, { control }: PlaygroundControls, name: MethodName): OwnRoute {
  const spec: MethodSpec = contract[name];
  const { method, path } = spec.http;
  const isRead = onlyReads(spec);
  return {
    method,
    path: `/nodes/:node${path.replace(/\{(\w+)\}/g, ':$1')}`,
    isRead,
    async answer(request) {
      const { node, ...params } = request.params as { node: string };
      if (spec.notInPlayground !== undefined) throw notInPlayground(spec.notInPlayground);
      if (!isRead) control.assertReady();
      // A replay would not know when a caller has left, so no node hears of that.
      const call = { name, ...gatherInput(spec, { ...request, params }), caller: undefined, hangup: new Hangup() };
      return world.node(node).life.answer(call);
    },
  };
}

const patternOf = (path: string): RegExp => new RegExp(`^${path.replace(/:(\w+)/g, '(?<$1>[^/]+)')}$`);

function read(part: string, parse: (text: string) => unknown, text: string): unknown {
  try {
    return parse(text);
  } catch (cause) {
    throw new ApiError('invalid', 'invalid_request', `the ${part} cannot be read: ${(cause as Error).message}`, {
      cause,
    });
  }
}
