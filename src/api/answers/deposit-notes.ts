/** Tells the owner about unconfirmed deposits, or that the node cannot see them. */
import type { Sat } from '../../../protocols/units.ts';
import { largestFirst } from '../../bitcoin/wallet/coin-selection.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ApiNode } from '../core-parts.ts';

type Parts = Pick<ApiNode, 'wallet' | 'depositWatch' | 'remoteSigner'>;

const ONLY_CONFIRMED = 'deposits appear after their first confirmation, since this node sees no mempool';

export const depositMark = ({ depositWatch }: Pick<Parts, 'depositWatch'>): { depositNote?: string } =>
  depositWatch.seesMempool ? {} : { depositNote: ONLY_CONFIRMED };

/** Describes the unconfirmed deposits, if there are any. */
export function depositsText(
  { wallet: { deposits }, remoteSigner }: Parts,
  totalSat: Sat = deposits.totalSat(),
): string | undefined {
  const all = deposits.all().filter((each) => deposits.bumpedBy(each) === undefined);
  const [largest] = largestFirst(all);
  if (largest === undefined) return undefined;
  const [what, which] =
    all.length === 1
      ? ['an unconfirmed deposit, and counts once it confirms', 'it']
      : [`in ${all.length} unconfirmed deposits, and counts once they confirm`, 'the largest'];
  const bump = remoteSigner === undefined ? `; \`runnel bumpfee ${largest.txid.slice(0, 8)}\` speeds ${which} up` : '';
  return `${formatSat(totalSat)} is ${what}${bump}`;
}

/** Completes advice that asks for a deposit, so that the owner does not send the funds twice. */
export function withDeposits(node: Parts, advice: string): string {
  const note = depositsText(node) ?? depositMark(node).depositNote;
  return note === undefined ? advice : `${advice}; ${note}`;
}
