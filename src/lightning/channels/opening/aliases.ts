import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { isOpen } from '../../../../machines/channel/lifecycle.ts';
import { scidFromParts } from '../../../../protocols/gossip/short-channel-id.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';

/**
 * The first scid alias in our range, which begins where lnd's alias range ends. The chain will not reach this block
 * height for about 300 years, so our aliases cannot collide with real short channel ids.
 */
const FIRST_ALIAS = scidFromParts({ blockHeight: 16_250_000, transactionIndex: 0, outputIndex: 0 });
const NUM_ALIASES = 2n ** 64n - FIRST_ALIAS;

/**
 * Returns a random scid alias that is unrelated to the funding output and not used by any of our channels
 * (BOLT 2, "The channel_ready Message").
 */
export function newAlias(channels: Pick<ChannelManager, 'withId'>, randomBytes: RandomBytes): bigint {
  let offset = randomBytes(8).reduce((number, byte) => (number << 8n) | BigInt(byte), 0n);
  while (channels.withId(FIRST_ALIAS + (offset % NUM_ALIASES)).length > 0) offset += 1n;
  return FIRST_ALIAS + (offset % NUM_ALIASES);
}

/**
 * Returns true if the channel has no scid alias yet, and we could send an alias to the peer now. A channel lacks an
 * alias only if an earlier version of Runnel opened it.
 */
export const lacksAlias = ({ data, lifecycle, value }: LiveChannel): boolean =>
  data.localAlias === undefined &&
  hasNegotiated(data, 'option_scid_alias') &&
  value.connection === 'online' &&
  isOpen(lifecycle);
