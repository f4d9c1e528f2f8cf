import { feature } from '../../node/feature.ts';
import { liquiditySalesApi } from './api.ts';
import * as contract from './contract.ts';
import { Provider } from './provider.ts';
import { saleMigrations } from './sale-store.ts';

/** Sells channels as a provider of liquidity. */
export const selling = feature({
  contract,
  migrations: { 'liquidity sales': saleMigrations },
  checksums: { liquidity_sales: { where: '$.ended_ms IS NULL' }, jit_reservations: {} },
  terms: (options) => ({ isProvider: options.selling !== undefined }),
  create(node, { options, alarms }) {
    const provider = new Provider({ ...node, alarms }, options.selling);
    return {
      provider,
      api: liquiditySalesApi(node, provider),
      slots: { soldChannels: provider, forwardHolder: provider.holder },
      turn: provider,
      beforePeers: () => provider.start(),
      channelChanged: (channel) => provider.channelChanged(channel),
      stop: () => provider.stop(),
    };
  },
});
