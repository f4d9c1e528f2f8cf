/**
 * Enforces the rules of ephemeral dust. A transaction may have a dust output if it pays no fee, and its child must
 * spend that output. So a miner has no reason to mine the dust without its spend.
 */
import type { Sat } from '../../../../protocols/units.ts';
import { type ChainTransaction, outpointKey } from '../consensus/transaction.ts';
import { RejectedError, idsOf } from '../rejection.ts';
import type { Mempool } from './pool.ts';
import { isDust } from './standard.ts';

/** Throws `RejectedError` if a transaction has dust and pays a fee. */
export function checkDustWithoutFee({ transaction }: ChainTransaction, feeSat: Sat): void {
  if (feeSat !== 0n && transaction.outs.some(isDust)) {
    throw new RejectedError('policy', 'dust', 'tx with dust output must be 0-fee');
  }
}

/** Throws `RejectedError` unless `child` spends the dust of all its parents in the mempool and in its package. */
export function checkDustSpent(
  pool: Mempool,
  child: ChainTransaction,
  members: readonly ChainTransaction[] = [],
): void {
  const parents = [
    ...[...pool.parents(child)].map(({ transaction }) => transaction),
    ...members.filter(({ txid }) => child.spends.some((key) => key.startsWith(txid))),
  ];
  const leavesDust = parents.some(({ txid, transaction }) =>
    transaction.outs.some((output, index) => isDust(output) && !child.spends.includes(outpointKey(txid, index))),
  );
  if (leavesDust) {
    const debug = `tx ${idsOf(child)} did not spend parent's ephemeral dust`;
    throw new RejectedError('policy', 'missing-ephemeral-spends', debug);
  }
}
