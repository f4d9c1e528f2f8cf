import type { Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { coldScriptOf } from './cold-payouts.ts';

/**
 * A presigned penalty goes to cold storage only if it is worth at least this amount. The penalty's fixed fee is
 * calculated for a wallet script. A cold storage script may be longer, and could turn a small penalty's output into
 * dust.
 */
const MIN_COLD_SAT = 10_000n;

/**
 * Returns the destination script for a channel's penalty transactions, whether the node or a watchtower broadcasts
 * them. For a presigned penalty, pass its amount as `presignedSat`.
 *
 * Without cold storage, we use the channel's shutdown script. A wallet restored from the seed will find that script,
 * and using a per-channel script avoids linking our channels on chain. If the operator chose a shutdown script outside
 * the wallet, we use a wallet script instead.
 */
export function penaltyScript(
  wallet: Pick<Wallet, 'owns' | 'payoutScript' | 'cold'>,
  channel: LiveChannel,
  presignedSat: Sat = MIN_COLD_SAT,
): Uint8Array {
  const { localShutdownScript } = channel.data;
  const cold = presignedSat < MIN_COLD_SAT ? undefined : coldScriptOf(wallet, channel);
  return cold ?? (wallet.owns(localShutdownScript) ? localShutdownScript : wallet.payoutScript());
}
