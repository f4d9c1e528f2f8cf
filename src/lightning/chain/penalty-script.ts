import type { Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { coldScriptOf } from './cold-payouts.ts';

/** The fixed fee of a smaller penalty is worked out for the wallet's scripts, and might leave dust on a longer one. */
const LEAST_COLD_SAT = 10_000n;

/**
 * Returns the script to which the node and its towers pay the penalties of a channel. `presignedSat` is the amount of a
 * penalty that is signed ahead.
 *
 * Without cold storage it is the address that the channel took for its mutual close: a restore from the seed finds it,
 * and it links no two channels. The owner may have named an address elsewhere for that close, and a penalty still
 * belongs in the wallet.
 */
export function penaltyScript(
  wallet: Pick<Wallet, 'owns' | 'payoutScript' | 'cold'>,
  channel: LiveChannel,
  presignedSat: Sat = LEAST_COLD_SAT,
): Uint8Array {
  const { localShutdownScript } = channel.data;
  const cold = presignedSat < LEAST_COLD_SAT ? undefined : coldScriptOf(wallet, channel);
  return cold ?? (wallet.owns(localShutdownScript) ? localShutdownScript : wallet.payoutScript());
}
