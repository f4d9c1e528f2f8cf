/** Zaps, withdraw links and login links: the uses of LNURL beyond paying an address. */
import { feature, type Own } from '../../node/feature.ts';
import { clientApi } from './client/api.ts';
import type { LnurlWebOption } from './client/web.ts';
import * as contract from './contract.ts';
import type { PublicPortOption } from './public-port.ts';
import { withdrawApi } from './withdraw/api.ts';
import { WithdrawLinks } from './withdraw/links.ts';
import { withdrawMigrations } from './withdraw/store.ts';
import { zapMigrations } from './zaps/store.ts';
import { Zaps, type ZapAdapters } from './zaps/zaps.ts';

export const lnurl = feature({
  contract,
  migrations: { 'withdraw links': withdrawMigrations, zaps: zapMigrations },
  checksums: { withdraw_links: {}, withdraw_payments: { where: "$.status = 'inFlight'" } },
  create(node, { options }: Own<typeof contract, PublicPortOption & LnurlWebOption & ZapAdapters>) {
    const links = new WithdrawLinks(node);
    const zaps = new Zaps(node, options.zapRelays);
    const writers = [links, zaps.store];
    return {
      links,
      zaps,
      api: { ...withdrawApi(node, links, options.publicPort?.url), ...clientApi(node, options), ...zaps.api },
      turn: {
        persist: () => writers.forEach((each) => each.persist()),
        reset: () => writers.forEach((each) => each.reset()),
      },
      afterPeers: () => zaps.start(),
      databaseIsStale: () => links.stopOlder(),
      stop: () => links.stop(),
    };
  },
});
