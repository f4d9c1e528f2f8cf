import { equals } from 'uint8arrays/equals';
import { closingDustLimit } from '../../../machines/channel/closing/transaction.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { isValidShutdownScript } from '../../../machines/commitment/closing-transaction.ts';
import { toMsat } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { PeerManager } from '../peers/peer-manager.ts';

export interface PayoutParts {
  readonly wallet: Pick<Wallet, 'cold' | 'balance' | 'feeReserve' | 'isWatchOnly'>;
  readonly channels: Pick<ChannelManager, 'all'>;
}

export interface ClosingParts extends PayoutParts {
  readonly peers: Pick<PeerManager, 'isUp' | 'features'>;
}

/**
 * Returns a channel's cold storage script. The channel's close, sweeps and penalties all use the same script until a
 * payment to that script confirms.
 */
export const coldScriptOf = ({ cold }: Pick<Wallet, 'cold'>, { index }: LiveChannel): Uint8Array | undefined =>
  cold.isSet ? cold.scriptFor(`channel-${index}`) : undefined;

/**
 * Returns the cold storage script that should receive our funds from a closing channel, or undefined if the funds
 * should go to the wallet.
 */
export const coldPayout = (parts: PayoutParts, channel: LiveChannel): Uint8Array | undefined =>
  parts.wallet.cold.isSet && !lacksReserve(parts, channel) ? coldScriptOf(parts.wallet, channel) : undefined;

/**
 * Returns true if the wallet's fee reserve is too low and some channel may still need that reserve. In that case we
 * send the funds from a close to the wallet, to refill the reserve. If we sent the funds to cold storage, they could
 * not pay for fee bumps.
 */
function lacksReserve({ wallet, channels }: PayoutParts, channel: LiveChannel): boolean {
  // A validating signer pays every close to the owner's descriptor.
  if (wallet.isWatchOnly) return false;
  const { confirmedSat, unconfirmedSat } = wallet.balance();
  if (confirmedSat + unconfirmedSat >= wallet.feeReserve().neededSat) return false;
  const mayNeedFees = (each: LiveChannel): boolean =>
    each.htlcs.size > 0 || (each !== channel && each.isConfirmed && each.lifecycle !== 'closing');
  return [...channels.all()].some(mayNeedFees);
}

/**
 * Returns the cold storage script for a cooperative close. Returns undefined in any of these cases:
 * - The peer could reject the script.
 * - We committed to an upfront shutdown script (BOLT 2, "Closing Initiation: shutdown").
 * - Our output would be dust.
 * - The funds should go to the wallet (see `coldPayout`).
 */
export function coldClosingScript(parts: ClosingParts, channel: LiveChannel): Uint8Array | undefined {
  const { data, nodeId } = channel;
  const next = parts.wallet.cold.next();
  if (next === undefined || data.local.upfrontShutdownScript.length > 0) return undefined;
  if (data.toLocalMsat < toMsat(closingDustLimit(negotiated(data)))) return undefined;
  const anySegwit = parts.peers.isUp(nodeId) && hasFeature(parts.peers.features(nodeId), 'option_shutdown_anysegwit');
  return isValidShutdownScript(next.script, { anySegwit }) ? coldPayout(parts, channel) : undefined;
}

/**
 * Sets a channel's shutdown script to cold storage before we reply to the peer's `shutdown`. Must be called within a
 * turn.
 */
export function closeToCold(parts: ClosingParts, channel: LiveChannel, turn: Turn): void {
  const script = channel.lifecycle === 'normal' ? coldClosingScript(parts, channel) : undefined;
  if (script === undefined || equals(script, channel.data.localShutdownScript)) return;
  turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'closeTo', script } });
}
