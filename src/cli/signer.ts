/**
 * The program behind `runnel signer run`. It has a bundle of its own, so that the process with the seed loads only
 * what this file imports: no libp2p and no HTTP server. The build replaces no module in that bundle.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { RunnelError } from '../../protocols/errors.ts';
import { openSeed } from '../adapters/files/open-seed.ts';
import { seedFileState } from '../adapters/files/seed-file.ts';
import { outliveReader } from '../adapters/process/outlive-reader.ts';
import { localTimeToMs } from '../common/local-time.ts';
import type { LogFunction, Logger } from '../common/logging.ts';
import { harmless } from '../common/text.ts';
import { ConfigError } from '../daemon/config/error.ts';
import { readPassphrase } from '../daemon/config/passphrase.ts';
import { signerFolder } from '../daemon/signer/files.ts';
import { runSigner } from '../daemon/signer/run-signer.ts';
import { readSignerSettings, SETTINGS_FILE } from '../daemon/signer/settings.ts';
import { askSecret } from './ask-secret.ts';
import { endSignal } from './signals.ts';
import { isWrongSetting } from './wrong-setting.ts';

/** The modules that the signer shares with a node name the node's settings. */
const forSigner = (text: string): string =>
  text.replaceAll('chain.rpc_', 'rpc_').replace('--passphrase-file', `passphrase_file in ${SETTINGS_FILE}`);

/** Writes the message alone, with a txid and the stack of an error. Other fields could hold secrets. */
const lines =
  (label: string): LogFunction =>
  (fields: string | object, message?: string) => {
    const { err, txid } = fields as { err?: unknown; txid?: unknown };
    const named = typeof txid === 'string' ? ` (${harmless(txid)})` : '';
    const cause = err instanceof Error ? `: ${err instanceof RunnelError ? err.message : err.stack}` : '';
    console.log(
      `${localTimeToMs(Date.now())} ${label.padEnd(5)} ${harmless(forSigner(message ?? String(fields)))}${named}${cause}`,
    );
  };

const logger: Logger = {
  level: 'info',
  trace: () => {},
  debug: () => {},
  info: lines('info'),
  warn: lines('WARN'),
  error: lines('ERROR'),
  fatal: lines('FATAL'),
  child: () => logger,
  isLevelEnabled: (level) => level !== 'trace' && level !== 'debug',
};

function fail(error: unknown): never {
  const isMisuse = String((error as NodeJS.ErrnoException | undefined)?.code).startsWith('ERR_PARSE_ARGS');
  const isKnown = error instanceof RunnelError || isMisuse;
  console.error(
    `runnel signer: ${error instanceof Error ? (isKnown ? forSigner(error.message) : error.stack) : String(error)}`,
  );
  // systemd does not start the signer again after status 2.
  process.exit(isMisuse || isWrongSetting(error) ? 2 : 1);
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { datadir: { type: 'string' } }, allowPositionals: true });
  const folder = signerFolder(values.datadir);
  if (!existsSync(join(folder, SETTINGS_FILE)))
    throw new ConfigError([`there is no signer in ${folder}: make one with \`runnel signer init\`, or pass --datadir`]);
  const settings = readSignerSettings(folder);
  const notes = { problems: [], warnings: [] };
  const given = readPassphrase(settings.passphraseFile, process.env.RUNNEL_PASSPHRASE, notes);
  if (notes.problems.length > 0) throw new ConfigError(notes.problems);
  const asks = given.passphrase === undefined && process.stdin.isTTY && seedFileState(folder) === 'encrypted';
  const terminal = { input: process.stdin, output: process.stderr };
  const passphrase = asks ? await askSecret('Passphrase of the seed: ', terminal) : given.passphrase;
  const mnemonic = openSeed({ ...given, dataDir: folder, passphrase }, logger);
  const signal = endSignal({
    onReload: () => logger.info(`changes to ${SETTINGS_FILE} need a restart`),
    onImpatience: () => process.exit(1),
  });
  await runSigner({ folder, settings, mnemonic, logger, signal });
}

outliveReader();
// The clock's timers do not keep a process alive, and the signer has no socket while it waits for bitcoind.
setInterval(() => {}, 2 ** 30);
process.on('uncaughtException', fail).on('unhandledRejection', fail);
await main().catch(fail);
process.exit(0);
