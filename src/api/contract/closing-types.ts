/** Describes why a channel ended, and the transactions that end it on chain. */
import { z } from 'zod';
import { blockHeight, count, outpoint, sat, txid } from '../fields.ts';

export const why = z
  .object({
    text: z.string().meta({ description: 'Why the channel failed, closes or is closed, in one sentence' }),
    evidence: z
      .array(
        z.object({
          text: z.string(),
          sequence: count.optional().meta({ description: 'Number of the journal entry that shows it' }),
          txid: txid.optional().meta({ description: 'Transaction that shows it' }),
        }),
      )
      .meta({ description: 'Journal entries and transactions that show why, oldest first' }),
  })
  .meta({ id: 'Why' });

export const closingNode = z
  .object({
    kind: z.enum(['transaction', 'output']),
    what: z.string().meta({ description: 'Name of the transaction or output, for people' }),
    txid: txid
      .optional()
      .meta({ description: 'Id of the transaction. For an output: of the transaction that spends it, or is meant to' }),
    outpoint: outpoint.optional().meta({ description: 'Present for an output' }),
    amountSat: sat.optional(),
    feeSat: sat.optional().meta({
      description:
        'Fee of the transaction, if known. A transaction that spends several outputs appears under each, with its ' +
        'fee under the first only',
    }),
    confirmations: count,
    confirmationsNeeded: count.meta({ description: 'Confirmations after which it counts as final' }),
    blockHeight: blockHeight.optional().meta({
      description: 'Height of the block that holds the transaction, or the transaction that spends the output',
    }),
    deadline: blockHeight.optional().meta({ description: 'Block height from which the peer can take the output' }),
    blocksLeft: count.optional().meta({ description: 'Blocks until what it waits for happens' }),
    isOurs: z.boolean().meta({ description: 'Whether the output pays us, or this node made the transaction' }),
    byTower: z.boolean().optional().meta({
      description: "Present for a tower's penalty transaction. `amountSat` is what it paid to the wallet",
    }),
    text: z.string().meta({ description: 'What happened to it, or what it waits for, in words' }),
    get children(): z.ZodArray<typeof closingNode> {
      return z.array(closingNode);
    },
  })
  .meta({
    id: 'ClosingNode',
    description:
      'A transaction with its outputs, or an output with the transaction that spends it: a tree from the funding ' +
      'transaction to the wallet',
  });
