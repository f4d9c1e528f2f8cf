/** Zaps, withdraw links and login links: the uses of LNURL beyond paying an address. */
import { feature, type Own } from '../../node/feature.ts';
import * as contract from './contract.ts';
import type { PublicPortOption } from './public-port.ts';

export const lnurl = feature({
  contract,
  create(_node, _own: Own<typeof contract, PublicPortOption>) {
    return { api: {} };
  },
});
