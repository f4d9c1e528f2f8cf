/** The verbs of `runnel` that start something: a node, a cluster or a chain. Each takes over the process. */
import type { Command, Option } from 'commander';
import { ambiguityOf } from '../../common/input/amounts.ts';
import { createClusterCommand, optionsOf } from '../../devnet/cluster/options.ts';
import { addClusterVerbs, refuseUnknownVerb } from '../../devnet/cluster/verbs/verbs.ts';
import { createDemoVerbs } from '../../devnet/demo/demo-verbs.ts';
import { createChainCommand } from '../../devnet/regtest/command.ts';
import { textBelow } from '../help.ts';
import type { Surroundings } from '../main.ts';
import type { Confirm } from '../reading-check.ts';
import { createDaemonCommand, flagsOf } from '../runneld-flags.ts';
import { prepareV8 } from '../v8-settings.ts';
import type { Verb } from '../verbs.ts';

/** Makes the commands. What they run is loaded only when it is needed, so that help answers at once. */
export function createProgramVerbs(surroundings: Pick<Surroundings, 'environment' | 'out'>, confirm?: Confirm): Verb[] {
  const daemon = createDaemonCommand().action(async () => {
    prepareV8();
    const { runDaemonProgram } = await import('../daemon-program.ts');
    process.exit(await runDaemonProgram(() => flagsOf(daemon)));
  });
  const cluster = createClusterCommand('runnel cluster').action(async () => {
    const { runClusterProgram } = await import('../../devnet/cluster/program.ts');
    process.exit(await runClusterProgram(optionsOf(cluster)));
  });
  addClusterVerbs(cluster, surroundings);
  // Of a cluster's amounts, only this one may have decimals of a sat.
  cluster.hook('preAction', (_, verb) => {
    const ambiguity = ambiguityOf(verb.opts<{ push?: string }>().push ?? '');
    return ambiguity === undefined ? undefined : confirm?.([ambiguity]);
  });
  return [
    { words: 'daemon', command: daemon },
    { words: 'cluster', command: cluster },
    { words: 'chain', command: createChainCommand('runnel chain') },
    ...createDemoVerbs(),
  ].map((verb) => ({ ...verb, isProgram: true }));
}

/**
 * Prepares `runnel` for these verbs, once it has them. It takes `--datadir` and `--json` wherever they stand, but a
 * program has its own options of these names.
 */
export function handOverOptions(runnel: Command, verbs: readonly Verb[]): void {
  for (const { command } of verbs) {
    // An option behind an inner verb is that verb's, even if the program has one of the same name.
    command.enablePositionalOptions(command.commands.length > 0);
    for (const each of [command, ...command.commands]) each.configureHelp({ ...textBelow, showGlobalOptions: false });
  }
  runnel.hook('preSubcommand', (_, command) => {
    if (!verbs.some((verb) => verb.command === command)) return;
    if (command.name() === 'cluster') refuseUnknownVerb(command, runnel.args[1]);
    // The help needs none of these options, and a node's own command always has `--datadir`.
    if (runnel.args.some((word) => word === '--help' || word === '-h')) return;
    for (const option of runnel.options.filter((each) => runnel.getOptionValueSource(each.attributeName()) === 'cli')) {
      const name = option.attributeName();
      // These commands always print all details.
      if (name === 'verbose') continue;
      // A node's own command, such as `alice cluster mine`, names its cluster by the data folder.
      if (name === 'datadir' && command.commands.some((inner) => inner.name() === runnel.args[1])) continue;
      if (!command.options.some((own: Option) => own.attributeName() === name))
        command.error(`error: unknown option '${option.long}'`);
      command.setOptionValueWithSource(name, runnel.getOptionValue(name), 'cli');
    }
  });
}
