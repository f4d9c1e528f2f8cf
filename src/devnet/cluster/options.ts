import { resolve } from 'node:path';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { pastedWord } from '../../common/input/clean.ts';
import { parseSeconds } from '../../common/input/durations.ts';
import { isClusterHost } from '../../common/input/invitation.ts';
import { profileNames, type LinkProfile } from '../link-shaping/shape.ts';
import {
  MAX_PER_SECOND,
  chainBackends,
  chainKinds,
  mempoolKinds,
  type ChainBackend,
  type ChainKind,
  type Implementation,
  type MempoolKind,
} from './choices.ts';
import { implementationList } from './foreign/option.ts';
import { topologies, type TopologyKind } from './topology.ts';
import { withField } from './verbs/verb.ts';

export interface ClusterOptions {
  readonly nodes: number;
  /** Nodes of these implementations follow Runnel's. */
  readonly with?: Implementation[];
  /** True to add a provider of inbound liquidity, and a shop that starts empty. */
  readonly liquidity?: boolean;
  readonly topology: TopologyKind;
  /** A file with a topology, which takes the place of `nodes` and `topology`. */
  readonly file?: string;
  /** A saved mesh, whose nodes and chain the cluster begins with. */
  readonly from?: string;
  /** `mainnet`, or a file with the graph whose nodes become stand-ins. */
  readonly graph?: string;
  /** The fields of the stand-ins' model, as they were typed. */
  readonly model?: object;
  readonly seed: string;
  readonly chain: ChainKind;
  readonly chainBackend?: ChainBackend;
  readonly mempool?: MempoolKind;
  readonly payments: number;
  /** The folder that keeps the state. Without it, the state is deleted at the end. */
  readonly keep?: string;
  readonly basePort?: number;
  /** The seconds from one block to the next while the cluster stays up. 0 mines no blocks. */
  readonly blockInterval: number;
  /** The number of random payments in a second while the cluster stays up. */
  readonly traffic: number;
  /** The profile of all links. */
  readonly links?: LinkProfile;
  /** True to run a watchtower for all nodes. */
  readonly tower: boolean;
  /** True to give the first node a log in PostgreSQL and a standby. */
  readonly standby?: boolean;
  /** True to give the first node a validating signer. */
  readonly signer?: boolean;
  /** True to have the nodes serve lnd's API. */
  readonly lndApi?: boolean;
  /** Opens the cluster to other machines, at this address of its own, or with `true` at the one in its network. */
  readonly share?: string | true;
  readonly dashboard: boolean;
  /** The dashboard's port; any free port if undefined. */
  readonly dashboardPort?: number;
  /** True to open the dashboard in the browser. */
  readonly open: boolean;
  readonly check: boolean;
  readonly json: boolean;
  /** The names of the options that the command line sets. */
  readonly given: ReadonlySet<string>;
}

const helpOf = (program: string): string => `
The default topology, mesh, is a line of channels of 10\u202f000\u202f000 sat, with shortcuts of 1\u202f000\u202f000 sat across it. Small
payments take the shortcuts, larger ones go along the line. In all other topologies the channels are equally large.

Exit status:
  0  stopped as asked; with --check: every payment arrived, and every balance is correct to the msat
  1  something failed; the message says what
  2  wrong options

Examples:
  $ ${program}
  $ ${program} --nodes 8 --topology small-world --seed 7
  $ ${program} --with lnd,cln,eclair    # three more nodes, of other implementations
  $ ${program} --liquidity              # a shop without funds buys its first channel from an LSP
  $ ${program} --from shop.mesh         # as \`runnel cluster save\` or a test has saved it
  $ ${program} --file shop.yaml         # your own nodes, channels and fees
  $ ${program} --graph mainnet          # two nodes in a copy of the real network
  $ ${program} --chain bitcoind
  $ ${program} --nodes 20 --traffic 5   # watch it in the browser
  $ ${program} --keep ~/mesh            # the next run continues with the same nodes and channels
  $ ${program} --tower                  # let a node cheat in the browser, and watch the tower punish it
  $ ${program} --standby                # kill alice, and watch her standby take over
  $ ${program} --signer                 # alice cannot spend more than her signer allows
  $ ${program} --lnd-api                # for lncli, LNbits, Ride The Lightning and ln-service
  $ ${program} --share                  # others join from their machines with one link
  $ ${program} --check --json`;

/** Makes the command. `program` is how the user calls it: `scripts/cluster` or `runnel cluster`. */
export function createClusterCommand(program: string): Command {
  return new Command('cluster')
    .summary('Start a test network: a chain and nodes that pay each other')
    .description(
      'Starts a test network of Runnel nodes on this machine: a regtest chain, nodes with money and channels, and ' +
        'payments between them. Ctrl+C stops it.',
    )
    .option('--nodes <n>', 'Number of nodes, 2 to 100', integer(2, 100), 5)
    .addOption(
      new Option(
        '--with <implementations>',
        'Add a node of each of these, on a bitcoind: lnd, cln (Core Lightning), eclair; their programs must be installed',
      )
        .argParser(implementationList)
        .conflicts('file'),
    )
    .addOption(
      new Option(
        '--liquidity',
        'Add two nodes: provider, an LSP that sells channels, and shop, which has no funds and no channel; --check ' +
          'pays the shop',
      ).conflicts(['file', 'from']),
    )
    .addOption(
      new Option('--topology <kind>', 'Which nodes have channels with each other').choices(topologies).default('mesh'),
    )
    .addOption(
      new Option(
        '--file <path>',
        'YAML or JSON file with the nodes and channels, their balances and policies',
      ).conflicts(['nodes', 'topology']),
    )
    .addOption(
      new Option(
        '--from <file>',
        'Saved mesh to begin with; no payments are made unless --payments or --check is given',
      ).conflicts(['nodes', 'topology', 'file', 'with']),
    )
    .addOption(
      new Option(
        '--graph <file>',
        'Put the nodes into a copy of a real network: mainnet, or a file from `lncli describegraph`, ' +
          '`lightning-cli listchannels` or `runnel graph --json`',
      ).conflicts(['topology', 'with', 'liquidity', 'standby']),
    )
    .addOption(
      new Option(
        '--model <name=value>',
        'With --graph, a distribution of the stand-in nodes, such as balances=uniform or offlineShare=5%; may be repeated',
      ).argParser(withField),
    )
    .option(
      '--seed <text>',
      'Seed of all random choices: shortcuts, payers, payees and amounts; the same seed repeats them',
      '1',
    )
    .addOption(
      new Option(
        '--chain <kind>',
        'Chain backend: the built-in test chain, or a real bitcoind (RUNNEL_BITCOIND, or one on the PATH)',
      )
        .choices(chainKinds)
        .default('embedded'),
    )
    .addOption(
      new Option(
        '--chain-backend <kind>',
        "How nodes read the chain: by bitcoind's RPC (default), or as light nodes of the built-in chain",
      ).choices(chainBackends),
    )
    .addOption(mempoolOption())
    .option('--payments <n>', 'Number of payments to make at the start, over one to four hops', integer(0, 100_000), 16)
    .option(
      '--keep <folder>',
      'Keep all nodes in this folder; a later run continues with them (default: delete everything at the end)',
      folder,
    )
    .option(
      '--base-port <port>',
      'First port to use; each node takes three, for the mesh, the API and Lightning peers (default: any free ports)',
      integer(1, 65_000),
    )
    .option(
      '--block-interval <seconds>',
      'Seconds from one block to the next after the first payments; 0 mines none',
      seconds(0, 86_400),
      5,
    )
    .option(
      '--traffic <n>',
      `Random small payments a second after the first payments, 0 to ${MAX_PER_SECOND}, such as 2 or 0.5`,
      perSecond,
      0,
    )
    .addOption(
      new Option('--links <profile>', 'Latency, jitter, stalls and bandwidth of all links (default: none)').choices(
        profileNames,
      ),
    )
    .option(
      '--tower',
      'Run a watchtower, attic, for all nodes; the dashboard then offers a cheat for it to punish, and --check plays one',
      false,
    )
    .option(
      '--standby',
      'Run a PostgreSQL with a replica, and a standby for alice; --check kills her leader under traffic',
    )
    .option('--signer', "Keep alice's keys in a validating signer; --check has her break its limit, and kills it")
    .option('--lnd-api', "Serve lnd's gRPC and REST API on every node, for lncli and other programs written for lnd")
    .addOption(
      new Option(
        '--share [address]',
        'Let other machines join, and print their invitation; the address is the IPv4 address or host name at which ' +
          'they reach this machine (default: its address in its network)',
      )
        .argParser(sharedHost)
        .conflicts(['with', 'graph', 'check', 'dashboard']),
    )
    .option(
      '--dashboard-port <port>',
      'Port of the dashboard, which shows all nodes (default: any free port)',
      integer(1, 65_535),
    )
    .option('--no-dashboard', 'Start no dashboard')
    .option('--no-open', 'Do not open the dashboard in the browser')
    .option(
      '--check',
      'Stop after the first payments and check all balances; the exit status is 0 if all is correct',
      false,
    )
    .option('--json', 'Print the result as JSON on standard output, and progress on standard error', false)
    .helpOption('-h, --help', 'Show this help')
    .addHelpText('after', helpOf(program))
    .showHelpAfterError(`(\`${program} --help\` lists all options)`)
    .allowExcessArguments(false)
    .exitOverride();
}

/**
 * Reads the command line. Throws `CommanderError`, whose message has already been shown. Its `exitCode` is 0 if the
 * user asked for help.
 */
export function parseOptions(args: readonly string[]): ClusterOptions {
  return optionsOf(createClusterCommand('scripts/cluster').parse(args, { from: 'user' }));
}

/** Returns the options of a command line that the command has parsed. */
export function optionsOf(command: Command): ClusterOptions {
  const options = command.opts<Omit<ClusterOptions, 'given'>>();
  const given = new Set(Object.keys(options).filter((name) => command.getOptionValueSource(name) === 'cli'));
  return { ...options, ...(options.keep === undefined ? {} : { keep: resolve(options.keep) }), given };
}

/**
 * Returns the exit status after an error of `parseOptions`, or undefined if the command line did not cause the error.
 */
export function exitStatusOf(error: unknown): number | undefined {
  if (!(error instanceof CommanderError)) return undefined;
  return error.exitCode === 0 ? 0 : 2;
}

/** Refuses names that begin with a dash: `--keep --help` would otherwise make a folder named `--help`. */
function folder(text: string): string {
  if (text !== '' && !text.startsWith('-')) return text;
  throw new InvalidArgumentError('Expected the name of a folder.');
}

function sharedHost(text: string): string {
  const host = pastedWord(text);
  if (isClusterHost(host) && host !== '0.0.0.0' && host.length <= 128) return host;
  throw new InvalidArgumentError(
    'Expected the IPv4 address or the host name at which guests reach this machine, without a port.',
  );
}

function perSecond(text: string): number {
  if (/^[0-9]{1,3}(\.[0-9]{1,3})?$/.test(text) && Number(text) <= MAX_PER_SECOND) return Number(text);
  throw new InvalidArgumentError(`Expected a number from 0 to ${MAX_PER_SECOND}.`);
}

/** Makes a parser for a duration, as an option of a command. */
export function seconds(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = parseSeconds(text);
    if (value !== undefined && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`Expected ${least} to ${most} whole seconds, or a duration such as 5s or 10m.`);
  };
}

/** Makes a parser for whole numbers, as an option of a command. */
export function integer(least: number, most: number): (text: string) => number {
  return (text) => {
    if (/^[0-9]{1,9}$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`Expected a whole number from ${least} to ${most}.`);
  };
}

export function mempoolOption(): Option {
  return new Option(
    '--mempool <rules>',
    "Mempool of the built-in chain: Bitcoin Core 29's ancestor limits (default), or the cluster mempool of Core 31 and later",
  ).choices(mempoolKinds);
}
