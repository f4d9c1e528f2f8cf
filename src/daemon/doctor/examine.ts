/** Makes the checks of `runnel doctor` in a daemon that runs. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { BACKUP_FILE, readBackupFile } from '../../adapters/files/backup-file.ts';
import { TLS_ADVICE, tlsSettingsOf } from '../../adapters/postgres/tls-settings.ts';
import type { Check } from '../../api/contract/doctor.ts';
import type { FailoverInfo } from '../../api/contract/failover.ts';
import type { Sync } from '../../api/contract/sync.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { counted } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import type { Config } from '../config/config.ts';
import { discoveryOf } from '../discovery.ts';
import type { RunningNode } from '../facade.ts';
import { askBitcoind, clockByBitcoind, clockByPeers } from './clock-check.ts';
import { checkDisk } from './disk-check.ts';
import { checkBackendOf } from './examine-stopped.ts';
import {
  alarmFindings,
  checksOf,
  failed,
  ok,
  skipped,
  warning,
  type Alarm,
  type Finding,
  type Findings,
} from './finding.ts';
import {
  checkChain,
  checkCopies,
  checkFeeReserve,
  checkLiquidity,
  checkReachability,
  checkSigner,
  checkSignerCover,
  checkTowers,
  LIGHT_ADVICE,
} from './node-checks.ts';

export type Examined = Pick<RunningNode, 'api' | 'startup' | 'sync' | 'failover' | 'premises'>;

export async function examine(daemon: Examined): Promise<Check[]> {
  const failover = daemon.failover?.();
  if (failover !== undefined && failover.role !== 'leader') return examineNotLeading(daemon, failover);
  const [startup, sync, machine] = await Promise.all([daemon.startup(), daemon.sync?.(), checkMachine(daemon)]);
  const isUp = startup === undefined;
  const isTowerOnly = daemon.premises?.config.tower.only === true;
  const { findings, alarms } = await (isTowerOnly ? examineTower(daemon, isUp) : examineNode(daemon, isUp));
  const subject = isTowerOnly ? 'the tower' : 'the node';
  const node = isUp
    ? ok(`${subject} is up`)
    : warning(`${subject} is not up yet`, 'startup continues once the chain is synced');
  const all = {
    node,
    failover: failover && checkFailover(failover, daemon.premises?.config.postgres.url),
    ...machine,
    ...findings,
    ...alarmFindings(alarms),
    // This check has weighed its own alarms.
    ...(findings.signer && { signer: findings.signer }),
  };
  const found = sync === undefined ? all.chain : checkSync(subject, sync, all.chain);
  // The advice of an alarm begins with bitcoind, which a light node does not have.
  const isLight = daemon.premises?.light !== undefined;
  const chain = isLight && found?.status === 'failed' ? failed(found.message, LIGHT_ADVICE) : found;
  const otherwise = isTowerOnly && isUp ? 'a tower has no wallet and no channels' : `${subject} is not up yet`;
  return checksOf({ ...all, chain }, otherwise);
}

/** Only the leader runs the node, so this daemon can judge no more than its role and its machine. */
async function examineNotLeading(daemon: Examined, failover: FailoverInfo): Promise<Check[]> {
  const [{ alarms }, machine] = await Promise.all([daemon.api.getinfo({}), checkStandbyMachine(daemon)]);
  // That alarm only repeats the problem which the check of the role shows.
  const others = alarmFindings(alarms.filter(({ code }) => code !== 'log_unusable'));
  const role = checkFailover(failover, daemon.premises?.config.postgres.url);
  return checksOf({ failover: role, ...machine, ...others }, 'this daemon does not lead');
}

/** A standby needs its chain's backend as soon as it takes over. */
async function checkStandbyMachine({ premises }: Examined): Promise<Findings> {
  if (premises === undefined) return {};
  const [backend, disk] = await Promise.all([checkBackendOf(premises.config), checkDisk(premises.config.dataDir)]);
  return { ...backend, disk };
}

/** A daemon that counts blocks raises an alarm as one that waits in vain does, but it only needs time. */
function checkSync(subject: string, { text, height, percent, secondsLeft }: Sync, found: Finding | undefined): Finding {
  const isStalled = percent !== undefined && secondsLeft === undefined;
  const advice = found?.advice ?? "check this machine's connection and clock, and look into the log";
  if (height === undefined && found?.status === 'failed') return found;
  if (height === undefined || isStalled) return failed(`${subject} ${text}`, advice);
  return warning(`${subject} ${text}`, 'wait, and keep it running');
}

/** A node in a simulation has no machine of its own. */
async function checkMachine({ premises }: Examined): Promise<Findings> {
  if (premises === undefined) return { clock: skipped('it is simulated'), disk: skipped('it is simulated') };
  const { config, light } = premises;
  const [clock, disk] = await Promise.all([
    light === undefined ? askBitcoind(config, clockByBitcoind) : clockByPeers(light),
    checkDisk(config.dataDir),
  ]);
  return { clock, disk };
}

interface Examination {
  readonly findings: Findings;
  readonly alarms: readonly Alarm[];
}

async function examineNode(daemon: Examined, isUp: boolean): Promise<Examination> {
  const info = await daemon.api.getinfo({});
  // A node that has not read all blocks knows neither its coins nor its channels.
  const signer = info.signer && checkSigner(info.signer, info.alarms);
  if (!isUp) return { findings: { signer }, alarms: info.alarms };
  const overview = await daemon.api.overview({});
  const { peers } = await daemon.api.peers({});
  const config = daemon.premises?.config;
  const findings = {
    signer,
    chain: checkChain(info),
    peers: checkPeers(peers, config, info),
    reachability: checkReachability(info),
    feeReserve: checkFeeReserve(overview),
    backup: await checkBackup(daemon),
    towers: info.signer ? checkSignerCover(info.signer) : checkTowers(overview),
    liquidity: checkLiquidity(overview, await daemon.api.receivable({}), knowsProvider(peers, config)),
  };
  return { findings, alarms: info.alarms };
}

/** Reads the files that a restore needs as they are on disk, and not as the node remembers them. */
async function checkBackup({ api, premises }: Examined): Promise<Finding> {
  if (premises !== undefined) {
    const { dataDir, signer } = premises.config;
    if (signer.address === undefined && !existsSync(join(dataDir, 'seed')))
      return failed(
        `the file \`seed\` is missing in ${dataDir}`,
        'put a copy of it back, or add --restore-seed with its 24 words to the next start',
      );
    try {
      await api.verifybackup({ backup: readBackupFile(join(dataDir, BACKUP_FILE)) });
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      return failed(
        `${BACKUP_FILE} is unusable: ${error.message}`,
        `write it again: \`runnel backup export --out ${join(dataDir, BACKUP_FILE)}\``,
      );
    }
  }
  const [copies, { numChannels }] = await Promise.all([api.peerbackups({}), api.exportbackup({})]);
  return checkCopies(copies, numChannels);
}

async function examineTower({ api, premises }: Examined, isUp: boolean): Promise<Examination> {
  const { listen, blockHeight, invitations, ownNodes, alarms } = await api.towerguests({});
  if (!isUp || premises === undefined) return { findings: {}, alarms };
  const { network, tower } = premises.config;
  const isLoopback =
    isThisMachine(fromHostPort(listen)?.host ?? '') && tower.announce === undefined && network !== 'regtest';
  const numClients = invitations.filter(({ account }) => (account?.numSessions ?? 0) > 0).length;
  const bitcoinPeers = premises.light?.peers();
  const findings = {
    chain: checkChain({ blockHeight, network, ...(bitcoinPeers && { bitcoinPeers: [...bitcoinPeers] }) }),
    reachability: isLoopback
      ? warning(
          `the tower listens at ${listen}, which no other machine reaches`,
          'set tower.listen to 0.0.0.0 and a port',
        )
      : ok(`the tower listens at ${listen}; a firewall may still block it`),
    towers:
      ownNodes.length + numClients === 0
        ? warning('the tower has no clients', 'give a node the tower URI from `runnel tower invite --own`')
        : ok(
            `the tower watches for ${counted(ownNodes.length, 'own node')} and ${counted(numClients, 'other client')}`,
          ),
  };
  return { findings, alarms };
}

// Judges the node's Lightning peers, and the graph that it loads from them.

type Peers = Output<'peers'>['peers'];

type Graph = Partial<Pick<Output<'getinfo'>, 'graphSync' | 'numGraphChannels'>>;

const CONNECT = '`runnel connect <node id>@<host>:<port>`';

const offering = (peers: Peers, feature: Parameters<typeof hasFeature>[1]): Peers =>
  peers.filter(({ connected, features = '' }) => connected && hasFeature(bytesOf(features), feature));

/** A simulated node has no `config`. */
export function checkPeers(
  peers: Peers,
  config: Config | undefined,
  { graphSync, numGraphChannels }: Graph = {},
): Finding {
  const numConnected = peers.filter(({ connected }) => connected).length;
  const numGossiping = offering(peers, 'gossip_queries').length;
  if (numConnected === 0) return warning('the node has no Lightning peer', adviceFor(config));
  const message = `the node has ${counted(numConnected, 'Lightning peer')}`;
  if (numGossiping === 0) return warning(`${message}, but none that shares gossip`, adviceFor(config));
  if (graphSync !== undefined)
    return warning(`${message}, and ${graphSync.text}`, 'keep it running; until then a payment may find no route');
  if (numGraphChannels === 0 && config !== undefined && config.network !== 'regtest')
    return warning(`${message}, but knows no channel of the network`, adviceFor(config));
  return ok(numGossiping === numConnected ? message : `${message}, and gets gossip from ${numGossiping}`);
}

function adviceFor(config: Config | undefined): string {
  if (config === undefined || discoveryOf(config) === undefined) return `connect to a node with ${CONNECT}`;
  const suspect = config.tor.mode === 'strict' ? 'Tor' : "this machine's connection and DNS";
  return `it looks for peers by itself; if that takes minutes, check ${suspect}, or name one with ${CONNECT}`;
}

/** Whether `runnel liquidity buy` is sure to have somebody to ask. The graph may name more providers. */
export const knowsProvider = (peers: Peers, config: Config | undefined): boolean =>
  (config?.liquidity.providers.length ?? 0) > 0 || offering(peers, 'option_supports_lsps').length > 0;

// Judges the role, the lag and the connection of a daemon whose log is in PostgreSQL.

/** Under load a machine is always some records behind. One that has not been level for this long does not keep up. */
const MAX_LAG_MS = 5_000;
/** A leader knows the lag of its standbys only in records. */
const MAX_STANDBY_LAG_RECORDS = 10_000;

const CATCH_UP =
  "a takeover waits until the standby has caught up; check that machine's disk and its connection to PostgreSQL";

export function checkFailover(info: FailoverInfo, url?: string): Finding {
  const found = checkRole(info);
  const weakness = url === undefined ? undefined : tlsSettingsOf(url).weakness;
  if (weakness === undefined || found.status === 'failed') return found;
  return warning(`${found.message}; ${weakness}`, found.advice ? `${found.advice}; ${TLS_ADVICE}` : TLS_ADVICE);
}

function checkRole(info: FailoverInfo): Finding {
  const { role, name, problem = 'its log has the reason' } = info;
  switch (role) {
    case 'leader':
      return checkLeader(info);
    case 'standby':
      return checkStandby(info);
    case 'paused':
      return failed(
        `${name} is paused: ${problem}`,
        'check PostgreSQL and its replica; the daemon resumes automatically',
      );
    case 'refusing':
      return failed(`${name} refuses to lead: ${problem}`, 'it does not lead before you have corrected that');
  }
}

const behind = ({ lagRecords, lagMs }: FailoverInfo): string =>
  `${counted(lagRecords, 'record')} and ${(lagMs / 1_000).toFixed(1)} s behind`;

function checkLeader(info: FailoverInfo): Finding {
  const { name, epoch, lagMs, standbys, problem } = info;
  const leads = `${name} leads in epoch ${epoch}`;
  if (problem !== undefined) return failed(`${leads}, but ${problem}`, "check this machine's disk");
  if (lagMs >= MAX_LAG_MS)
    return warning(
      `${leads}, but PostgreSQL is ${behind(info)}`,
      'payments are delayed: check PostgreSQL and its replica',
    );
  if (standbys.length === 0)
    return warning(
      `${leads}, but no standby could take over`,
      'start runneld on another machine, with the same version, seed and postgres.url, or run `runnel doctor` there',
    );
  const each = standbys.map((standby) => `${standby.name} is ${counted(standby.lagRecords, 'record')} behind`);
  const message = `${leads}, with ${counted(standbys.length, 'standby')}: ${each.join(', ')}`;
  return standbys.some(({ lagRecords }) => lagRecords >= MAX_STANDBY_LAG_RECORDS)
    ? warning(message, CATCH_UP)
    : ok(message);
}

function checkStandby(info: FailoverInfo): Finding {
  const { name, leader, lagMs, problem } = info;
  if (problem !== undefined)
    return failed(`${name} is a standby, but ${problem}`, "check this machine's bitcoind, chain.rpc_url and its login");
  if (leader === undefined)
    return warning(
      `${name} is a standby, and knows of no leader`,
      'check again in a few seconds, when a standby has taken over',
    );
  const message = `${name} is a standby of ${leader}, ${behind(info)}`;
  return lagMs >= MAX_LAG_MS ? warning(message, CATCH_UP) : ok(message);
}
