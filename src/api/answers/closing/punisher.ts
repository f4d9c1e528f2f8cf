import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { WalletHistory } from '../../../bitcoin/wallet/history.ts';

/** The maker of a penalty. A `stranger` had the revocation key, and paid nothing to the wallet. */
export type Punisher = 'node' | 'tower' | 'stranger';

/**
 * Says who made the penalty that spends the output in a block, if one does. Node and towers sign with the same key and
 * pay the same script, so the transaction does not show it. But the node records its own before it broadcasts them.
 */
export function punisherOf({ kind, spend }: OutputRow, history: Pick<WalletHistory, 'sourceOf'>): Punisher | undefined {
  if (spend?.by !== 'us' || !kind.startsWith('revoked')) return undefined;
  const source = history.sourceOf(displayTxid(spend.txid));
  return source === 'block' ? 'tower' : (source ?? 'stranger');
}
