import { join } from 'node:path';
import { defaultPolicy } from '../../machines/channel/policy.ts';
import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { bytesOf } from '../../protocols/hex.ts';
import { pooledRandomBytes } from '../adapters/process/random.ts';
import { checkInBackground } from '../adapters/sqlite/background-check.ts';
import { openDatabase } from '../adapters/sqlite/sqlite-database.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { TcpTowerTransport } from '../adapters/tcp/tower-transport.ts';
import type { TorWatch } from '../adapters/tor/tor-watch.ts';
import { ApiError } from '../api/errors.ts';
import { CHAIN_HASHES } from '../bitcoin/chain/chain-hashes.ts';
import type { Chain } from '../bitcoin/chain/chain.ts';
import type { Alarms } from '../common/alarms/alarms.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import type { TowerApi } from '../features/all/contract.ts';
import type { Cashier } from '../features/tower/guests/cashier.ts';
import { Tower } from '../features/tower/tower.ts';
import { NetworkError } from '../lightning/network/errors.ts';
import { ConfigError, type Config } from './config/config.ts';
import { TOWER_DATABASE_FILE } from './data-files.ts';
import { towerOnion } from './tor.ts';
import { towerApi } from './tower-api.ts';

const DAMAGE_ADVICE =
  'check the disk; this tower may miss a breach and may fail to restart, so have its clients add another tower first';

export interface TowerSurroundings {
  readonly chain: Chain;
  readonly logger: Logger;
  readonly alarms: Alarms;
  readonly dialer: Dialer;
  readonly tor: TorWatch | undefined;
  /** Undefined for a tower without a node. */
  readonly cashier?: Cashier;
  readonly onFatal: (error: unknown) => void;
}

/** The tower of a daemon, on the data folder and on a real port. */
export interface DaemonTower {
  readonly tower: Tower;
  readonly api: TowerApi;
  /** The chain must be ready. */
  start(): Promise<void>;
  /** Closes the database. The tower must have stopped, or not have started. */
  close(): void;
}

/** Opens the tower of a data folder, whose lock the caller holds. */
export function openTower(config: Config, surroundings: TowerSurroundings): DaemonTower {
  const { chain, logger, alarms, dialer, tor, cashier, onFatal } = surroundings;
  const listen = fromHostPort(config.tower.listen);
  if (listen === undefined) throw new ConfigError([`tower.listen: expected host:port, got ${config.tower.listen}`]);
  const onion = tor && towerOnion(config, tor);
  const database = openDatabase({ path: join(config.dataDir, TOWER_DATABASE_FILE) });
  const log = logger.child({ component: 'tower' });
  try {
    const tower = new Tower({
      database,
      chain,
      chainHash: bytesOf(CHAIN_HASHES[config.network]),
      transport: new TcpTowerTransport(systemClock, dialer),
      listen,
      clock: systemClock,
      randomBytes: pooledRandomBytes(),
      logger: log,
      alarms,
      cashier,
      irrevocableDepth: defaultPolicy.irrevocableDepth,
      schedule: (run) => void setImmediate(run),
      onFatal,
    });
    const stopCheck = checkInBackground(database, (message) =>
      alarms.raise('storage_damaged', 'tower', { message, advice: DAMAGE_ADVICE }),
    );
    return {
      tower,
      api: towerApi({ tower, alarms, announce: config.tower.announce, onion: onion?.address }),
      async start() {
        await tower.start().catch(withAdvice);
        onion?.offer(tower.address);
        log.info(
          { port: tower.address.port },
          'the tower watches the chain; `runnel tower invite` creates a tower URI',
        );
      },
      close() {
        stopCheck();
        database.close();
      },
    };
  } catch (error) {
    database.close();
    throw error;
  }
}

function withAdvice(error: unknown): never {
  if (!(error instanceof NetworkError) || error.code !== 'listen_failed') throw error;
  const hint = 'choose another port for the tower with --tower-listen, such as 0.0.0.0:9912';
  throw new ApiError('unavailable', error.code, error.message, { hint });
}
