/** Says what the node can lose if its peers cheat. */
import { z } from 'zod';
import { nodeId, sat } from '../fields.ts';

const details = z.object({
  parts: z.object({
    fundingsSat: sat.meta({ description: 'Balances and HTLCs that depend on an unconfirmed funding transaction' }),
    dustSat: sat.meta({ description: 'HTLCs too small for an output, which a force close gives to the miners' }),
    splicesSat: sat.meta({ description: 'HTLCs in channels with a pending splice' }),
    unverifiedSat: sat
      .optional()
      .meta({ description: 'HTLCs in unverified channels, whose peers have not yet confirmed the channel state' }),
    unbackedSat: sat.meta({
      description:
        'HTLCs that the wallet could not afford to claim on chain if the peer pads its commitment with other HTLCs',
    }),
    purchasesSat: sat.meta({ description: 'Prices paid for channels that have not confirmed' }),
    htlcsSat: sat.meta({ description: 'Other HTLCs, which can be lost only through a mempool attack or a fee spike' }),
  }),
  countedSat: sat.meta({ description: 'Part of the total that counts against the limit' }),
  limitSat: sat.meta({ description: 'Limit on `countedSat`: the node rejects any new risk that would exceed it' }),
});

const totalSat = sat.meta({
  description: 'Maximum that the node could lose now if peers cheat, excluding on-chain fees',
});

export const risk = z
  .object({
    totalSat,
    ...details.partial().shape,
    worstFeesSat: sat.optional().meta({
      description:
        "Fees for enforcing the HTLCs on chain if every peer pads its commitment, at the fee reserve's feerate",
    }),
    peers: z
      .array(z.object({ nodeId, alias: z.string().optional(), totalSat, ...details.shape }))
      .optional()
      .meta({ description: 'Amount at risk with each peer, largest first; a forward counts for both of its peers' }),
  })
  .meta({ id: 'Risk' });
