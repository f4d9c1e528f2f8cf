import { isSharedAnchor, type OutputRow } from '../../../machines/onchain/output.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { WalletHistory } from '../../bitcoin/wallet/history.ts';

/**
 * Returns the wallet's transaction that spends an anchor which the channel takes for unspent. A channel does not wait
 * for the child of its commitment, so a block may take that child after the channel is over.
 */
export function unseenChildOf(row: OutputRow, history: Pick<WalletHistory, 'spenderOf'>): DisplayTxid | undefined {
  const { kind, spend, outpoint } = row;
  if (kind !== 'anchor' || spend !== undefined || outpoint === undefined) return undefined;
  return history.spenderOf({ txid: displayTxid(outpoint.txid), outputIndex: outpoint.outputIndex });
}

const AS_OURS: Partial<Record<OutputRow['state'], OutputRow['state']>> = {
  taken: 'claimed',
  takeBuried: 'claimBuried',
};

/** Returns the row as ours if the wallet's transaction has spent a shared anchor. The channel cannot tell whose that is. */
export function withOwnChild(row: OutputRow, history: Pick<WalletHistory, 'spenderOf'>): OutputRow {
  const { spend } = row;
  if (!isSharedAnchor(row) || spend === undefined) return row;
  const isOwn = unseenChildOf({ ...row, spend: undefined }, history) === displayTxid(spend.txid);
  return isOwn ? { ...row, state: AS_OURS[row.state] ?? row.state, spend: { ...spend, by: 'us' } } : row;
}
