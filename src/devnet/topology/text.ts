import { asJson, pushOf, type Topology, type TopologyChannel } from './topology.ts';

export const fileFormats = ['yaml', 'json'] as const;
export type FileFormat = (typeof fileFormats)[number];

/** Returns the text of a topology's file. It leaves out what a reader would fill in anyway. */
export async function topologyText({ nodes, channels }: Topology, format: FileFormat): Promise<string> {
  const short = {
    nodes: nodes.map((node) => (Object.keys(asJson(node)).length === 1 ? node.name : node)),
    channels: channels.map(withoutDefaults),
  };
  if (format === 'json') return `${JSON.stringify(asJson(short), null, 2)}\n`;
  const { stringify } = await import('yaml');
  return stringify(short, { aliasDuplicateObjects: false });
}

function withoutDefaults({ pushMsat, private: isPrivate, policies, ...rest }: TopologyChannel): object {
  return {
    ...rest,
    ...(rest.contributionSat === undefined && pushMsat !== pushOf(rest.capacitySat) && { pushMsat }),
    ...(isPrivate && { private: true }),
    ...(Object.keys(policies).length > 0 && { policies }),
  };
}
