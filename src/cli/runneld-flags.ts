/** Reads the command line of `runneld`. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { userPath } from '../adapters/files/paths.ts';
import { packageVersion } from '../adapters/process/version.ts';
import { RESTORE_GAP } from '../bitcoin/wallet/restore-reach.ts';
import { CONFIG_FILE } from '../daemon/config/config.ts';
import { dataDirectory } from '../daemon/config/data-directory.ts';
import { configKeys, type ConfigKey } from '../daemon/config/keys.ts';
import type { RecoveryFiles } from '../daemon/facade.ts';
import { textBelow } from './help.ts';
import { addToList } from './list-option.ts';

/** This text follows the options in `runneld --help`. */
export const daemonHelp = `
Configuration:
  Each setting has a flag, an environment variable (in brackets above) and a place in the file ${CONFIG_FILE} in the
  data folder. Flags override variables, variables override the file, and the file overrides the defaults.

  In the file, --api-port is api_port, and --chain-rpc-url is rpc_url in the table [chain]. Flags and variables take a
  list with commas between its items, and a flag that is repeated adds to its list. The word none is an empty list,
  while an empty variable counts as not set. --tower is enabled = true in the table [tower], or RUNNEL_TOWER=true.

  Secrets have no flag. The passphrase of the seed comes from RUNNEL_PASSPHRASE or --passphrase-file. The password of
  bitcoind's RPC comes from RUNNEL_CHAIN_RPC_PASSWORD or from rpc_password in the file.
  The password of Tor's control port comes from RUNNEL_TOR_PASSWORD or from password under [tor].
  The descriptor of cold storage comes from RUNNEL_COLD_DESCRIPTOR or from descriptor under [cold].
  The tokens for LSPs come from RUNNEL_LIQUIDITY_PROVIDER_TOKENS or from provider_tokens under [liquidity].

After the loss of a data folder, restore the wallet and the money in the channels from the seed and the last backup:
  $ runneld --restore-seed words.txt --restore-backup channel.backup
Without the backup, start with the seed alone and connect to a channel peer, which may have a peer storage backup.

Signals:
  SIGINT, SIGTERM  shut down gracefully; a second signal exits immediately
  SIGHUP           in a terminal: shut down gracefully; otherwise: reload the log level from ${CONFIG_FILE}

Exit status:
  0  stopped as asked
  1  could not start, or ended by a failure
  2  wrong flags or configuration

Example:
  $ runneld --network regtest --chain-rpc-cookie-file ~/.bitcoin/regtest/.cookie`;

export interface Flags {
  readonly dataDir: string;
  /** The settings that were given as flags, by key. */
  readonly flags: Record<string, string>;
  readonly recovery: RecoveryFiles;
}

/** Makes the program's command, with its own options and one option for each key of the configuration. */
export function createDaemonCommand(): Command {
  const program = new Command('runneld')
    .summary('Run a node')
    .description('Runs a Runnel node. `runnel stop`, SIGINT (Ctrl+C) or SIGTERM stops it.')
    .version(packageVersion(), '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show this help')
    .configureHelp(textBelow)
    .option(
      '--datadir <path>',
      'Folder with all data of the node, including the seed (default: ~/.runnel) [RUNNEL_DIR]',
    )
    .option('--restore-seed <file>', 'Start an empty data folder with the seed in this file: its 24 words')
    .option(
      '--restore-backup <file>',
      'Recover the money in the channels of this backup: the node asks their peers to close them',
    )
    .option(
      '--rescan-from <height>',
      "Rescan the chain for the wallet's UTXOs, starting at this block height; only for a node without channels",
      readHeight,
    )
    .option(
      '--rescan-gap <addresses>',
      `Rescan the chain for the wallet's UTXOs, with this address gap limit (default: ${RESTORE_GAP})`,
      readGap,
    )
    .showHelpAfterError('(`runneld --help` lists all options)')
    .exitOverride()
    .allowExcessArguments(false)
    .addHelpText('after', daemonHelp);
  for (const key of configKeys) {
    if (key.flag === undefined) continue;
    const option = new Option(
      key.type === 'switch' ? key.flag : `${key.flag} <${placeholder(key)}>`,
      `${key.help}${showDefault(key.default)} [${key.environment}]`,
    );
    if (key.type === 'list') option.argParser(addToList);
    program.addOption(option.helpGroup(`${key.topic}:`));
  }
  return program;
}

/** Reads the command line. Throws `CommanderError`, whose message has already been shown. */
export function parseFlags(args: readonly string[]): Flags {
  return flagsOf(createDaemonCommand().parse(args, { from: 'user' }));
}

/** Returns the flags of a command line that the command has parsed. */
export function flagsOf(program: Command): Flags {
  const names = new Map(
    program.options.map((option) => [
      option.attributeName(),
      configKeys.find(({ flag }) => flag === option.long)?.name,
    ]),
  );
  const { datadir, restoreSeed, restoreBackup, rescanFrom, rescanGap, ...given } =
    program.opts<Record<string, string>>();
  const recovery: RecoveryFiles = {
    ...(restoreSeed !== undefined && { seedWords: userPath(restoreSeed) }),
    ...(restoreBackup !== undefined && { backup: userPath(restoreBackup) }),
    ...(rescanFrom !== undefined && { rescanFrom: Number(rescanFrom) }),
    ...(rescanGap !== undefined && { rescanGap: Number(rescanGap) }),
  };
  const flags = Object.fromEntries(
    Object.entries(given).map(([attribute, value]) => [names.get(attribute) ?? attribute, String(value)]),
  );
  return { dataDir: dataDirectory(datadir, process.env), flags, recovery };
}

function readGap(text: string): string {
  if (/^[0-9]{1,7}$/.test(text) && Number(text) >= RESTORE_GAP) return text;
  throw new InvalidArgumentError(`Expected a number of addresses from ${RESTORE_GAP} to 9999999.`);
}

function readHeight(text: string): string {
  if (!/^[0-9]{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a block height, such as 840000.');
  return text;
}

function placeholder({ name, type }: ConfigKey): string {
  return /_(sat|msat|url|file)$/.exec(name)?.[1] ?? type;
}

function showDefault(value: unknown): string {
  if (value === false) return '';
  const shown = Array.isArray(value) ? value.join(',') : String(value ?? '');
  return shown === '' ? '' : ` (default: ${shown})`;
}
