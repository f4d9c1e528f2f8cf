import type { z } from 'zod';
import type { Node } from '../../../node/node.ts';
import { backendLookup } from './backend-lookup.ts';
import type { auditchain } from './contract.ts';

export async function answerAuditChain(
  { chain, clock }: Pick<Node['options'], 'chain' | 'clock'>,
  { block, output }: z.output<typeof auditchain.input>,
): Promise<z.output<typeof auditchain.output>> {
  const lookup = backendLookup(chain, clock);
  const status = await lookup.status();
  const found = block && (await lookup.block(block.height, block.txids));
  const isUnspent = output && (await lookup.isUnspent(output.txid, output.outputIndex));
  return {
    ...status,
    ...(found && { block: { hash: found.hash, transactions: found.transactions.map((each) => each.toHex()) } }),
    ...(isUnspent !== undefined && { isUnspent }),
  };
}
