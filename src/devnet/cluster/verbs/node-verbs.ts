/** The verbs that show a running cluster, and end or start its nodes. */
import { Argument } from 'commander';
import { table } from '../../../common/text.ts';
import { labelOf } from '../choices.ts';
import { MAX_PER_SECOND } from '../choices.ts';
import { numberIn, type ClusterVerb } from './verb.ts';

const status: ClusterVerb = {
  name: 'status',
  summary: 'Show the nodes, and whether they run',
  example: 'runnel cluster status',
  async run({ cluster }) {
    const mesh = await cluster.mesh();
    const { nodes, tower, blockHeight, traffic } = mesh;
    const rows = [...nodes, ...(tower === undefined ? [] : [{ nodeId: '', ...tower }])].map((node) => [
      labelOf(node),
      node.state,
      `127.0.0.1:${node.apiPort}`,
      node.nodeId,
    ]);
    const paying = traffic.perSecond === 0 ? '' : `, ${traffic.perSecond} random payments a second`;
    const reasons = Object.entries(traffic.failures ?? {}).map(([reason, count]) => `${count} ${reason}`);
    const failed =
      reasons.length === 0
        ? ''
        : ` ${traffic.succeeded} random payments arrived, ${traffic.failed} failed: ${reasons.join(', ')}.`;
    return {
      json: mesh,
      text: `${table(['NODE', 'STATE', 'API', 'ID'], rows, 'No nodes.')}\n\nBlock ${blockHeight}${paying}.${failed}`,
    };
  },
};

const lifeVerb = (name: string, summary: string, done: string): ClusterVerb => ({
  name,
  summary,
  example: `runnel cluster ${name} bob`,
  args: [new Argument('<node>', 'Name of the node')],
  run: async ({ args: [node = ''], cluster }) => ({
    json: await cluster.post(`/cluster/nodes/${encodeURIComponent(node)}/${name}`),
    text: `${node} ${done}.`,
  }),
});

const traffic: ClusterVerb = {
  name: 'traffic',
  summary: 'Make random small payments',
  example: 'runnel cluster traffic 5',
  args: [new Argument('<n>', `Payments a second, up to ${MAX_PER_SECOND}; 0 ends them`)],
  async run({ args: [rate], cluster }) {
    const mesh = await cluster.post('/cluster/traffic', { perSecond: numberIn(rate) });
    return { json: mesh, text: `${mesh.traffic.perSecond} random payments a second.` };
  },
};

export const nodeVerbs: readonly ClusterVerb[] = [
  status,
  lifeVerb('kill', 'Kill a node, as in a crash', 'is killed'),
  lifeVerb('stop', 'Stop a node gracefully', 'has stopped'),
  lifeVerb('restart', 'Start a node again', 'is up'),
  traffic,
];
