import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import type { EmbeddedChain } from './embedded-chain.ts';
import { callEmbedded } from './rpc/call.ts';

/**
 * Returns a `ChainRpc` that calls an embedded chain in the same process. This is in a file of its own, so that a node
 * with a real bitcoind does not load the embedded chain.
 */
export function embeddedRpc(chain: EmbeddedChain): ChainRpc {
  return {
    async call(method, params = []) {
      return callEmbedded(chain, method, params);
    },
  };
}
