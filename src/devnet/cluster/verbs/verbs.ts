/** Adds the verbs that steer a running cluster to `runnel cluster`. */
import { Argument, Command, Option } from 'commander';
import { shellWord } from '../../../adapters/process/shell.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { parseSeconds } from '../../../common/input/durations.ts';
import { readShare } from '../../../common/input/link-figures.ts';
import { json } from '../../../common/text.ts';
import { chainVerbs } from './chain-verbs.ts';
import { lessonVerbs } from './lesson-verbs.ts';
import { linkVerbs } from './link-verbs.ts';
import { networkVerbs } from './network-verbs.ts';
import { nodeVerbs } from './node-verbs.ts';
import { snapshotVerbs } from './snapshot-verbs.ts';
import { topologyVerbs } from './topology-verbs.ts';
import { numberIn, type ClusterVerb } from './verb.ts';

const pathOf = (node: string, verb: string): string => `/cluster/nodes/${encodeURIComponent(node)}/${verb}`;

const hold: ClusterVerb = {
  name: 'hold',
  summary: 'Make a node hold the HTLCs that it receives, and fail them late',
  description:
    'Without options, the node holds all HTLCs until 6 blocks before their expiry. It stops holding when it restarts.',
  example: 'runnel cluster hold carol --share 50% --until-blocks 10',
  args: [new Argument('<node>', 'Name of the node')],
  options: [
    new Option('--share <share>', 'Part of the payments to hold, such as 0.5 or 50% (default: all)'),
    new Option('--until-blocks <n>', 'Blocks after which the node fails all held HTLCs and stops holding'),
    new Option('--seconds <n>', 'Maximum seconds for which each HTLC is held'),
    new Option('--past-expiry', 'Hold HTLCs beyond their expiry, so that the peer has to close the channel'),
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
    return { json, text: `${node} holds the HTLCs of ${percent} % of its incoming payments.` };
  },
};

const release: ClusterVerb = {
  name: 'release',
  summary: 'Make a node fail the HTLCs that it holds, and stop holding',
  example: 'runnel cluster release carol',
  args: [new Argument('<node>', 'Name of the node')],
  async run({ args: [node = ''], cluster }) {
    const json = (await cluster.request('POST', pathOf(node, 'release'), {})) as {
      numHtlcs: number;
      amountMsat: string;
    };
    const htlcs = json.numHtlcs === 1 ? '1 HTLC' : `${json.numHtlcs} HTLCs`;
    return { json, text: `${node} fails ${htlcs} with ${formatMsat(BigInt(json.amountMsat))}.` };
  },
};

/** The verbs by which a node of a running cluster keeps HTLCs. */
const holdVerbs: readonly ClusterVerb[] = [hold, release];

const topics: readonly (readonly [topic: string, verbs: readonly ClusterVerb[]])[] = [
  ['The nodes of a running cluster', nodeVerbs],
  ['Its topology', topologyVerbs],
  ['Its links', linkVerbs],
  ['Its chain and time', chainVerbs],
  ['Its snapshots', snapshotVerbs],
  ['Held HTLCs', holdVerbs],
  ['Its stand-in nodes, with --graph', networkVerbs],
  ['Lessons', lessonVerbs],
];

interface Output {
  readonly environment: Readonly<Record<string, string | undefined>>;
  out(text: string): void;
}

export function addClusterVerbs(cluster: Command, surroundings: Output): void {
  for (const [topic, verbs] of topics) {
    for (const verb of verbs) cluster.addCommand(createCommand(verb, surroundings).helpGroup(`${topic}:`));
  }
  cluster.usage('[options]\n       runnel cluster <command> [arguments]');
  // This is set so late, since a verb inherits the text of `runnel` after it was made.
  cluster.hook('preSubcommand', (_, command) => {
    const verb = topics.flatMap(([, verbs]) => verbs).find(({ name }) => name === command.name());
    if (verb !== undefined) command.showHelpAfterError(`(for example: ${verb.example}; --help shows all options)`);
  });
  // The options that start a cluster mean nothing to one that runs.
  cluster.hook('preSubcommand', (_, verb) => {
    const given = cluster.options.find(
      (option) => option.long !== '--json' && cluster.getOptionValueSource(option.attributeName()) === 'cli',
    );
    if (given !== undefined) verb.error(`error: ${given.long} is for the start of a cluster, not for ${verb.name()}`);
  });
}

/** Refuses the word behind `runnel cluster` if it is neither a verb nor an option, and says what may be meant. */
export function refuseUnknownVerb(cluster: Command, word: string | undefined): void {
  const names = cluster.commands.map((verb) => verb.name());
  if (word === undefined || word.startsWith('-') || names.includes(word)) return;
  const flag = /\.mesh$/i.test(word) ? '--from' : /\.(json|ya?ml)$/i.test(word) ? '--file' : undefined;
  const hint =
    flag === undefined
      ? `expected one of ${names.toSorted().join(', ')}`
      : `to start from this file, write ${flag} ${shellWord(word)}`;
  cluster.error(`error: unknown command '${word}': ${hint}`);
}

function createCommand(verb: ClusterVerb, surroundings: Output): Command {
  const description = [`${verb.summary}.`, verb.description].filter(Boolean).join('\n\n');
  const command = new Command(verb.name).summary(verb.summary).description(description);
  command.addHelpText('after', `\nExample:\n  $ ${verb.example}`);
  for (const argument of verb.args ?? []) command.addArgument(argument);
  for (const option of verb.options ?? []) command.addOption(option);
  command.option(
    '--cluster <folder>',
    "Folder of the cluster, or its dashboard's link (default: RUNNEL_CLUSTER, or the only cluster that runs)",
  );
  command.option('--json', 'Print JSON, for scripts');
  return command.action(async () => {
    const { ControlClient } = await import('../control/client.ts');
    const { findCluster } = await import('../control/registry.ts');
    const given = command.optsWithGlobals<{ cluster?: string; datadir?: string; json?: boolean }>();
    const named = given.cluster ?? given.datadir ?? (surroundings.environment.RUNNEL_CLUSTER || undefined);
    const [cluster, options] = [new ControlClient(findCluster(named)), command.opts()];
    const say = (text: string): void => void (given.json === true || surroundings.out(`${text}\n`));
    const answer = await verb.run({ args: command.processedArgs as (string | undefined)[], options, cluster, say });
    surroundings.out(`${given.json === true ? json(answer.json) : answer.text}\n`);
  });
}
