/** Calls a node's API. Without a name this is the only node of the server, otherwise a node of a cluster. */
import { routes } from 'virtual:api-methods';
import { requestOf } from '../../../sdk/client/request.ts';
import { noteCall } from './pace.ts';
import { call } from './request.ts';
import type { MethodName, NodeClient, Output } from './types.ts';

const paths = routes as Readonly<Record<MethodName, string>>;

export function createNodeClient(name?: string): NodeClient {
  const base = name === undefined ? '' : `/nodes/${encodeURIComponent(name)}`;
  return {
    name,
    async call(methodName, input, signal) {
      noteCall(signal, methodName, input);
      const { method, path, body } = requestOf(paths[methodName], input);
      return (await call({ method, path: `${base}${path}`, body }, signal)) as Output<typeof methodName>;
    },
  };
}
