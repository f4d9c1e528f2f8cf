import { formatSat } from '../../../common/amounts.ts';
import { counted } from '../../../common/text.ts';
import type { MaxLoss } from '../max-loss.ts';

export function maxLossText({ totalSat, feeratePerKw, perChannelSat }: MaxLoss, numChannels: number): string[] {
  const channels = numChannels === 0 ? 'before your first channel' : `with your ${counted(numChannels, 'channel')}`;
  return [
    `at most ${formatSat(totalSat)} on the first day: the daily limits, and the fees of force closes`,
    `${channels}, at ${Math.ceil(feeratePerKw / 250)} sat/vB; each further channel adds ${formatSat(perChannelSat)}`,
  ];
}
