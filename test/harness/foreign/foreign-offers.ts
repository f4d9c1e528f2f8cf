/** Each implementation has its own calls for offers. */
import { expect } from 'vitest';
import { z } from 'zod';
import type { CoreLightning } from './core-lightning.ts';
import type { Eclair } from './eclair.ts';
import type { ForeignNode } from './foreign-node.ts';

export interface ForeignOffers {
  /** Makes an offer that hides behind the node's only peer. */
  offer(amountMsat: bigint, peer: string): Promise<string>;
  /** Resolves once the offer is paid. */
  pay(offer: string, amountMsat: bigint): Promise<void>;
}

export function coreLightningOffers(foreign: ForeignNode): ForeignOffers {
  const node = foreign as CoreLightning;
  return {
    async offer(amountMsat) {
      const asked = { amount: `${amountMsat}msat`, description: 'tea' };
      return (await node.call('offer', asked, z.object({ bolt12: z.string() }))).bolt12;
    },
    async pay(offer) {
      const { invoice } = await node.call('fetchinvoice', { offer }, z.object({ invoice: z.string() }));
      await node.call('xpay', { invstring: invoice }, z.object({ payment_preimage: z.string() }));
    },
  };
}

export function eclairOffers(foreign: ForeignNode): ForeignOffers {
  const node = foreign as Eclair;
  return {
    async offer(amountMsat, peer) {
      const asked = { amountMsat: `${amountMsat}`, description: 'tea', blindedPathsFirstNodeId: peer };
      return (await node.call('createoffer', asked, z.object({ encoded: z.string() }))).encoded;
    },
    async pay(offer, amountMsat) {
      const asked = { offer, amountMsat: `${amountMsat}`, blocking: 'true' };
      expect(await node.call('payoffer', asked)).toMatchObject({ type: 'payment-sent' });
    },
  };
}
