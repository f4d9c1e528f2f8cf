import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { lockDataFolder } from '../adapters/files/lock.ts';
import { ApiError } from '../api/errors.ts';
import { EventHub } from '../api/events.ts';
import { Alarms } from '../common/alarms/alarms.ts';
import { ChainAlarms } from '../common/alarms/chain-alarms.ts';
import { systemClock } from '../common/runtime/clock.ts';
import { SleepWatch } from '../common/runtime/sleep-watch.ts';
import { alarmAdvice, methodNames, type NodeApi } from '../features/all/contract.ts';
import type { Tower } from '../features/tower/tower.ts';
import { connectChain } from './chain-connection.ts';
import { ConfigError } from './config/config.ts';
import { DATABASE_FILE } from './data-files.ts';
import { watchDisk } from './disk-space.ts';
import type { StartNode } from './facade.ts';
import { noLimitedTokens } from './http/guard.ts';
import { connectLightChain } from './light-connection.ts';
import { addDiskMetrics, countEach, Metrics, type Metric } from './metrics.ts';
import { NodeLife } from './node-life.ts';
import { openTower, type DaemonTower } from './open-tower.ts';
import { towerStep } from './start-progress.ts';
import { dialerOf, watchTor } from './tor.ts';

const refuse = (): Promise<never> =>
  Promise.reject(
    new ApiError('refused', 'tower_only', 'this daemon is only a tower: it has no channels and no wallet', {
      hint: "`runnel tower guests` shows the tower's status; --datadir chooses another daemon",
    }),
  );

/** Starts a tower without a node: it has no seed, no wallet and no peers. See `StartNode`. */
export const startTower: StartNode = async (config, logger, signal, files = {}) => {
  if (Object.keys(files).length > 0)
    throw new ConfigError(['--tower-only: a tower has no wallet and no channels to restore']);
  if (existsSync(join(config.dataDir, DATABASE_FILE))) {
    throw new ConfigError([
      `--tower-only: ${config.dataDir} holds a node, which would not run; use --tower for both, or another --datadir`,
    ]);
  }
  const events = new EventHub((error) => logger.error({ err: error }, 'an event listener failed'));
  const alarms = new Alarms({
    logger,
    onChange: ({ code, message }, raised) =>
      events.publish({ type: 'alarm', timeMs: Date.now(), code, message, raised }),
  });
  const chainAlarms = new ChainAlarms(alarms, 'tower');
  const dialer = dialerOf(config);
  const tor = watchTor(config, logger);
  const bitcoind = config.chain.backend === 'p2p' ? undefined : connectChain(config, logger, () => chainAlarms);
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  // A caller need not wait for `failed`. Without this handler its rejection would end the process.
  failed.catch(() => {});
  const lock = lockDataFolder(config.dataDir);
  const connection = bitcoind ?? connectLightChain(config, logger, () => chainAlarms, dialer);
  const sleepWatch = new SleepWatch({ clock: systemClock, onWake: () => connection.chain.refresh?.() });
  sleepWatch.start();
  const stopDiskWatch = watchDisk(config.dataDir, { alarms, logger });
  let opened: DaemonTower | undefined;
  const release = (): void => {
    sleepWatch.stop();
    stopDiskWatch();
    tor?.stop();
    connection.close();
    opened?.close();
    lock.release();
  };
  try {
    opened = openTower(config, { chain: connection.chain, logger, alarms, dialer, tor, onFatal: fail });
    tor?.start(alarms);
  } catch (error) {
    release();
    throw error;
  }
  const { tower, api, start } = opened;
  const life = new NodeLife({ join: start, stop: () => tower.stop() }, connection, {
    step: (isUp) => towerStep(connection, tower, isUp),
    logger,
    release,
    daemon: 'tower',
  });
  life.up.catch(fail);
  if (!(await life.canBeAsked(signal))) logger.info('the tower waits for its chain: see `runnel tower guests`');
  const nodeApi = Object.fromEntries(methodNames.map((name) => [name, refuse])) as unknown as NodeApi;
  const metrics = new Metrics(towerMetrics);
  addDiskMetrics(metrics.registry, config.dataDir);
  return {
    api: life.guard({ ...nodeApi, ...api }),
    events,
    tokens: noLimitedTokens,
    metrics: () => metrics.scrape({ tower, alarms }),
    up: life.up,
    startup: () => life.startup(),
    sync: () => life.sync(),
    premises: { config, light: connection.chain.light },
    failed,
    stop: () => life.stop(),
  };
};

/** Prometheus reads these numbers of a daemon that is only a tower. */
const towerMetrics: readonly Metric<{ readonly tower: Tower; readonly alarms: Pick<Alarms, 'list'> }>[] = [
  {
    name: 'runnel_tower_block_height',
    help: 'Height of the last block that the tower has scanned',
    type: 'gauge',
    read: ({ tower }) => tower.tip?.height ?? 0,
  },
  {
    name: 'runnel_alarms',
    help: 'Active alarms: problems that the tower cannot solve by itself',
    type: 'gauge',
    label: 'code',
    read: ({ alarms }) =>
      countEach(
        Object.keys(alarmAdvice),
        alarms.list().map(({ code }) => code),
      ),
  },
];
