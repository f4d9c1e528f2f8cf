import { nodeApi } from '../../../src/features/all/node.ts';

type Node = Parameters<typeof nodeApi>[0];
type Api = ReturnType<typeof nodeApi>;

const apis = new WeakMap<Node, Api>();

/** Returns the API of a node. Like a daemon, it makes it only once, which takes longer than most calls. */
export function apiOfNode(node: Node): Api {
  if (!apis.has(node)) apis.set(node, nodeApi(node));
  return apis.get(node)!;
}
