import type { Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { coldScriptOf } from './cold-payouts.ts';

/**
 * A presigned penalty transaction pays to cold storage only if its amount is at least this large. The penalty's fee is
 * fixed, and is calculated for an output with a wallet script. A cold storage script may be longer, so a small
 * penalty's output could become dust.
 */
const MIN_COLD_SAT = 10_000n;

/**
 * Returns the destination script for a channel's penalty transactions, whether the node or a watchtower broadcasts
 * them. For a presigned penalty, pass its amount as `presignedSat`.
 *
 * If the penalty does not go to cold storage, we use the channel's shutdown script, for two reasons:
 * - A wallet restored from the seed will find that script.
 * - Each channel has its own script, so penalties do not link our channels on chain.
 *
 * If the operator chose a shutdown script outside the wallet, we use a wallet script instead.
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
