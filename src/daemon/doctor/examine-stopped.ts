/** Makes the checks of `runnel doctor` for a data folder whose daemon does not run: what would keep it from starting? */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { readSeed } from '../../adapters/files/open-seed.ts';
import { seedFileState } from '../../adapters/files/seed-file.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import type { Check } from '../../api/contract/doctor.ts';
import { checkBackend } from '../../bitcoin/chain/backend.ts';
import { broadcastProblemOf, hasPrivateBroadcast, NOT_PRIVATE } from '../../bitcoin/chain/broadcast-watch.ts';
import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import { wantedChain } from '../chain-connection.ts';
import { CONFIG_FILE, ConfigError, loadConfig, type Config } from '../config/config.ts';
import { clusterRestartOf, DATABASE_FILE, PAIRING_FILE, towerFlagOf } from '../data-files.ts';
import { findPortObstacle, listenersOf } from '../port-obstacle.ts';
import { SIGNER_DATABASE_FILE, signerFolder } from '../signer/files.ts';
import { signerAccessOf } from '../signer/node-side.ts';
import { askBitcoind, clockByBitcoind } from './clock-check.ts';
import { checkDisk } from './disk-check.ts';
import { checksOf, failed, ok, skipped, warning, type Finding, type Findings } from './finding.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const NOT_RUNNING = 'the node does not run';

/** Reads the settings as the daemon would, from the file and the environment. It cannot know the flags of a start. */
export async function examineStopped(dataDir: string, environment: Environment): Promise<Check[]> {
  const towerFlag = towerFlagOf(dataDir);
  const has = (file: string): boolean => existsSync(join(dataDir, file));
  if (has(SIGNER_DATABASE_FILE)) {
    const advice = `check it with \`runnel signer status --datadir ${shellWord(dataDir)}\``;
    return checksOf({ node: failed(`${dataDir} holds a validating signer, and no node`, advice) }, 'there is no node');
  }
  const isStandbyFolder = (environment.RUNNEL_POSTGRES_URL ?? '') !== '';
  if (towerFlag === undefined && !isStandbyFolder && !['seed', CONFIG_FILE, DATABASE_FILE, PAIRING_FILE].some(has)) {
    const advice = existsSync(signerFolder(undefined))
      ? 'this machine has a validating signer, which `runnel signer status` shows'
      : 'make one with `runnel init`, or name another data folder with --datadir or RUNNEL_DIR';
    return checksOf({ node: failed(`there is no node in ${dataDir}`, advice) }, 'there is no node');
  }
  const disk = await checkDisk(dataDir);
  let config: Config;
  try {
    ({ config } = loadConfig({ dataDir, environment }));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const message = `the node cannot start: ${error.message.replaceAll('\n', '; ')}`;
    return checksOf({ node: failed(message, 'correct that setting; `runneld --help` lists all'), disk }, NOT_RUNNING);
  }
  const isTowerOnly = config.tower.only || towerFlag === '--tower-only';
  const start =
    clusterRestartOf(dataDir) ??
    `start it with \`runneld --datadir ${shellWord(dataDir)}${towerFlag === undefined ? '' : ` ${towerFlag}`}\``;
  const obstacle = (isTowerOnly ? undefined : seedObstacle(config)) ?? (await portObstacle(config, isTowerOnly));
  const isLocked =
    obstacle === undefined && !isTowerOnly && config.passphrase === undefined && seedFileState(dataDir) === 'encrypted';
  const notRunning = isTowerOnly ? 'the tower does not run' : NOT_RUNNING;
  const node = obstacle ?? failed(notRunning, isLocked ? `${start}, which needs the passphrase of the seed` : start);
  const failover =
    config.postgres.url === undefined
      ? undefined
      : skipped('the log is in PostgreSQL, so another machine may lead; this folder has at most a replica');
  return checksOf({ node, failover, ...(await checkBackendOf(config)), disk }, notRunning);
}

function seedObstacle(config: Config): Finding | undefined {
  try {
    if (signerAccessOf(config) !== undefined) return undefined;
    const state = seedFileState(config.dataDir);
    if (state === 'absent' && existsSync(join(config.dataDir, DATABASE_FILE)))
      return failed(
        `the file \`seed\` is missing in ${config.dataDir}`,
        'put a copy of it back, or start with --restore-seed and its 24 words',
      );
    if (state === 'absent' && config.postgres.url !== undefined)
      return failed(
        `the node does not run, and ${config.dataDir} has no \`seed\` yet`,
        "for a standby, copy the leader's file `seed` there before you start it; for a new node, run `runnel init`",
      );
    if (state === 'plain' || (state === 'encrypted' && config.passphrase !== undefined)) readSeed(config);
    return undefined;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return failed(
      `the node cannot start: ${error.message}`,
      // The 24 words of a node with a signer must never reach the node's machine.
      error instanceof ConfigError || existsSync(join(config.dataDir, PAIRING_FILE))
        ? 'correct that, and start the node'
        : 'correct the passphrase, or restore the node from its 24 words',
    );
  }
}

async function portObstacle(config: Config, isTowerOnly: boolean): Promise<Finding | undefined> {
  const obstacle = await findPortObstacle(listenersOf(config, isTowerOnly));
  return obstacle && failed(`the node cannot start: ${obstacle.message}`, obstacle.advice);
}

async function checkBitcoind(rpc: ChainRpc, config: Config): Promise<Finding> {
  const { blocks, headers, initialblockdownload, program } = await checkBackend(rpc, wantedChain(config));
  const at = `bitcoind is at block ${blocks} of ${config.network}`;
  if (config.network === 'regtest') return ok(at);
  if (initialblockdownload)
    return warning(
      `bitcoind is still downloading the chain: block ${blocks} of ${headers}`,
      'keep it running: the node waits for it',
    );
  const problem = await broadcastProblemOf(rpc);
  if (problem === undefined && (await hasPrivateBroadcast(rpc, program.version)))
    return warning(NOT_PRIVATE, 'to hide your IP address, set onlynet=onion in bitcoin.conf');
  if (problem === undefined) return ok(at);
  return failed(
    `no penalty could be broadcast: ${problem}`,
    'check `bitcoin-cli getpeerinfo`, and rpcwhitelist in bitcoin.conf',
  );
}

/** Asks the owner's bitcoind. Bitcoin peers are strangers, and only the daemon dials those. */
export async function checkBackendOf(config: Config): Promise<Findings> {
  if (config.chain.backend === 'p2p') return { chain: skipped('a light node has Bitcoin peers only while it runs') };
  try {
    return await askBitcoind(config, async (rpc) => ({
      chain: await checkBitcoind(rpc, config),
      clock: await clockByBitcoind(rpc),
    }));
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    const [cause = ''] = error.message.split('\n');
    return {
      chain: failed(
        cause,
        `check bitcoind, and \`network\` and [chain] in ${CONFIG_FILE}; this check cannot see the flags of runneld`,
      ),
    };
  }
}
