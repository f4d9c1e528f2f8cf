import { toMsat } from '../../../protocols/units.ts';
import { commands } from '../../cli/command.ts';
import { satCell } from '../../cli/render/cells.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { counted, cut, list, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

const NODE_WIDTH = 20;

export function renderLiquiditySales(answer: Output<'liquiditySales'>): string {
  const { capitalSat, pricesMsat, routingFeesMsat, chainFeesSat, lostSat, yieldPercent, total, sales } = answer;
  if (capitalSat === 0n && total === 0) return 'This node sells no channels. To offer some, set provider.capital_sat.';
  const summary = list({
    'capital in use': `${formatSat(answer.capitalInUseSat)} of ${formatSat(capitalSat)}`,
    'unpaid budget used': `${formatSat(answer.unpaidBudgetUsedSat)} of ${formatSat(answer.unpaidBudgetSat)}`,
    'prices paid': formatMsat(pricesMsat),
    'routing fees': formatMsat(routingFeesMsat),
    'on-chain fees': formatSat(chainFeesSat),
    'lost in closes': lostSat > 0n ? formatSat(lostSat) : undefined,
    income: formatMsat(pricesMsat + routingFeesMsat - toMsat(chainFeesSat + lostSat)),
    yield: yieldPercent === undefined ? undefined : `${yieldPercent}% a year`,
  });
  const rows = sales.map((sale) => [
    time(sale.createdAt),
    cut(sale.alias ?? sale.nodeId, NODE_WIDTH),
    sale.channelId?.slice(0, 16),
    sale.kind,
    satCell(sale.capacitySat),
    formatMsat(sale.priceMsat),
    sale.state,
    sale.problem ?? (sale.leaseBlocksLeft > 0 ? `${counted(sale.leaseBlocksLeft, 'block')} left` : ''),
  ]);
  const none = total === 0 ? 'No channel has been sold yet.' : `There are only ${total} sales.`;
  return `${summary}\n\n${table(['TIME', 'BUYER', 'CHANNEL', 'KIND', 'CAPACITY', 'PRICE', 'STATE', 'NOTE'], rows, none)}`;
}

export const selling = commands({
  topic: 'liquidity',
  entries: {
    liquiditySales: { text: renderLiquiditySales },
  },
});
