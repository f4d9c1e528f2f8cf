/** Judges the role, the lag and the connection of a daemon whose log is in PostgreSQL. */
import { TLS_ADVICE, tlsSettingsOf } from '../../adapters/postgres/tls-settings.ts';
import type { FailoverInfo } from '../../api/contract/failover.ts';
import { counted } from '../../common/text.ts';
import { failed, ok, warning, type Finding } from './finding.ts';

/** Under load a machine is always some records behind. One that has not been level for this long does not keep up. */
const MAX_LAG_MS = 5_000;
/** A leader knows the lag of its standbys only in records. */
const MAX_STANDBY_LAG_RECORDS = 10_000;

const CATCH_UP = "a takeover waits until it has caught up; check that machine's disk and its connection to PostgreSQL";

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
      return failed(`${name} is paused: ${problem}`, 'check PostgreSQL and its replica; the daemon goes on by itself');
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
    return warning(`${leads}, but PostgreSQL is ${behind(info)}`, 'payments wait for it: check it and its replica');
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
    return warning(`${name} is a standby, and knows of no leader`, 'ask again in some seconds: a standby takes over');
  const message = `${name} is a standby of ${leader}, ${behind(info)}`;
  return lagMs >= MAX_LAG_MS ? warning(message, CATCH_UP) : ok(message);
}
