/** Describes why a channel ended, and the transactions that end it on chain. */
import { z } from 'zod';
import { blockHeight, count, outpoint, sat, txid } from '../fields.ts';

export const why = z
  .object({
    text: z.string().meta({ description: 'Why the channel failed, is closing or was closed, in one sentence' }),
    evidence: z
      .array(
        z.object({
          text: z.string(),
          sequence: count.optional().meta({ description: 'Number of the journal entry that is the evidence' }),
          txid: txid.optional().meta({ description: 'Transaction that is the evidence' }),
        }),
      )
      .meta({ description: 'Journal entries and transactions that document the reason, oldest first' }),
  })
  .meta({ id: 'Why' });

export const closingNode = z
  .object({
    kind: z.enum(['transaction', 'output']),
    what: z.string().meta({ description: 'Human-readable name of the transaction or output' }),
    txid: txid.optional().meta({
      description: 'Txid. For an output, this is the txid of the confirmed or pending transaction that spends it',
    }),
    outpoint: outpoint.optional().meta({ description: 'Present for an output' }),
    amountSat: sat.optional(),
    feeSat: sat.optional().meta({
      description:
        'Fee of the transaction, if known. A transaction that spends several outputs is listed under each of them, ' +
        'but its fee is shown only once',
    }),
    confirmations: count,
    confirmationsNeeded: count.meta({ description: 'Confirmations after which the transaction counts as final' }),
    blockHeight: blockHeight.optional().meta({
      description: 'Height at which the transaction confirmed. For an output, the height at which its spend confirmed',
    }),
    deadline: blockHeight.optional().meta({ description: 'Block height from which the peer can claim the output' }),
    blocksLeft: count.optional().meta({ description: 'Blocks until the next step, such as the end of a timelock' }),
    isOurs: z
      .boolean()
      .meta({ description: 'For an output, whether it pays us. For a transaction, whether this node created it' }),
    byTower: z.boolean().optional().meta({
      description: "Present for a watchtower's penalty transaction. `amountSat` is then the amount paid to the wallet",
    }),
    text: z.string().meta({ description: 'Human-readable status of the transaction or output' }),
    get children(): z.ZodArray<typeof closingNode> {
      return z.array(closingNode);
    },
  })
  .meta({
    id: 'ClosingNode',
    description:
      'An item in the tree that leads from the funding transaction to the wallet. The children of a transaction are ' +
      'its outputs, and the child of an output is the transaction that spends it',
  });
