import type { Transaction } from 'bitcoinjs-lib';
import { BroadcastRejectedError } from '../../../bitcoin/chain/errors.ts';
import type { Funding } from '../../../lightning/chain/funding.ts';
import type { LightningOptions } from '../../../lightning/options.ts';

/** The parts of a node that are needed to broadcast a transaction. */
export interface BroadcastParts {
  readonly funding: Pick<Funding, 'broadcast'>;
  readonly options: Pick<LightningOptions, 'logger'>;
}

/**
 * Broadcasts a transaction that the wallet has recorded. If the chain refuses it, the record is undone. If the chain
 * does not answer, it may have taken the transaction, so the record stays: otherwise the user would pay a second time.
 * Each block offers the transaction again.
 */
export async function broadcastBooked(
  { funding, options }: BroadcastParts,
  transaction: Transaction,
  undo: () => void,
): Promise<{ warning?: string }> {
  try {
    await funding.broadcast(transaction);
    return {};
  } catch (error) {
    if (error instanceof BroadcastRejectedError) {
      undo();
      throw error;
    }
    const txid = transaction.getId();
    options.logger.warn(
      { txid, err: error },
      'the chain backend did not respond: the transaction is kept and rebroadcast with each block',
    );
    return { warning: `the chain backend did not respond: ${txid} is kept and rebroadcast with each block` };
  }
}
