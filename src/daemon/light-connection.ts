import { rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { TcpBitcoinTransport } from '../adapters/bitcoin-p2p/tcp-transport.ts';
import { isPublicAddress } from '../adapters/lightning-address/public-address.ts';
import { pooledRandomBytes } from '../adapters/process/random.ts';
import { repairFile } from '../adapters/sqlite/repair-file.ts';
import { openDatabase } from '../adapters/sqlite/sqlite-database.ts';
import type { Dialer } from '../adapters/tcp/dialer.ts';
import { LightChain, type LightChainOptions } from '../bitcoin/light/light-chain.ts';
import { BITCOIN_NETWORKS, signetOf, type BitcoinNetwork } from '../bitcoin/light/networks.ts';
import { isCheckable } from '../bitcoin/light/signet.ts';
import type { ChainAlarms } from '../common/alarms/chain-alarms.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import { StorageError, type Database } from '../common/storage/database.ts';
import type { ChainConnection } from './chain-connection.ts';
import { ConfigError, type Config } from './config/config.ts';
import { LIGHT_CHAIN_FILE } from './data-files.ts';

const LOOK_INTERVAL_MS = 3_000;
/** A node that has this many blocks more to read takes HTLCs for good that may have expired. */
const MAX_UNREAD_BLOCKS = 3;

/** The Bitcoin peers cannot always replace the headers (see `correctHeaders`), so a damaged file is repaired if possible. */
function openHeaders(path: string, logger: Logger): { database: Database; wasDamaged: boolean } {
  const open = (): Database => openDatabase({ path });
  const sound = unlessFileDamaged(open);
  if (sound !== undefined) return { database: sound, wasDamaged: false };
  const repaired = unlessFileDamaged(() => repairFile(resolve(path), {}));
  logger.warn(`${repaired ?? `${path} is damaged, so the node fetches the block headers again`}: check the disk`);
  if (repaired === undefined) for (const suffix of ['-wal', '-shm', '']) rmSync(path + suffix, { force: true });
  return { database: open(), wasDamaged: true };
}

function unlessFileDamaged<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof StorageError && error.code === 'storage_damaged') return undefined;
    throw error;
  }
}

function networkOf({ network: name, chain }: Config): BitcoinNetwork {
  if (chain.signetChallenge === undefined) return BITCOIN_NETWORKS[name];
  const network = signetOf(chain.signetChallenge, chain.signetBlockSeconds);
  if (network.signetChallenge !== undefined && !isCheckable(network.signetChallenge))
    throw new ConfigError([
      'chain.signet_challenge: a light node can verify only a bare multisig challenge, so use a bitcoind for this ' +
        'signet',
    ]);
  if (network.seeds.length + chain.peers.length === 0)
    throw new ConfigError(['chain.peers: a custom signet has no DNS seeds, so specify one of its nodes as host:port']);
  return network;
}

/** Opens the light chain of a data folder that is locked. It dials no peer before `ready`. */
export function connectLightChain(
  config: Config,
  logger: Logger,
  alarms: () => ChainAlarms | undefined,
  dialer: Dialer,
): ChainConnection {
  const log = logger.child({ component: 'chain' });
  const network = networkOf(config);
  const { database, wasDamaged } = openHeaders(join(config.dataDir, LIGHT_CHAIN_FILE), log);
  const options: LightChainOptions = {
    network,
    findsOutputs: config.sharedCluster,
    database,
    transport: new TcpBitcoinTransport(dialer),
    clock: systemClock,
    randomBytes: pooledRandomBytes(),
    logger: log,
    peers: config.chain.peers.flatMap((text) => fromHostPort(text) ?? []),
    // An attacker must not make the node dial into its own network.
    mayDial: (host) => (isIP(host) === 0 ? dialer.hasTor : isPublicAddress(host)),
  };
  const chain = new LightChain(options, wasDamaged);
  let timer: NodeJS.Timeout | undefined;
  let isClosed = false;
  const look = (each: () => void): void => {
    clearInterval(timer);
    if (!isClosed) timer = setInterval(each, LOOK_INTERVAL_MS);
  };
  return {
    chain,
    gossipChain: chain,
    isOld: (readHeight) =>
      (chain.staleness ?? chain.doubt) !== undefined || chain.height - readHeight > MAX_UNREAD_BLOCKS,
    checkBeforeSeed: async () => {},
    async ready(signal, onWaiting) {
      let said: string | undefined;
      look(() => {
        const { lack } = chain;
        if (lack !== undefined && said === undefined) log.info(`waiting for the chain: ${(said = lack)}`);
        // An old tip is normal while headers still come.
        alarms()?.waiting(chain.absence ?? chain.doubt ?? (lack === chain.staleness ? lack : undefined));
        onWaiting();
      });
      chain.start();
      await chain.ready(signal);
      alarms()?.waiting(undefined);
      alarms()?.cannotBroadcast(chain.broadcastProblem);
      look(() => {
        alarms()?.away(chain.absence ?? chain.doubt);
        alarms()?.old(chain.staleness);
        alarms()?.cannotBroadcast(chain.broadcastProblem);
      });
    },
    get lack() {
      return isClosed ? undefined : chain.lack;
    },
    close() {
      isClosed = true;
      clearInterval(timer);
      chain.stop();
      database.close();
    },
  };
}
