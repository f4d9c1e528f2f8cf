/**
 * Sums dust HTLCs. In a force close, the value of these HTLCs goes to miners. We can lose money that way on both
 * offered and received HTLCs.
 */
import { htlcSums } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import { toMsat, type Msat } from '../../../protocols/units.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';

/** Returns the side whose commitment has the higher dust limit. */
export const dustSide = ({ local, remote }: ChannelData): Side =>
  (remote?.dustLimitSatoshis ?? 0n) > local.dustLimitSatoshis ? 'remote' : 'local';

/**
 * Returns the higher of the two dust limits. An HTLC below this amount is trimmed from at least one side's commitment
 * (BOLT 3, "Trimmed Outputs").
 */
export const dustLimitMsat = (data: ChannelData): Msat => toMsat(data[dustSide(data)]?.dustLimitSatoshis ?? 0n);

export function dustMsat({ data, htlcs }: LiveChannel): Msat {
  let sumMsat = 0n;
  if (htlcs.size > 0) for (const sums of htlcSums(data, htlcs, dustSide(data))) sumMsat += sums.dustMsat;
  return sumMsat;
}

/** Returns the total amount of the channel's incoming dust HTLCs that arrived after the HTLC with this `id`. */
export function laterDustMsat({ data, htlcs }: LiveChannel, id: bigint): Msat {
  const limitMsat = dustLimitMsat(data);
  let sumMsat = 0n;
  for (const { details } of htlcs.rows())
    if (details.direction === 'received' && details.id > id && details.amountMsat < limitMsat)
      sumMsat += details.amountMsat;
  return sumMsat;
}

/** Returns the total amount of the dust HTLCs in `htlcs`, grouped by channel index. */
export function dustByChannel(
  channels: Pick<ChannelManager, 'get'>,
  htlcs: readonly OutgoingHtlc[],
): Map<number, Msat> {
  const sums = new Map<number, Msat>();
  for (const { channelIndex = -1, amountMsat } of htlcs) {
    const channel = channels.get(channelIndex);
    if (channel !== undefined && amountMsat < dustLimitMsat(channel.data))
      sums.set(channelIndex, (sums.get(channelIndex) ?? 0n) + amountMsat);
  }
  return sums;
}
