/** Wallet apps use the node by Nostr Wallet Connect (NIP-47), each with its own budget. */
import { newTokenOf, tokenView } from '../../api/answers/tokens-api.ts';
import { feature, type Own } from '../../node/feature.ts';
import type { Output } from '../all/contract.ts';
import type { PublicPortOption } from '../lnurl/public-port.ts';
import { NwcConnections } from './connections.ts';
import * as contract from './contract.ts';
import { nwcMigrations, type StoredConnection } from './store.ts';
import { gatedNostr, type NostrTransport } from './transport.ts';

export interface NwcAdapters {
  /** Reaches Nostr relays. Without it the node serves no wallet apps. */
  readonly nostr?: NostrTransport | undefined;
}

export const nwc = feature({
  contract,
  migrations: { nwc: nwcMigrations },
  checksums: { nwc_connections: {}, nwc_requests: {} },
  create(node, { options: { nostr, publicPort } }: Own<typeof contract, NwcAdapters & PublicPortOption>) {
    const nwc = new NwcConnections(node, nostr && gatedNostr(nostr, node.gate), publicPort);
    const view = async (connection: StoredConnection): Promise<Output<'revokenwc'>> => ({
      ...tokenView(node, nwc.tokenOf(connection)),
      walletPubkey: connection.walletKey,
      lightningAddress: nwc.addressOf(connection),
      relays: await nwc.relaysOf(connection),
    });
    return {
      afterPeers: () => nwc.start(),
      stop: () => nwc.stop(),
      api: {
        createnwc: async ({ relays, lightningAddress, can, ...limits }) => {
          const rights = can ?? (limits.budgetSat === undefined ? ['invoice'] : ['invoice', 'pay']);
          const { connection, uri } = await nwc.create(
            newTokenOf({ ...limits, can: rights }, node.options.clock.now()),
            { relays, lightningAddress },
          );
          return { ...(await view(connection)), uri };
        },
        nwcs: async () => ({ connections: await Promise.all(nwc.list().map(view)) }),
        revokenwc: async ({ connection }) => view(nwc.revoke(connection)),
      },
    };
  },
});
