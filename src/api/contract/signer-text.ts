import { alarmAdvice, LOCKED_OUT_ADVICE, SIGNER_CHAIN_ADVICE } from '../../common/alarms/alarm-advice.ts';
import { formatSat } from '../../common/amounts.ts';
import type { SignerInfo } from './node.ts';

export interface SignerGap {
  /** Completes "the signer …". */
  readonly text: string;
  readonly advice: string;
}

/**
 * Returns why the node cannot count on its signer to enforce the channels now, or undefined if it can. Every view of the
 * signer and of breach cover follows this rule.
 */
export function signerGap(
  signer: Pick<SignerInfo, 'state' | 'problem' | 'chainProblem' | 'lockedOut'>,
): SignerGap | undefined {
  const { state, problem, chainProblem } = signer;
  if (signer.lockedOut === true) return { text: 'has locked this node out', advice: LOCKED_OUT_ADVICE };
  if (problem !== undefined) return { text: `is unreachable: ${problem}`, advice: alarmAdvice.signer_unreachable };
  if (chainProblem !== undefined) return { text: `is out of sync: ${chainProblem}`, advice: SIGNER_CHAIN_ADVICE };
  // A signer that accepts connections and then hangs stays in this state, and its last status is stale.
  if (state === 'catchingUp')
    return { text: 'is catching up', advice: "wait a few seconds; if that does not help, read the signer's log" };
  return undefined;
}

/** Describes a node's validating signer in one line, for `getinfo` and `doctor`. */
export function signerText(signer: SignerInfo): string {
  const { address, state, remainingSat = 0n, dailyLimitSat = 0n } = signer;
  const gap = signerGap(signer);
  if (gap !== undefined) return `${address} ${gap.text}`;
  const does = state === 'refusing' ? 'holds a channel back' : 'signs';
  return `${address} ${does}; ${formatSat(remainingSat)} of ${formatSat(dailyLimitSat)} a day are left for payments`;
}
