import { isSharedAnchor, type OutputRow } from '../../../machines/onchain/output.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { WalletHistory } from '../../bitcoin/wallet/history.ts';

/**
 * If the channel still considers this anchor unspent, looks for a CPFP transaction in the wallet that spends the
 * anchor, and returns its txid. A channel can miss such a spend, because the channel may be fully closed before the
 * CPFP transaction confirms.
 */
export function untrackedCpfpOf(row: OutputRow, history: Pick<WalletHistory, 'spenderOf'>): DisplayTxid | undefined {
  const { kind, spend, outpoint } = row;
  if (kind !== 'anchor' || spend !== undefined || outpoint === undefined) return undefined;
  return history.spenderOf({ txid: displayTxid(outpoint.txid), outputIndex: outpoint.outputIndex });
}

const AS_OURS: Partial<Record<OutputRow['state'], OutputRow['state']>> = {
  taken: 'claimed',
  takeBuried: 'claimBuried',
};

/**
 * Marks a shared anchor as spent by us if the spending transaction belongs to our wallet. We have to ask the wallet,
 * because the channel's own data does not show who spent the anchor.
 */
export function withOwnCpfp(row: OutputRow, history: Pick<WalletHistory, 'spenderOf'>): OutputRow {
  const { spend } = row;
  if (!isSharedAnchor(row) || spend === undefined) return row;
  const isOwn = untrackedCpfpOf({ ...row, spend: undefined }, history) === displayTxid(spend.txid);
  return isOwn ? { ...row, state: AS_OURS[row.state] ?? row.state, spend: { ...spend, by: 'us' } } : row;
}
