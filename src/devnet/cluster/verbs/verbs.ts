/** Adds the verbs that steer a running cluster to `runnel cluster`. */
import { Command } from 'commander';
import { shellWord } from '../../../adapters/process/shell.ts';
import { json } from '../../../common/text.ts';
import { chainVerbs } from './chain-verbs.ts';
import { holdVerbs } from './hold-verbs.ts';
import { lessonVerbs } from './lesson-verbs.ts';
import { linkVerbs } from './link-verbs.ts';
import { nodeVerbs } from './node-verbs.ts';
import { snapshotVerbs } from './snapshot-verbs.ts';
import { topologyVerbs } from './topology-verbs.ts';
import type { ClusterVerb } from './verb.ts';

const topics: readonly (readonly [topic: string, verbs: readonly ClusterVerb[]])[] = [
  ['The nodes of a running cluster', nodeVerbs],
  ['Its topology', topologyVerbs],
  ['Its links', linkVerbs],
  ['Its chain and time', chainVerbs],
  ['Its snapshots', snapshotVerbs],
  ['Held HTLCs', holdVerbs],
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
