import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { isOpen } from '../../../../machines/channel/lifecycle.ts';
import { scidFromParts } from '../../../../protocols/gossip/short-channel-id.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';

/**
 * Aliases name blocks from this height on, which the chain reaches in 300 years, so no real id can be one. lnd counts
 * its own aliases up to this height.
 */
const FIRST_ALIAS = scidFromParts({ blockHeight: 16_250_000, transactionIndex: 0, outputIndex: 0 });
const NUM_ALIASES = 2n ** 64n - FIRST_ALIAS;

/**
 * Returns a random alias, which says nothing about the funding and which no channel of this node has as an id (BOLT 2,
 * "The channel_ready Message").
 */
export function newAlias(channels: Pick<ChannelManager, 'all'>, randomBytes: RandomBytes): bigint {
  const taken = new Set([...channels.all()].flatMap(({ data }) => uniqueIdsOf(data)));
  let offset = randomBytes(8).reduce((number, byte) => (number << 8n) | BigInt(byte), 0n);
  while (taken.has(FIRST_ALIAS + (offset % NUM_ALIASES))) offset += 1n;
  return FIRST_ALIAS + (offset % NUM_ALIASES);
}

/** Tells whether a channel that an earlier version opened can give its peer an alias now. */
export const lacksAlias = ({ data, lifecycle, value }: LiveChannel): boolean =>
  data.localAlias === undefined &&
  hasNegotiated(data, 'option_scid_alias') &&
  value.connection === 'online' &&
  isOpen(lifecycle);
