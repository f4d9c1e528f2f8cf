import { isSharedAnchor, type OutputRow } from '../../../machines/onchain/output.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { WalletHistory } from '../../bitcoin/wallet/history.ts';

/**
 * Returns the txid of the wallet's CPFP transaction for this anchor, if the channel still considers the anchor unspent.
 * A channel can miss the spend because it does not wait for the CPFP transaction. That transaction may confirm after
 * the channel is fully closed.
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
 * Marks a shared anchor as spent by us if the spending transaction is our wallet's. The channel alone cannot tell who
 * spent the anchor.
 */
export function withOwnCpfp(row: OutputRow, history: Pick<WalletHistory, 'spenderOf'>): OutputRow {
  const { spend } = row;
  if (!isSharedAnchor(row) || spend === undefined) return row;
  const isOwn = untrackedCpfpOf({ ...row, spend: undefined }, history) === displayTxid(spend.txid);
  return isOwn ? { ...row, state: AS_OURS[row.state] ?? row.state, spend: { ...spend, by: 'us' } } : row;
}
