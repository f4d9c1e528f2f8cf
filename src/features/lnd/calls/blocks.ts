/** Notifies clients of blocks. */
import { ChainNotifier } from 'lightning/generated/chainnotifier_pb.js';
import { bytesOf, displayHash } from '../../../../protocols/hex.ts';
import type { BlockRef } from '../../../bitcoin/chain/chain.ts';
import { stream, type Served } from '../method.ts';

/**
 * Runnel cannot tell where a block that is no longer in the best chain branched off. It then starts this many blocks
 * lower, so that the client misses no block of the new branch.
 */
const REORG_DEPTH = 100;

const epochOf = ({ height, hash }: BlockRef): { height: number; hash: Uint8Array } => ({
  height,
  hash: bytesOf(hash).reverse(),
});

export const blockCalls: readonly Served[] = [
  stream(ChainNotifier.method.registerBlockEpochNtfn, 'POST /v2/chainnotifier/register/blocks', 'onchain:read', {
    fields: ['hash', 'height'],
    async *run({ hash, height }, call) {
      const { chain } = call.node.options;
      // As in lnd, a hash or a height alone asks for no backlog.
      const wantsBacklog = height !== 0 && hash.some((byte) => byte !== 0);
      // A reorg arrives as the blocks of the new branch, from the lowest upwards.
      const blocks = call.events(['block']);
      const { tip } = call.node.feed;
      if (wantsBacklog && tip !== undefined) {
        const isInChain = height <= tip.height && (await chain.blockAt(height)).hash === displayHash(hash);
        const known = isInChain ? height : Math.max(0, Math.min(height, tip.height) - REORG_DEPTH);
        for (let next = known + 1; next <= tip.height; next++) yield epochOf(await chain.blockAt(next));
      } else if (tip !== undefined) yield epochOf(tip);
      for await (const block of blocks) yield epochOf(block);
    },
  }),
];
