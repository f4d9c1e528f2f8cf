import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';

/** The API's method that makes a node keep HTLCs. On another chain that would lock the money of strangers. */
export function keepHtlcsApi(node: ApiNode): Pick<NodeApi, 'keephtlcs'> {
  return {
    keephtlcs: async ({ share = 1, ...terms }) => {
      const { chainName } = node.options;
      if (chainName === 'regtest') return node.payments.keepHtlcs({ share, ...terms });
      const message = `a node keeps HTLCs on regtest only, and this one is on ${chainName}`;
      throw new ApiError('refused', 'regtest_only', message, { hint: 'start a test mesh with `runnel cluster`' });
    },
  };
}
