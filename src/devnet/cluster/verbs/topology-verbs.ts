/** The verbs that add nodes and channels to a running cluster, take them away, and save them as a file. */
import { Argument, Option } from 'commander';
import { shellWord } from '../../../adapters/process/shell.ts';
import { withField, type ClusterVerb } from './verb.ts';

const channelOptions = (): Option[] => [
  new Option(
    '--push <amount>',
    "Part of the capacity on the other node's side: sat, or a share such as 30% (default: 50%)",
  ),
  new Option('--contribution <amount>', 'Part that the other node funds, instead of --push'),
  new Option('--private', 'Do not announce the channel'),
  new Option('--policy <node.name=value>', 'Fee of one side, such as bob.feePpm=500; may be repeated').argParser(
    withField,
  ),
];

const termsOf = ({ push, contribution, private: isPrivate, policy }: Readonly<Record<string, unknown>>): object => ({
  pushMsat: typeof push === 'string' && !/[a-z]{2}|%/i.test(push) ? `${push} sat` : push,
  contributionSat: contribution,
  private: isPrivate,
  policies: policy,
});

const CAPACITY = 'Capacity in sat, or with a unit such as 0.01btc (default: 1000000)';

const addNode: ClusterVerb = {
  name: 'add-node',
  summary: 'Start one more node, and open its first channels',
  example: 'runnel cluster add-node shop alice bob --set policy.feePpm=500',
  args: [
    new Argument('<name>', 'Name of the new node'),
    new Argument('[nodes...]', 'It opens a channel with each of these'),
  ],
  options: [
    new Option('--set <name=value>', 'A field that a node has in a topology file; may be repeated').argParser(
      withField,
    ),
    new Option('--capacity <amount>', CAPACITY),
    ...channelOptions(),
  ],
  async run({ args: [name, ...rest], options, cluster }) {
    const peers = rest.flat();
    const channels = peers.map((to) => ({ from: name, to, capacitySat: options.capacity, ...termsOf(options) }));
    const json = await cluster.post('/cluster/nodes', { ...(options.set as object | undefined), name, channels });
    const next = `Give it a channel with: runnel cluster add-channel ${name} <node>`;
    return { json, text: `${name} is up. ${peers.length === 0 ? next : `It can pay through ${peers.join(', ')}.`}` };
  },
};

const removeNode: ClusterVerb = {
  name: 'remove-node',
  summary: "Close a node's channels, stop it and delete its data",
  example: 'runnel cluster remove-node shop',
  args: [new Argument('<node>', 'Name of the node')],
  run: async ({ args: [node = ''], cluster }) => ({
    json: await cluster.request('DELETE', `/cluster/nodes/${encodeURIComponent(node)}`),
    text: `${node} is removed.`,
  }),
};

const addChannel: ClusterVerb = {
  name: 'add-channel',
  summary: 'Fund and open a channel, and mine until all nodes know it',
  example: 'runnel cluster add-channel alice erin 0.02btc --push 30% --policy erin.feePpm=500',
  args: [
    new Argument('<node-a>', 'The node that opens the channel'),
    new Argument('<node-b>', 'The other node'),
    new Argument('[capacity]', CAPACITY),
  ],
  options: channelOptions(),
  run: async ({ args: [from, to, capacitySat], options, cluster }) => ({
    json: await cluster.post('/cluster/channels', { from, to, capacitySat, ...termsOf(options) }),
    text: `${from} and ${to} can use their new channel.`,
  }),
};

const removeChannel: ClusterVerb = {
  name: 'remove-channel',
  summary: 'Close all channels between two nodes cooperatively',
  example: 'runnel cluster remove-channel alice erin',
  args: [new Argument('<node-a>', 'The node that asks for the close'), new Argument('<node-b>', 'The other node')],
  run: async ({ args: [a = '', b = ''], cluster }) => ({
    json: await cluster.request('DELETE', `/cluster/channels/${encodeURIComponent(a)}/${encodeURIComponent(b)}`),
    text: `${a} and ${b} have no channel any more.`,
  }),
};

const topology: ClusterVerb = {
  name: 'topology',
  summary: 'Show the nodes and channels as a file for --file, or save that',
  description: 'It has all open channels, with the balances and policies that they have now.',
  example: 'runnel cluster topology shop.yaml',
  args: [new Argument('[file]', 'File to write: JSON if it ends in .json, else YAML')],
  async run({ args: [path], cluster }) {
    const { topologyText } = await import('../../topology/text.ts');
    const { writeTopology } = await import('../../topology/file.ts');
    const { topologySchema } = await import('../../topology/topology.ts');
    const json = await cluster.request('GET', '/cluster/topology');
    const found = topologySchema.parse(json);
    if (path === undefined) return { json, text: (await topologyText(found, 'yaml')).trimEnd() };
    await writeTopology(path, found);
    return { json, text: `Saved. Start an equal cluster with: runnel cluster --file ${shellWord(path)}` };
  },
};

export const topologyVerbs: readonly ClusterVerb[] = [addNode, removeNode, addChannel, removeChannel, topology];
