import type { ChannelData } from '../../../machines/channel/data.ts';
import { unexplainedOutputs } from '../../../machines/channel/resolution/unexplained.ts';
import { sumOf } from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import { formatSat } from '../../common/amounts.ts';

/** Returns the message of the alarm `penalty_incomplete`, or undefined if every output is explained. */
export function unexplainedText(data: ChannelData): string | undefined {
  const outputs = unexplainedOutputs(data);
  if (outputs[0] === undefined) return undefined;
  const lost = formatSat(sumOf(outputs.map(({ amountSat }) => amountSat)));
  const which = outputs.length === 1 ? 'the output' : `${outputs.length} outputs, among them`;
  return `${lost} of the penalty are lost: this node has no record of the HTLC for ${which} ${outpointKey(outputs[0].outpoint)}`;
}
