import type { Command, Option } from 'commander';
import type { VerbSpec } from '../../../src/api/method.ts';
import { exitStatusHelp } from '../../../src/cli/exit.ts';
import { ALL_COMMANDS, loadVerbs, NO_ACTIONS } from '../../../src/cli/program.ts';
import { createDaemonCommand, daemonHelp } from '../../../src/cli/runneld-flags.ts';
import { topics } from '../../../src/cli/topics.ts';
import { configKeys } from '../../../src/daemon/config/keys.ts';
import { contract, verbNames } from '../../../src/features/all/contract.ts';
import { code, escaped, table } from './markdown.ts';

/*
 * Writes docs/reference/commands.md from the programs' own command lines, the API's contract and the table of settings. So the page
 * says what `--help` says.
 */

/** Returns the whole page. Throws for a verb that no topic has, or that a topic has and the program does not. */
export async function commandsDocument(): Promise<string> {
  const verbs = new Map((await loadVerbs(ALL_COMMANDS, NO_ACTIONS)).map(({ words, command }) => [words, command]));
  const listed = topics.flatMap(([, words]) => words);
  const unlisted = [...verbs.keys()].filter((words) => !listed.includes(words));
  if (unlisted.length > 0) throw new Error(`no topic of the help has: ${unlisted.join(', ')}`);
  const commandOf = (words: string): Command => {
    const command = verbs.get(words);
    if (command === undefined) throw new Error(`runnel has no verb ${words}`);
    return command;
  };
  const lines = [
    '# Commands and settings',
    '',
    'This page is generated from the same texts as `--help`, so do not edit it.',
    '`RUNNEL_WRITE_DOCS=1 npx vitest run test/docs` regenerates it.',
    '',
    '| program | |',
    '|---|---|',
    '| [`runnel`](#runnel) | talks to a running node; starts nodes, clusters and chains |',
    '| [`runneld`](#runneld) | runs a node, as `runnel daemon` does; its [settings](#settings) |',
    '',
    'In a checkout, `runnel` is `./scripts/runnel` and `runneld` is `./scripts/runneld`. There, `./scripts/cluster` and',
    '`./scripts/chain` are short for `./scripts/runnel cluster` and `./scripts/runnel chain`.',
    '',
    '## runnel',
    '',
    '`runnel` alone shows the first commands, `runnel help` the topics below, `runnel help <topic>` one of them, and',
    '`runnel help --all` every command. Common names of read-only commands work too: `status`, `info`, `channel list`,',
    '`listpeers`. Other names, such as `send`, only print the command to use.',
    '',
    ...table(
      ['', ''],
      topics.map(([topic, words]) => [topic, words.map((each) => `[${each}](#${anchorOf(each)})`).join(', ')]),
    ),
    '',
    'A channel is named by its id (the first digits suffice), its short channel id (`103x1x0`) or its funding outpoint.',
    'An amount without a unit is in sat. [Amounts, durations and names](values.md) lists the other forms, such as `1.5k`,',
    '`1500msat` and `0.001btc`.',
    '',
    'Each command has `--help` with an example, `--verbose` for details, `--json` for scripts, and `--host <host:port>` for a node',
    '[on another machine](../operating/running-a-node.md#from-another-machine). `--datadir <path>` names another data folder than',
    '`RUNNEL_DIR` or `~/.runnel`.',
    '',
    ...table(['exit status', ''], statusesIn(exitStatusHelp)),
    '',
    ...topics.flatMap(([topic, words]) => [
      `### ${topic}`,
      '',
      ...words.flatMap((each) => verbSection(each, commandOf(each))),
    ]),
    ...daemonSection(createDaemonCommand()),
  ];
  return `${lines.join('\n')}\n`;
}

const anchorOf = (words: string): string => `runnel-${words.replaceAll(' ', '-')}`;

function verbSection(words: string, command: Command): string[] {
  const name = verbNames.find((each) => ((contract[each] as VerbSpec).cli.verb ?? each) === words);
  const usage = command.registeredArguments.map((each) => {
    const name = `${each.name()}${each.variadic ? '...' : ''}`;
    return each.required ? `<${name}>` : `[${name}]`;
  });
  // The daemon's many options have a chapter of their own.
  if (words === 'daemon') return ['#### runnel daemon', '', 'Run a node: another name for [`runneld`](#runneld).', ''];
  const args = command.registeredArguments.map(({ description, argChoices }, index) => [
    code(usage[index] ?? ''),
    withChoices(description, argChoices),
  ]);
  const http = name === undefined ? undefined : contract[name].http;
  return [
    `#### runnel ${words}`,
    '',
    code(['runnel', words, ...usage].join(' ')) + (http === undefined ? '' : ` · \`${http.method} ${http.path}\``),
    '',
    escaped(command.description()),
    '',
    ...(args.length + command.options.length === 0
      ? []
      : [...table(['', ''], [...args, ...optionRows(command.options)]), '']),
    ...command.commands.flatMap((inner) => verbSection(`${words} ${inner.name()}`, inner)),
  ];
}

function daemonSection(command: Command): string[] {
  const own = command.options.filter(({ long }) => !configKeys.some(({ flag }) => flag === long));
  return [
    '## runneld',
    '',
    escaped(command.description()),
    '',
    ...optionTable(own),
    ...table(['exit status', ''], statusesIn(daemonHelp)),
    '',
    '### Settings',
    '',
    'Each setting is a key of `runneld.toml` in the data folder, an environment variable and a flag: `chain.rpc_url` is',
    '`rpc_url` in the table `[chain]`, `RUNNEL_CHAIN_RPC_URL`, and `--chain-rpc-url`. A flag overrides a variable, and a',
    'variable overrides the file. In flags and variables, commas separate the items of a list. A switch',
    'such as `--tower` (`tower.enabled`, `RUNNEL_TOWER=true`) takes no value.',
    '',
    ...table(
      ['key', 'default', ''],
      configKeys.map(({ name, help, default: value }) => [code(name), valueOf(value), escaped(help)]),
    ),
    '',
  ];
}

const optionTable = (options: readonly Option[]): string[] => [...table(['', ''], optionRows(options)), ''];

const optionRows = (options: readonly Option[]): string[][] =>
  options
    .filter(({ long }) => long !== '--version')
    .map(({ flags, description, argChoices, defaultValue }) => {
      const shown = typeof defaultValue === 'boolean' ? '' : valueOf(defaultValue);
      return [code(flags), withChoices(description, argChoices) + (shown === '' ? '' : ` (default: ${shown})`)];
    });

const withChoices = (description: string, choices: readonly string[] | undefined): string =>
  [escaped(description), ...(choices === undefined ? [] : [choices.map(code).join(', ')])].join(': ');

function valueOf(value: unknown): string {
  const text = Array.isArray(value) ? value.join(',') : String(value ?? '');
  return text === '' ? '' : code(text);
}

/** The rows of a help text's list of exit statuses. */
const statusesIn = (help: string): string[][] =>
  [...help.matchAll(/^ +(\d) +(.+)$/gm)].map(([, status = '', meaning = '']) => [status, escaped(meaning)]);
