/** Makes the help of `runnel` itself: a first screen, the topics, and the whole list. */
import { Command } from 'commander';
import { exitStatusHelp } from './exit.ts';
import { adviceFor, meantWords } from './guesses.ts';
import { topics } from './topics.ts';

/** This fits a terminal of 24 lines and 80 columns. Programs find each option at the beginning of a line. */
const FIRST_SCREEN = `Usage: runnel <command> [arguments] [options]
Start a cluster and pay:
  cluster               Start test nodes with play money, and their dashboard
  invoice, pay          Create an invoice, and pay an invoice
Run a node of your own:
  init, daemon          Create a node, and run it
  overview, doctor      Show its balances, and check its health
  connect, open, close  Connect to a peer, then open and close a channel
Audit a channel:
  channels              List the channels
  audit                 Export a channel's history, then verify or view it

More: \`runnel help\` lists the topics, \`runnel help <topic>\` shows one, and
\`runnel help --all\` shows every command. \`runneld --help\` lists the settings.

  -h, --help            After a command: its options and an example
  -V, --version         Show the version
  --json                Print JSON, for scripts
  --verbose             Print all details, not only the summary
  --datadir <path>      The node's folder (default: RUNNEL_DIR, or ~/.runnel)
  --host <host:port>    A node on another machine: the address of its API,
  --token-file <file>     a file with a token for it,
  --fingerprint <hex>     and the fingerprint of its key,
  --certificate <file>    or a copy of its tls.cert
`;

const SETTINGS = '`runneld --help` lists the settings of a node, as flags, variables and keys of\nrunneld.toml.\n';

function topicList(): string {
  const half = Math.ceil(topics.length / 2);
  const [left = [], right = []] = [topics.slice(0, half), topics.slice(half)].map((column) => {
    const width = Math.max(...column.map(([, , word]) => word.length));
    return column.map(([title, , word]) => `${word.padEnd(width)}  ${title}`);
  });
  const width = Math.max(...left.map((cell) => cell.length));
  const rows = left.map((cell, row) => `  ${cell.padEnd(width)}  ${right[row] ?? ''}`.trimEnd());
  return `Usage: runnel help <topic>, runnel help <command>, or runnel help --all\n\nTopics:\n${rows.join('\n')}\n\n${SETTINGS}`;
}

/** `open --many` is one command, and `audit view` is one inside another. */
const findCommand = (outer: Command, words: string): Command | undefined =>
  outer.commands.find((each) => each.name() === words) ??
  outer.commands.flatMap((each) =>
    words.startsWith(`${each.name()} `) ? (findCommand(each, words.slice(each.name().length + 1)) ?? []) : [],
  )[0];

function topicText(program: Command, [title, verbs]: (typeof topics)[number]): string {
  const help = Object.assign(program.createHelp(), { helpWidth: 80 });
  const width = Math.max(...verbs.map((words) => words.length));
  const rows = verbs.map((words) => help.formatItem(words, width, findCommand(program, words)?.summary() ?? '', help));
  return `${title}:\n${rows.join('\n')}\n\n\`runnel help <command>\` shows its options and an example.\n`;
}

/** Gives the program its short help and the command `help`, once it has all other commands. */
export function addHelp(program: Command, out: (text: string) => void): void {
  const wholeHelp = program.helpInformation.bind(program);
  program.helpInformation = () => FIRST_SCREEN;
  const help = new Command('help')
    .copyInheritedSettings(program)
    .argument('[command...]', 'A command, or a topic')
    .option('--all', 'List every command, and the exit statuses')
    .description('Show the topics, the commands of one, or how to use a command')
    .helpGroup('More:')
    .action((typed: string[], { all }: { readonly all?: boolean }) => {
      if (all === true) return out(`${wholeHelp()}${exitStatusHelp}\n\n${SETTINGS}`);
      if (typed.length === 0) return out(topicList());
      const words = meantWords(typed.map((word) => word.toLowerCase()));
      if (/^(settings|config|configuration)$/.test(words.join(' '))) return out(SETTINGS);
      // Words after a command are its arguments.
      const command = findCommand(program, words.slice(0, 2).join(' ')) ?? findCommand(program, words[0] ?? '');
      const topic = topics.find(([, , word]) => word === words.join(' '));
      if (command === undefined && topic === undefined)
        program.error(`error: ${adviceFor(words) ?? `there is no command or topic '${typed.join(' ')}'`}`);
      command?.outputHelp();
      if (topic !== undefined) out(`${command === undefined ? '' : '\n'}${topicText(program, topic)}`);
    });
  program
    .helpCommand(false)
    .addCommand(help)
    .showHelpAfterError('(`runnel help` lists the topics, and `runnel help --all` every command)');
}
