/** Checks that no feerate has had any effect on a channel with zero-fee commitments. */
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { formatOf } from '../../../../../machines/channel/opening/channel-type.ts';
import type { Evidence } from './evidence.ts';

export const isZeroFee = (data: ChannelData): boolean => formatOf(data) === 'zero_fee';

export function zeroFeeFaults({ owner, statement }: Evidence): string[] {
  return statement.channels.flatMap(({ data }) => {
    if (!isZeroFee(data)) return [];
    const { channelIndex, feeratePerKw, feeUpdates, failure } = data;
    const channel = `${owner.name}'s zero-fee channel, number ${channelIndex},`;
    return [
      ...(feeratePerKw > 0 || feeUpdates.length > 0 ? [`${channel} has a feerate`] : []),
      ...(failure?.code.startsWith('fee') ? [`${channel} has failed with ${failure.code}`] : []),
    ];
  });
}
