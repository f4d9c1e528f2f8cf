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
  readonly wallet: Pick<Wallet, 'cold' | 'balance' | 'feeReserve'>;
  readonly channels: Pick<ChannelManager, 'all'>;
}

export interface ClosingParts extends PayoutParts {
  readonly peers: Pick<PeerManager, 'isUp' | 'features'>;
}

/** Returns the cold script of a channel. Its close, its sweeps and its penalties share it until a block pays to it. */
export const coldScriptOf = ({ cold }: Pick<Wallet, 'cold'>, { index }: LiveChannel): Uint8Array | undefined =>
  cold.isSet ? cold.scriptFor(`channel-${index}`) : undefined;

/** Returns the cold script for what a channel pays out, or undefined if the wallet is to get it. */
export const coldPayout = (parts: PayoutParts, channel: LiveChannel): Uint8Array | undefined =>
  parts.wallet.cold.isSet && !lacksReserve(parts, channel) ? coldScriptOf(parts.wallet, channel) : undefined;

/** Coins in cold storage pay for no anchor and no HTLC transaction. So payouts first fill the fee reserve, if it has a use. */
function lacksReserve({ wallet, channels }: PayoutParts, channel: LiveChannel): boolean {
  const { confirmedSat, unconfirmedSat } = wallet.balance();
  if (confirmedSat + unconfirmedSat >= wallet.feeReserve().neededSat) return false;
  const mayNeedFees = (each: LiveChannel): boolean =>
    each.htlcs.size > 0 || (each !== channel && each.isConfirmed && each.lifecycle !== 'closing');
  return [...channels.all()].some(mayNeedFees);
}

/**
 * Returns the cold script for a cooperative close. Returns undefined if the peer could refuse it, or was promised another
 * (BOLT 2, "Closing Initiation: shutdown"), or if the close would leave the address unpaid.
 */
export function coldClosingScript(parts: ClosingParts, channel: LiveChannel): Uint8Array | undefined {
  const { data, nodeId } = channel;
  const next = parts.wallet.cold.next();
  if (next === undefined || data.local.upfrontShutdownScript.length > 0) return undefined;
  if (data.toLocalMsat < toMsat(closingDustLimit(negotiated(data)))) return undefined;
  const anySegwit = parts.peers.isUp(nodeId) && hasFeature(parts.peers.features(nodeId), 'option_shutdown_anysegwit');
  return isValidShutdownScript(next.script, { anySegwit }) ? coldPayout(parts, channel) : undefined;
}

/** Gives a channel its cold script before it answers the peer's `shutdown`. Must be called within a turn. */
export function closeToCold(parts: ClosingParts, channel: LiveChannel, turn: Turn): void {
  const script = channel.lifecycle === 'normal' ? coldClosingScript(parts, channel) : undefined;
  if (script === undefined || equals(script, channel.data.localShutdownScript)) return;
  turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'closeTo', script } });
}
