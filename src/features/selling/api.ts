import { sumOf, toMsat } from '../../../protocols/units.ts';
import { aliasOf } from '../../api/answers/channels/shown-channel.ts';
import type { Answers } from '../../api/method.ts';
import type { NodeParts } from '../../node/node-parts.ts';
import type { methods } from './contract.ts';
import { chainFeesSat as chainFeesOf } from './exposure.ts';
import { BLOCK_MS, leaseBlocksLeft } from './lease.ts';
import type { Provider } from './provider.ts';
import type { Sale } from './sale-store.ts';

const YEAR_MS = 365 * 24 * 60 * 60_000;

/** Returns a channel's capacity times the years for which it is bound. The price pays for the whole lease. */
function msatYears({ funding, capacitySat, leaseBlocks, endedAtMs }: Sale, nowMs: number): number {
  if (funding === undefined) return 0;
  const untilMs = endedAtMs ?? Math.max(nowMs, funding.atMs + leaseBlocks * BLOCK_MS);
  return (Number(toMsat(capacitySat)) * (untilMs - funding.atMs)) / YEAR_MS;
}

export function liquiditySalesApi(node: NodeParts, provider: Provider): Answers<typeof methods> {
  return {
    async liquiditySales({ limit = 100, offset = 0 }) {
      const { sales, settings, capital } = provider;
      const all = sales.store.list();
      const views = all.map((sale) => ({
        id: sale.id,
        kind: sale.kind,
        state: sale.state,
        nodeId: sale.buyer,
        channelId: sale.funding?.channelId,
        capacitySat: sale.capacitySat,
        priceMsat: sale.feeMsat,
        paid: sale.paidAtMs !== undefined,
        chainFeesSat: chainFeesOf(sale, sale.costs?.at(-1)),
        lostSat: sale.costs?.at(-1)?.lostSat ?? 0n,
        routingFeesMsat: sales.store.routingFeesMsat(sale),
        leaseBlocks: sale.leaseBlocks,
        leaseBlocksLeft: leaseBlocksLeft(sale, node.channels.get(sale.channelIndex ?? -1), node.feed.height),
        createdAt: Math.floor(sale.createdAtMs / 1_000),
        problem: sale.problem,
      }));
      const pricesMsat = sumOf(views.map(({ paid, priceMsat }) => (paid ? priceMsat : 0n)));
      const routingFeesMsat = sumOf(views.map((view) => view.routingFeesMsat));
      const chainFeesSat = sumOf(views.map((view) => view.chainFeesSat));
      const lostSat = sumOf(views.map((view) => view.lostSat));
      const incomeMsat = pricesMsat + routingFeesMsat - toMsat(chainFeesSat + lostSat);
      const bound = all.reduce((sum, sale) => sum + msatYears(sale, node.options.clock.now()), 0);
      return {
        capitalSat: settings.capitalSat,
        capitalInUseSat: sales.capitalInUseSat(),
        unpaidBudgetSat: settings.unpaidBudgetSat,
        unpaidBudgetUsedSat: capital.budgetUsedSat(),
        pricesMsat,
        routingFeesMsat,
        chainFeesSat,
        lostSat,
        yieldPercent: bound > 0 ? Math.round((10_000 * Number(incomeMsat)) / bound) / 100 : undefined,
        total: views.length,
        sales: views.slice(offset, offset + limit).map((view) => ({ alias: aliasOf(node, view.nodeId), ...view })),
      };
    },
  };
}
