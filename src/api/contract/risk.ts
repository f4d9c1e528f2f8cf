/** Says what the node can lose if its peers cheat. */
import { z } from 'zod';
import { nodeId, sat } from '../fields.ts';

const details = z.object({
  parts: z.object({
    fundingsSat: sat.meta({ description: 'Balances and HTLCs that depend on an unconfirmed funding' }),
    dustSat: sat.meta({ description: 'HTLCs too small for an output, which a force close gives to the miners' }),
    splicesSat: sat.meta({ description: 'HTLCs in channels with a pending splice' }),
    unverifiedSat: sat
      .optional()
      .meta({ description: 'HTLCs in channels with unverified state, which wait for their peers' }),
    unbackedSat: sat.meta({ description: 'HTLCs that the wallet could not enforce if the peer pads its commitment' }),
    purchasesSat: sat.meta({ description: 'Prices paid for channels that have not confirmed' }),
    htlcsSat: sat.meta({ description: 'Other HTLCs, which only an attack on the mempool or a fee spike can take' }),
  }),
  countedSat: sat.meta({ description: 'Part of the total that counts against the limit' }),
  limitSat: sat.meta({ description: 'The node takes on no risk that brings `countedSat` above this' }),
});

const totalSat = sat.meta({ description: 'The most that is lost by cheating now, beside on-chain fees' });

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
      .meta({ description: 'What each peer could take, the largest first; a forward counts for both of its peers' }),
  })
  .meta({ id: 'Risk' });
