import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';

/**
 * Returns the script to which the node and its towers pay the penalties of a channel. It is the address that the
 * channel took for its mutual close: a restore from the seed finds it, and it links no two channels. The owner may have
 * named an address elsewhere for that close, and a penalty still belongs in the wallet.
 */
export const penaltyScript = (wallet: Pick<Wallet, 'owns' | 'payoutScript'>, { data }: LiveChannel): Uint8Array =>
  wallet.owns(data.localShutdownScript) ? data.localShutdownScript : wallet.payoutScript();
