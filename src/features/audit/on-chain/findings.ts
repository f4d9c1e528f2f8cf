/** Looks a channel's transactions up in the chain. Each is sought in the block that the file names. */
import { Transaction } from 'bitcoinjs-lib';
import type { AuditReport } from '../report.ts';
import type { ChainLookup } from './lookup.ts';
import { hasOutput, type ChannelTransaction } from './transactions.ts';

/** What the chain says about the transactions of some files, as plain data that a page can hold. */
export interface ChainFindings {
  readonly network: string;
  readonly tipHeight: number;
  /** By height: the block's hash, and by txid those of the transactions that it has, in hex. */
  readonly blocks: Readonly<
    Record<number, { readonly hash: string; readonly found: Readonly<Record<string, string>> }>
  >;
  /** By funding outpoint. A backend without a UTXO set cannot tell. */
  readonly isUnspent: Readonly<Record<string, boolean>>;
}

/** Leaves out the files of other networks. Rejects as the lookup does. */
export async function lookUp(
  reports: readonly AuditReport[],
  lookup: ChainLookup,
  onProgress?: (numDone: number, numBlocks: number) => void,
): Promise<ChainFindings> {
  const { network, tipHeight } = await lookup.status();
  const own = reports.filter(({ channel }) => channel?.network === network);
  const sought = own.flatMap(({ transactions = [] }) => transactions).filter((each) => each.blockHeight <= tipHeight);
  const byHeight = Map.groupBy(sought, ({ blockHeight }) => blockHeight);
  const blocks: Record<number, ChainFindings['blocks'][number]> = {};
  for (const [done, [height, those]] of [...byHeight].entries()) {
    onProgress?.(done, byHeight.size);
    const { hash, transactions } = await lookup.block(height, [...new Set(those.map(({ txid }) => txid))]);
    blocks[height] = { hash, found: Object.fromEntries(transactions.map((each) => [each.getId(), each.toHex()])) };
  }
  const isUnspent: Record<string, boolean> = {};
  for (const { channel, transactions } of own) {
    if (channel === undefined || transactions === undefined || transactions.some(({ role }) => role === 'close'))
      continue;
    const [txid = '', index] = channel.fundingOutpoint.split(':');
    const answer = await lookup.isUnspent(txid, Number(index));
    if (answer !== undefined) isUnspent[channel.fundingOutpoint] = answer;
  }
  return { network, tipHeight, blocks, isUnspent };
}

export function withFindings(transaction: ChannelTransaction, findings: ChainFindings): ChannelTransaction {
  const problem = problemOf(transaction, findings);
  return problem === undefined
    ? { ...transaction, blockHash: findings.blocks[transaction.blockHeight]?.hash ?? '', isConfirmed: true }
    : { ...transaction, isConfirmed: false, problem };
}

function problemOf(
  { txid, blockHeight, blockHash, hex, output }: ChannelTransaction,
  { tipHeight, blocks }: ChainFindings,
): string | undefined {
  const block = blocks[blockHeight];
  if (block === undefined) return `the file places it in block ${blockHeight}, but the best chain ends at ${tipHeight}`;
  const found = block.found[txid];
  if (found === undefined) {
    const isReplaced = blockHash !== undefined && blockHash !== block.hash;
    const cause = isReplaced ? ', which differs from the block in the file; after a reorg, ask for a new export' : '';
    return `it is not in block ${blockHeight} of the best chain${cause}`;
  }
  if (output !== undefined)
    return hasOutput(Transaction.fromHex(found), output)
      ? undefined
      : 'it does not pay the capacity to the funding keys';
  // A txid does not cover the witnesses, and they show who spent each output.
  return hex === undefined || hex === found ? undefined : `block ${blockHeight} has it with other witnesses`;
}
