import type { NodeApi, Output } from '../../api/contract.ts';
import type { NwcConnections } from './connections.ts';
import type { StoredConnection } from './store.ts';
import { newTokenOf, tokenView, type TokensApiParts } from '../../api/answers/tokens-api.ts';

/** The parts of a node that these methods use. */
export interface NwcApiParts extends TokensApiParts {
  readonly nwc: NwcConnections;
}

/** The API's methods for the connections of wallet apps. */
export function nwcApi(node: NwcApiParts): Pick<NodeApi, 'createnwc' | 'nwcs' | 'revokenwc'> {
  const { nwc, options } = node;
  const view = async (connection: StoredConnection): Promise<Output<'revokenwc'>> => ({
    ...tokenView(node, nwc.tokenOf(connection)),
    walletPubkey: connection.walletKey,
    relays: await nwc.relaysOf(connection),
  });
  return {
    createnwc: async ({ relays, can, ...limits }) => {
      const rights = can ?? (limits.budgetSat === undefined ? ['invoice'] : ['invoice', 'pay']);
      const { connection, uri } = await nwc.create(newTokenOf({ ...limits, can: rights }, options.clock.now()), relays);
      return { ...(await view(connection)), uri };
    },
    nwcs: async () => ({ connections: await Promise.all(nwc.list().map(view)) }),
    revokenwc: async ({ connection }) => view(nwc.revoke(connection)),
  };
}
