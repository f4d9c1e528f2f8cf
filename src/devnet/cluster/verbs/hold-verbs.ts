/** The verbs by which a node of a running cluster keeps HTLCs. */
import { Argument, Option } from 'commander';
import { formatMsat } from '../../../common/amounts.ts';
import { parseSeconds } from '../../../common/input/durations.ts';
import { readShare } from '../../../common/input/link-figures.ts';
import { numberIn, type ClusterVerb } from './verb.ts';

const pathOf = (node: string, verb: string): string => `/cluster/nodes/${encodeURIComponent(node)}/${verb}`;

const hold: ClusterVerb = {
  name: 'hold',
  summary: 'Make a node keep the HTLCs that it receives, and fail them late',
  description: 'Without options, it keeps all until 6 blocks before their expiry. A restart of the node ends this.',
  example: 'runnel cluster hold carol --share 50% --until-blocks 10',
  args: [new Argument('<node>', 'Name of the node')],
  options: [
    new Option('--share <share>', 'Part of the payments to keep, such as 0.5 or 50% (default: all)'),
    new Option('--until-blocks <n>', 'Blocks after which the node fails all and keeps no more'),
    new Option('--seconds <n>', 'Seconds for which each HTLC is kept at most'),
    new Option('--past-expiry', 'Keep HTLCs beyond their expiry, so that the peer has to close the channel'),
  ],
  async run({ args: [node = ''], options: { share = '1', untilBlocks, seconds, pastExpiry }, cluster }) {
    const terms = {
      share: readShare(String(share)) ?? share,
      untilBlocks: numberIn(untilBlocks),
      seconds: typeof seconds === 'string' ? (parseSeconds(seconds) ?? seconds) : undefined,
      pastExpiry,
    };
    const json = await cluster.request('POST', pathOf(node, 'hold'), terms);
    const percent = Number((100 * Number(terms.share)).toFixed(2));
    return { json, text: `${node} keeps the HTLCs of ${percent} % of the payments that come to it.` };
  },
};

const release: ClusterVerb = {
  name: 'release',
  summary: 'Make a node fail the HTLCs that it keeps, and keep no more',
  example: 'runnel cluster release carol',
  args: [new Argument('<node>', 'Name of the node')],
  async run({ args: [node = ''], cluster }) {
    const json = (await cluster.request('POST', pathOf(node, 'release'), {})) as {
      numHtlcs: number;
      amountMsat: string;
    };
    const htlcs = json.numHtlcs === 1 ? '1 HTLC' : `${json.numHtlcs} HTLCs`;
    return { json, text: `${node} gives back ${htlcs} with ${formatMsat(BigInt(json.amountMsat))} sat.` };
  },
};

export const holdVerbs: readonly ClusterVerb[] = [hold, release];
