/** Adds the routes that show and change which nodes and channels a cluster has. */
import { z } from 'zod';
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
import { nodeInput } from './contract.ts';
import type { LayoutControl } from './layout-control.ts';
import type { Routes } from './routes.ts';

const newNodeInput = fields('a node', {
  ...nodeShape,
  channels: z.array(channelSchema, { error: 'expected a list of channels' }).max(MAX_NODES).default([]),
});

export function addTopologyRoutes({ get, post, remove }: Routes, topology: LayoutControl): void {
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
