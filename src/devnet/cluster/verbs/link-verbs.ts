/** The verbs that shape, cut and restore the links of a running cluster. */
import { Argument, InvalidArgumentError, Option } from 'commander';
import { readKbps, readMilliseconds, readShare } from '../../../common/input/link-figures.ts';
import { linkProfiles, profileNames, shapeOf, shapeText, type ShapeSettings } from '../../link-shaping/shape.ts';
import { linkText } from '../../link-shaping/text.ts';
import type { Mesh } from '../control/contract.ts';
import type { ClusterCall, ClusterVerb } from './verb.ts';

const figure = (flags: string, help: string, read: (text: string) => number | undefined, example: string): Option =>
  new Option(flags, `${help}, such as ${example}`).argParser((text) => {
    const value = read(text);
    if (value === undefined) throw new InvalidArgumentError(`Expected a figure such as ${example}.`);
    return value;
  });

const ends = (): Argument[] => [
  new Argument('<node-a>', 'Name of a node'),
  new Argument('<node-b>', 'Name of another'),
];
const profile = (): Argument =>
  new Argument('[profile]', 'Profile with default values, which the options override').choices(profileNames);
const figures = (): Option[] => [
  figure('--latency <ms>', 'One-way latency', readMilliseconds, '150ms or 2s'),
  figure('--jitter <ms>', 'Variation of the latency', readMilliseconds, '40ms'),
  figure('--stall <share>', 'Share of the packets that stall', readShare, '0.01 or 1%'),
  figure('--stall-ms <ms>', 'Length of a stall', readMilliseconds, '2s'),
  figure('--kbps <rate>', 'Bandwidth of each direction', readKbps, '256 or 2Mbit/s'),
];
const profiles = `The profiles:\n${profileNames.map((name) => `  ${name === 'none' ? 'none: ' : ''}${shapeText(linkProfiles[name])}`).join('\n')}`;

/** Returns the shape that a command line gives. The control server checks its figures. */
async function shapeIn(profile: string | undefined, options: ClusterCall['options']): Promise<ShapeSettings> {
  const { latency: latencyMs, jitter: jitterMs, stall, stallMs, kbps } = options;
  const settings = { profile, latencyMs, jitterMs, stall, stallMs, kbps };
  if (Object.values(settings).some((value) => value !== undefined)) return settings as ShapeSettings;
  const { ApiError } = await import('../../../api/api-error.ts');
  throw new ApiError('invalid', 'invalid_request', 'expected a profile or a figure, such as tor or --latency 150ms', {
    hint: 'the profile none removes all delay, and `runnel cluster links` shows what is set',
  });
}

const linksOf = ({ links, allLinks }: Mesh) => ({ links, allLinks });

const links: ClusterVerb = {
  name: 'links',
  summary: 'Show the links: their delays and cuts',
  example: 'runnel cluster links',
  async run({ cluster }) {
    const mesh = await cluster.mesh();
    const rows = [
      ...mesh.links.map((link) => [`${link.a} – ${link.b}`, linkText(link)] as const),
      ['all others', shapeText(mesh.allLinks ?? linkProfiles.none)] as const,
    ];
    const width = Math.max(...rows.map(([name]) => name.length));
    return { json: linksOf(mesh), text: rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`).join('\n') };
  },
};

const link: ClusterVerb = {
  name: 'link',
  summary: 'Give the link between two nodes latency, jitter, stalls or a bandwidth',
  description: `This replaces the link's earlier figures. ${profiles}`,
  example: 'runnel cluster link alice bob tor --latency 1s',
  args: [...ends(), profile()],
  options: figures(),
  async run({ args: [a, b, name], options, cluster }) {
    const shape = await shapeIn(name, options);
    const json = linksOf(await cluster.post('/cluster/links/shape', { a, b, ...shape }));
    return { json, text: `The link between ${a} and ${b} has ${shapeText(shapeOf(shape))}.` };
  },
};

const linkAll: ClusterVerb = {
  name: 'link-all',
  summary: 'Give all links the same latency, jitter, stalls or bandwidth',
  description: `This replaces the earlier figures of all links. ${profiles}`,
  example: 'runnel cluster link-all continents',
  args: [profile()],
  options: figures(),
  async run({ args: [name], options, cluster }) {
    const shape = await shapeIn(name, options);
    const json = linksOf(await cluster.post('/cluster/links/shape-all', shape));
    return { json, text: `All links have ${shapeText(shapeOf(shape))}.` };
  },
};

const cut: ClusterVerb = {
  name: 'cut',
  summary: 'Cut the link between two nodes until it is restored',
  example: 'runnel cluster cut alice bob --one-way',
  args: ends(),
  options: [new Option('--one-way', 'Keep the connection, but block all traffic from the first node to the second')],
  async run({ args: [a, b], options: { oneWay }, cluster }) {
    const json = linksOf(await cluster.post('/cluster/links/cut', { a, b, oneWay }));
    return { json, text: oneWay ? `No traffic from ${a} reaches ${b}.` : `The link between ${a} and ${b} is cut.` };
  },
};

const restore: ClusterVerb = {
  name: 'mend',
  summary: 'Restore the link between two nodes',
  example: 'runnel cluster mend alice bob',
  args: ends(),
  async run({ args: [a, b], cluster }) {
    const json = linksOf(await cluster.post('/cluster/links/mend', { a, b }));
    return { json, text: `The link between ${a} and ${b} is restored.` };
  },
};

const partition: ClusterVerb = {
  name: 'partition',
  summary: 'Cut all links between groups of nodes',
  description: 'All remaining nodes form one more group.',
  example: 'runnel cluster partition alice,bob carol',
  args: [new Argument('<groups...>', 'Names of the nodes of each group, with commas between them')],
  async run({ args, cluster }) {
    // People also put spaces around a comma.
    const words = args.flat().join(' ').split(',');
    const text = words.map((word) => word.trim()).join(',');
    const groups = text.split(/\s+/).map((group) => group.split(',').filter(Boolean));
    const mesh = await cluster.post('/cluster/links/partition', { groups });
    const rest = mesh.nodes.map(({ name }) => name).filter((name) => !groups.flat().includes(name));
    const all = [...groups, rest].filter((group) => group.length > 0).map((group) => group.join(', '));
    const said =
      all.length > 1 ? `These groups are partitioned: ${all.join(' | ')}.` : 'One group has all nodes: no link is cut.';
    return { json: linksOf(mesh), text: said };
  },
};

const heal: ClusterVerb = {
  name: 'heal',
  summary: 'Restore all links; their delays stay',
  example: 'runnel cluster heal',
  run: async ({ cluster }) => ({
    json: linksOf(await cluster.post('/cluster/links/heal', {})),
    text: 'All links are restored.',
  }),
};

export const linkVerbs: readonly ClusterVerb[] = [links, link, linkAll, cut, restore, partition, heal];
