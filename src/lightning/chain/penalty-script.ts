import type { Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { coldScriptOf } from './cold-payouts.ts';

/**
 * A presigned penalty below this amount is not sent to cold storage. Its fixed fee assumes a wallet script, and with a
 * longer script its output might be dust.
 */
const MIN_COLD_SAT = 10_000n;

/**
 * Returns the script to which the node and its watchtowers pay a channel's penalties. `presignedSat` is the amount of a
 * presigned penalty.
 *
 * Without cold storage we use the channel's shutdown script. A restore from the seed finds that script, and using it
 * does not link our channels to each other. If the owner chose an external shutdown script, the penalty goes to the
 * wallet instead.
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
