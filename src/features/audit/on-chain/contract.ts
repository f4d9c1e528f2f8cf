/** Lets the command line check an audit file against the node's chain backend. */
import { z } from 'zod';
import { BLOCK_HASH, FUNDING_TXID } from '../../../api/contract/examples.ts';
import { blockHeight, hash32, hex, txid, u32 } from '../../../api/fields.ts';
import { methodForPrograms } from '../../../api/method.ts';

/** One block can confirm a commitment, 966 HTLC transactions, and the sweep of each. */
const MAX_TXIDS = 2_000;

export const auditchain = methodForPrograms({
  summary: "Look up transactions in one block of the node's chain backend",
  description:
    'The option --chain of the audit commands calls this method. It needs no transaction index. A light node ' +
    'downloads the block on each call.',
  http: { method: 'POST', path: '/v1/audit/chain', onlyReads: true, needsChain: true, bodyLimitBytes: 200_000 },
  // A restricted token could make a light node download the whole chain.
  needs: 'all',
  input: z.strictObject({
    block: z
      .strictObject({ height: blockHeight, txids: z.array(txid).max(MAX_TXIDS) })
      .optional()
      .meta({ description: 'Height in the best chain, and up to 2,000 transactions to look for there' }),
    output: z
      .strictObject({ txid, outputIndex: u32 })
      .optional()
      .meta({ description: 'Output to look up in the UTXO set' }),
  }),
  output: z.object({
    network: z.string().meta({ description: "bitcoind's name for the network" }),
    tipHeight: blockHeight,
    block: z
      .object({ hash: hash32, transactions: z.array(hex) })
      .optional()
      .meta({ description: 'Hash of the block, and those of the transactions that it confirms, with their witnesses' }),
    isUnspent: z
      .boolean()
      .optional()
      .meta({ description: 'False also if a mempool transaction spends the output; absent on a light node' }),
  }),
  example: {
    input: { block: { height: 103, txids: [FUNDING_TXID] } },
    output: { network: 'regtest', tipHeight: 109, block: { hash: BLOCK_HASH, transactions: [] } },
  },
});
