/** Runs a node as a process of its own, from its flags to its exit status. */
import { CommanderError } from 'commander';
import { outliveReader } from '../adapters/process/outlive-reader.ts';
import { createLogger, setLogLevel } from '../adapters/process/pino-logger.ts';
import { isReadByJournal, withSeverity } from '../adapters/process/systemd-log-prefix.ts';
import { packageVersion } from '../adapters/process/version.ts';
import type { Logger } from '../common/logging.ts';
import { ConfigError, loadConfig, type Config } from '../daemon/config/config.ts';
import type { Gateway, StartNode } from '../daemon/facade.ts';
import { SystemdNotices } from '../daemon/systemd-notices.ts';
import { fatalLine } from './fatal.ts';
import type { Flags } from './runneld-flags.ts';
import { endSignal } from './signals.ts';
import { isWrongSetting } from './wrong-setting.ts';
import { fitYoungSpace } from './young-space.ts';

/** The severity of an error in syslog. */
const ERROR_SEVERITY = 3;
const exitStatus = { stopped: 0, failed: 1, config: 2 } as const;

export async function runDaemonProgram(readFlags: () => Flags, gateway?: Gateway): Promise<number> {
  outliveReader();
  for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
    process.on(event, (error: unknown) => {
      // After an unexpected error the program must not go on with money. The data on disk is consistent.
      complain(error);
      process.exit(exitStatus.failed);
    });
  }
  try {
    const { dataDir, flags, recovery } = readFlags();
    const { config: loaded, warnings } = loadConfig({ dataDir, flags, environment: process.env });
    const config = await withTypedPassphrase(loaded);
    // These modules are loaded only when flags and configuration are right, so that help and errors come at once.
    const [{ runDaemon }, startNode] = await Promise.all([
      import('../daemon/run-daemon.ts'),
      starterFor(config),
      // Loaded now, the server is covered by the limit on V8's young space.
      import('../daemon/http/server.ts'),
    ]);
    const logger = createLogger(config.log);
    for (const warning of warnings) logger.warn(warning);
    const signal = endSignal({
      onReload: () => reload(logger, () => loadConfig({ dataDir, flags, environment: process.env }).config),
      onImpatience: (name) => {
        console.error(`runneld: ${name} again: exiting immediately`);
        process.exit(exitStatus.failed);
      },
    });
    const systemd = new SystemdNotices(process.env, (err) => logger.warn({ err }, 'systemd could not be notified'));
    const start: typeof startNode = (...[given, log, end, files, rates]) =>
      startNode(given, log, end, files, rates, gateway).finally(fitYoungSpace);
    await runDaemon({ config, logger, version: packageVersion(), startNode: start, recovery, signal, systemd });
    return exitStatus.stopped;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitStatus.stopped : exitStatus.config;
    complain(error);
    return isWrongSetting(error) ? exitStatus.config : exitStatus.failed;
  }
}

/** Asks for the passphrase of an encrypted seed, if none is set and somebody sits at the terminal. */
async function withTypedPassphrase(config: Config): Promise<Config> {
  if (config.passphrase !== undefined || config.tower.only || !process.stdin.isTTY || !process.stderr.isTTY)
    return config;
  const [{ seedFileState }, { askSecret }] = await Promise.all([
    import('../adapters/files/seed-file.ts'),
    import('./ask-secret.ts'),
  ]);
  if (seedFileState(config.dataDir) !== 'encrypted') return config;
  const passphrase = await askSecret('Passphrase of the seed: ', {
    input: process.stdin,
    output: process.stderr,
  }).catch(() => undefined);
  return { ...config, passphrase };
}

/** A daemon that is only a tower loads nothing of a node, which keeps it small. */
const starterFor = async ({ tower }: Config): Promise<StartNode> =>
  tower.only
    ? (await import('../daemon/start-tower.ts')).startTower
    : (await import('../daemon/start-node.ts')).startNode;

function complain(error: unknown): void {
  const line = fatalLine(error);
  console.error(isReadByJournal(2) ? withSeverity(line, ERROR_SEVERITY) : line);
}

/** Takes up the log level. Other settings need a restart. A wrong configuration changes nothing. */
function reload(logger: Logger, read: () => Config): void {
  try {
    const { level } = read().log;
    setLogLevel(logger, level);
    logger.info(`read the configuration again: the log level is ${level}; other settings need a restart`);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    logger.error(`the configuration is invalid and was not applied: ${error.message}`);
  }
}
