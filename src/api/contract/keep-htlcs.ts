/** Makes a node of a test mesh keep HTLCs. */
import { z } from 'zod';
import { count, integer, msat } from '../fields.ts';
import { methodForPrograms } from '../method.ts';

const SHARE = 'expected a share from 0 to 1, such as 0.5 for every second payment';

/** The node's API, the mesh's `hold`, the cluster's verb and a scenario's step all take these. */
export const keepTerms = {
  share: z.number({ error: SHARE }).min(0, { error: SHARE }).max(1, { error: SHARE }).optional().meta({
    description: 'Part of the payments whose HTLCs are kept, from 0 to 1 (default: 1); 0 fails all kept ones',
  }),
  untilBlocks: integer(1, 4_032).optional().meta({ description: 'Blocks from now after which the keeping ends' }),
  seconds: integer(1, 31_536_000).optional().meta({ description: 'Seconds for which each HTLC is kept at most' }),
  pastExpiry: z
    .boolean()
    .optional()
    .meta({ description: 'Keep HTLCs beyond their expiry, so that the peer has to close the channel' }),
};

export const keepHtlcsMethods = {
  keephtlcs: methodForPrograms({
    summary: 'On regtest only: keep received HTLCs and fail them late, to test other nodes',
    description:
      'The node neither takes nor forwards such an HTLC. It fails it when the terms end, and 6 blocks before its ' +
      'expiry at the latest. New terms replace the old ones, and a restart ends them.',
    http: { method: 'POST', path: '/v1/regtest/keep-htlcs', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject(keepTerms),
    output: z.object({
      numHtlcs: count.meta({ description: 'Number of HTLCs that the node kept when the call came' }),
      amountMsat: msat.meta({ description: 'Their amount' }),
    }),
    example: { input: { share: 0.5, untilBlocks: 10 }, output: { numHtlcs: 0, amountMsat: '0' } },
  }),
};
