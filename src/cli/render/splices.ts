/** Renders splices for people. */
import { list } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

export function renderBegunSplice(splice: Output<'spliceIn'>): string {
  const facts = list({
    channel: splice.channelId,
    txid: splice.txid,
    'amount (sat)': splice.amountSat,
    to: splice.address,
    'fee (sat)': splice.feeSat,
    'new capacity (sat)': splice.capacitySat,
    warning: splice.warning,
  });
  return `${facts}\n\nThe channel has its new size once the splice is locked. \`runnel pending\` shows how far it is.`;
}
