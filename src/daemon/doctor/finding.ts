/** Makes the results of the checks of `runnel doctor`. */
import { checkNames, type Check } from '../../api/contract/doctor.ts';
import { counted } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';

export type Finding = Omit<Check, 'name'>;
export type Findings = Partial<Record<Check['name'], Finding | undefined>>;
export type Alarm = Output<'overview'>['alarms'][number];

export const ok = (message: string): Finding => ({ status: 'ok', message });
export const skipped = (message: string): Finding => ({ status: 'skipped', message });
export const warning = (message: string, advice: string): Finding => ({ status: 'warning', message, advice });
export const failed = (message: string, advice: string): Finding => ({ status: 'failed', message, advice });

/**
 * Returns all checks in their order. One without a finding is skipped, for the reason `otherwise`. A node on SQLite alone
 * has no check `failover`, and a node with its own keys has no check `signer`.
 */
export const checksOf = (findings: Findings, otherwise: string): Check[] =>
  checkNames
    .filter((name) => (name !== 'failover' && name !== 'signer') || findings[name] !== undefined)
    .map((name) => ({ name, ...(findings[name] ?? skipped(otherwise)) }));

/** Each of these alarms shows in its check, and any other in the check `node`. */
const CHECK_OF_ALARM: Readonly<Record<string, Check['name']>> = {
  chain_away: 'chain',
  chain_old: 'chain',
  cannot_broadcast: 'chain',
  signer_unreachable: 'signer',
  signer_refused: 'signer',
  signer_alarm: 'signer',
  tor_away: 'reachability',
  fee_reserve_low: 'feeReserve',
  no_fee_coins: 'feeReserve',
  inbound_low: 'liquidity',
  backup_outdated: 'backup',
  restore_failed: 'backup',
  tower_away: 'towers',
  tower_behind: 'towers',
  tower_refused: 'towers',
  tower_check_failed: 'towers',
  breach_found: 'towers',
  disk_low: 'disk',
};

export const checkOf = ({ code }: Alarm): Check['name'] => CHECK_OF_ALARM[code] ?? 'node';

export const moreAlarms = (count: number): string => (count === 0 ? '' : ` (and ${counted(count, 'more alarm')})`);

/** Returns the oldest alarm of each check that has some. A mild one only warns, and comes last. */
export function alarmFindings(alarms: readonly Alarm[]): Findings {
  return Object.fromEntries(
    checkNames.flatMap((name) => {
      const [first, ...others] = alarms
        .filter((alarm) => checkOf(alarm) === name)
        .toSorted((a, b) => Number(a.mild ?? false) - Number(b.mild ?? false));
      const more = moreAlarms(others.length);
      return first === undefined
        ? []
        : [[name, (first.mild ? warning : failed)(`${first.message}${more}`, first.advice)]];
    }),
  );
}
