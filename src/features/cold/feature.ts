import { feature } from '../../node/feature.ts';
import { coldApi } from './api.ts';
import { ColdMover } from './cold-mover.ts';
import * as contract from './contract.ts';
import { outsideMigrations, OutsideStore } from './outside-store.ts';
import { PsbtOpens } from './psbt-opens.ts';

/** Opens channels with the coins of an outside wallet, and moves surplus money to cold storage. */
export const cold = feature({
  contract,
  migrations: { 'outside fundings': outsideMigrations },
  checksums: { outside_fundings: {} },
  create(node, { options, alarms }) {
    const rule = options.cold?.rule;
    const outsideStore = new OutsideStore(node.options.database);
    const psbtOpens = new PsbtOpens({ ...node, outsideStore });
    const mover = new ColdMover(
      {
        ...node,
        alarms,
        chain: node.options.chain,
        leaseOf: (channel) => node.slots.soldChannels.reasonToKeep(channel),
      },
      rule,
    );
    return {
      outsideStore,
      api: coldApi(node, { outsideFundings: psbtOpens, coldMover: mover, rule }),
      slots: { outsideCoins: outsideStore },
      loaded: () => psbtOpens.load(),
      channelChanged: (channel) => psbtOpens.changed(channel),
      chainCurrent() {
        void psbtOpens.look();
        mover.look();
      },
    };
  },
});
