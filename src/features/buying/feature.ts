/** Buys inbound liquidity from providers: by order (LSPS1), or just in time with a payment (LSPS2). */
import { maxOf } from '../../../protocols/units.ts';
import { spendingOnce } from '../../api/answers/spend-once.ts';
import { feature } from '../../node/feature.ts';
import { releasePeer } from '../../node/handlers.ts';
import { liquidityApi } from './api.ts';
import { Buyer } from './buyer.ts';
import * as contract from './contract.ts';
import { buyingMigrations } from './schema.ts';

export const buying = feature({
  contract,
  migrations: { buying: buyingMigrations },
  checksums: { liquidity_purchases: {} },
  terms: ({ buying }) => ({
    toSelfDelays: buying.delays,
    maxPurchaseRiskSat: maxOf(buying.maxTrustedSat, buying.maxPriceSat),
  }),
  create(node, { options, alarms }) {
    const buyer = new Buyer({
      ...node.options,
      ...node,
      alarms,
      settings: options.buying,
      release: (peer) => releasePeer(node, peer),
    });
    const api = liquidityApi(node, buyer);
    return {
      buyer,
      api: {
        ...api,
        liquidityBuy: spendingOnce(node.wallet.spendingKeys, api.liquidityBuy, contract.methods.liquidityBuy.output),
      },
      slots: { inbound: buyer.inbound, jit: buyer.trust, purchases: buyer.purchases },
      turn: buyer,
      afterPeers: () => buyer.start(),
      needsPeer: (nodeId) => buyer.needs(nodeId),
    };
  },
});
