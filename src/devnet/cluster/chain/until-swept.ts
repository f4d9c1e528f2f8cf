/** Mines until the money of closed channels is in their nodes' wallets, with no block more than that takes. */
import type { Sat } from '../../../../protocols/units.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import type { Output } from '../../../sdk/client/client.ts';
import type { Party } from '../../topology/open.ts';
import type { Site } from '../../topology/site.ts';
import { mempoolOf } from './blocks.ts';

/** A node may leave an output below this amount alone until fees are lower. Nobody waits for that here. */
export const SMALL_SAT: Sat = 10_000n;

export interface Mine extends Pick<Site, 'mine' | 'until'> {
  readonly rpc: ChainRpc;
}

/** One side of a channel that is ending. */
export interface Sweeper extends Pick<Party, 'name' | 'client'> {
  readonly channelId: string;
}

type PendingOutput = NonNullable<Output<'channel'>['pending']>['outputs'][number];

export function mineUntilSwept(site: Mine, sweepers: readonly Sweeper[]): Promise<void> {
  return site.until('the money of the closed channels is in the wallets', async () => {
    const waits: { readonly lack: string; readonly blocks: number }[] = [];
    for (const { name, client, channelId } of sweepers) {
      const { state, pending } = await client.channel({ channel: channelId });
      if (state === 'closed') continue;
      if (!pending?.closing?.confirmations) waits.push({ lack: `${name}'s channel is ${state}`, blocks: 0 });
      for (const output of pending?.outputs ?? []) {
        if (output.account !== 'limbo' || output.amountSat < SMALL_SAT) continue;
        waits.push({ lack: `${name}'s ${output.what}: ${output.text}`, blocks: lockedBlocks(output) });
      }
    }
    const [first] = waits.toSorted((a, b) => a.blocks - b.blocks);
    if (first === undefined) return undefined;
    const blocks = (await mempoolOf(site.rpc)).length > 0 ? 1 : first.blocks;
    if (blocks > 0) await site.mine(blocks);
    return first.lack;
  });
}

/** An output that no time lock holds waits for its node, and gets no blocks meanwhile. */
const lockedBlocks = ({ waitsFor, blocksLeft = 0 }: PendingOutput): number =>
  waitsFor === 'delay' || waitsFor === 'expiry' ? blocksLeft : 0;
