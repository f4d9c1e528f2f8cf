/** Finds the real cause in bitcoind's response to a rejected package. */
import type { DisplayTxid } from '../../../protocols/units.ts';
import { isOutbid, paysTooLittle } from './errors.ts';

export const MISSING_INPUTS = 'bad-txns-inputs-missingorspent';
/**
 * The error strings that bitcoind returns when it has skipped one of a package's transactions. bitcoind skips a
 * transaction after rejecting the whole package or another transaction in it. Newer versions of Bitcoin Core say
 * `package-not-validated` instead of `unevaluated`.
 */
export const UNEVALUATED = 'unevaluated';
const NOT_JUDGED: ReadonlySet<string> = new Set([UNEVALUATED, 'package-not-validated']);
/** `package_msg` has this text if the package as a whole breaks no rule. */
const TRANSACTION_FAILED = 'transaction failed';
/** `package_msg` begins with this text if the package fails to replace conflicting transactions in the mempool. */
const PACKAGE_REPLACEMENT_FAILED = 'package RBF failed';

export interface Refusal {
  readonly txid: DisplayTxid;
  readonly reason: string;
}

const isAboutFee = ({ reason }: Refusal): boolean => paysTooLittle(reason) || isOutbid(reason);

/**
 * Returns the transaction to blame for a rejected package, and the reason. `message` is bitcoind's `package_msg`.
 *
 * bitcoind first tries each transaction alone. A parent that needs CPFP then pays too little, and the child lacks an
 * input. These two verdicts stay in the response even if the package later fails for a different reason, which no fee
 * can fix. So we blame the fee only if the response names no other cause.
 */
export function causeOf(message: string, parents: readonly Refusal[], child: Refusal): Refusal {
  const judged = [...parents, child].filter(({ reason }) => !NOT_JUDGED.has(reason));
  const [first] = judged;
  if (first === undefined) return { txid: (parents[0] ?? child).txid, reason: message };
  const lacksParent = (each: Refusal): boolean => each === child && each.reason.startsWith(MISSING_INPUTS);
  const broken = judged.find((each) => !isAboutFee(each) && !lacksParent(each));
  if (broken !== undefined || message === TRANSACTION_FAILED) return broken ?? first;
  // We blame the child for a broken package rule, since the child is the transaction that we can build differently.
  if (!message.startsWith(PACKAGE_REPLACEMENT_FAILED)) return { txid: child.txid, reason: message };
  return isOutbid(first.reason) ? first : { txid: first.txid, reason: message };
}
