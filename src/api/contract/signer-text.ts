import { formatSat } from '../../common/amounts.ts';
import type { SignerInfo } from './node.ts';

/** Describes a node's validating signer in one line, for `getinfo` and `doctor`. */
export function signerText({ address, state, problem, remainingSat = 0n, dailyLimitSat = 0n }: SignerInfo): string {
  if (problem !== undefined) return `${address} is unreachable: ${problem}`;
  const does = state === 'catchingUp' ? 'is catching up' : state === 'refusing' ? 'holds a channel back' : 'signs';
  return `${address} ${does}; ${formatSat(remainingSat)} of ${formatSat(dailyLimitSat)} a day are left for payments`;
}
