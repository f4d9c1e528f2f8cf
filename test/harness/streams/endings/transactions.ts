import type { Transaction } from 'bitcoinjs-lib';
import { outpointKey } from '../../../../src/bitcoin/sweep/sweep.ts';

/** All endings are played at 2 sat/vB. */
export const FEERATE_PER_KW = 500;

/** Each kind of transaction costs this much then. The payee pays for the closing, the payer for all others. */
export const FEES_SAT = { funding: 305n, closing: 382n, return: 222n, refund: 260n, rival: 500n } as const;
export type Kind = keyof typeof FEES_SAT;

/** Tells by a transaction's bytes what it does to the channel, without asking a node. */
export function kindOf(transaction: Transaction, channel: string): Kind {
  if (channel.startsWith(transaction.getId())) return 'funding';
  const { hash, index, witness, sequence } = transaction.ins[0]!;
  // A closing has two signatures before branch and script, a refund has one.
  if (outpointKey({ txid: hash, outputIndex: index }) === channel) return witness.length === 4 ? 'closing' : 'refund';
  return sequence === 1 ? 'return' : 'rival';
}
