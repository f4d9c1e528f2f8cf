import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import { RejectedError, btcText } from '../rejection.ts';
import { clustersOf } from './chunks.ts';
import { WORSE_DIAGRAM, checkClusterLimits, improvesDiagram } from './cluster-rules.ts';
import { feeAtRateSat, feerateSatPerKvb, feerateText } from './feerate.ts';
import { INCREMENTAL_FEERATE_SAT_PER_KVB } from './floor.ts';
import { type Mempool, type MempoolEntry, entryFeerate, inHashOrder, totals } from './pool.ts';

const MAX_REPLACED = 100;

/**
 * Checks that a transaction may replace the transactions that it conflicts with, and returns all that would be
 * replaced. The rules are those of BIP 125 without the signal, which bitcoind no longer requires, and bitcoind's newer
 * rule that the feerate must rise. A cluster mempool allows new unconfirmed inputs, and compares feerate diagrams
 * instead of feerates. A `sibling` that it evicts (BIP 431) counts as a conflict. Throws `RejectedError`.
 */
export function checkReplacement(
  pool: Mempool,
  entry: MempoolEntry,
  doubleSpends: ReadonlySet<MempoolEntry>,
  sibling: MempoolEntry | undefined,
): Set<MempoolEntry> {
  const { transaction, feeSat, vsize } = entry;
  const { txid } = transaction;
  const conflicts = inHashOrder(sibling === undefined ? doubleSpends : [...doubleSpends, sibling]);
  const suffix = sibling === undefined ? '' : ' (including sibling eviction)';
  const insufficient = (debug: string): RejectedError =>
    new RejectedError('reconsiderable', `insufficient fee${suffix}`, debug);
  const tooMany = `too many potential replacements${suffix}`;
  const checkFees = (replaced: ReadonlySet<MempoolEntry>): void => {
    const problem = checkAdditionalFees(txid, feeSat, vsize, totals(replaced).feeSat);
    if (problem !== undefined) throw insufficient(problem);
  };
  if (pool.kind === 'cluster') {
    const replaced = replacedBy(pool, txid, conflicts, tooMany);
    checkFees(replaced);
    if (improvesDiagram(checkClusterLimits(pool, [entry], replaced))) return replaced;
    throw new RejectedError('reconsiderable', 'replacement-failed', WORSE_DIAGRAM);
  }

  const feerate = feerateSatPerKvb(feeSat, vsize);
  for (const conflict of conflicts) {
    if (feerate <= entryFeerate(conflict)) {
      const feerates = `new feerate ${feerateText(feerate)} <= old feerate ${feerateText(entryFeerate(conflict))}`;
      throw insufficient(`rejecting replacement ${txid}; ${feerates}`);
    }
  }

  const replaced = replacedBy(pool, txid, conflicts, tooMany);
  const oldParents = new Set(conflicts.flatMap((conflict) => [...pool.parents(conflict.transaction)]));
  for (const [index, key] of transaction.spends.entries()) {
    const parent = pool.get(key.slice(0, key.indexOf(':')));
    if (parent !== undefined && !oldParents.has(parent)) {
      const debug = `replacement ${txid} adds unconfirmed input, idx ${index}`;
      throw new RejectedError('policy', 'replacement-adds-unconfirmed', debug);
    }
  }

  checkFees(replaced);
  return replaced;
}

/**
 * Checks that `feeSat` covers the fees of the replaced transactions and the relay of `vsize` more. Returns undefined if
 * it does, and the reason if not.
 */
export function checkAdditionalFees(
  txid: DisplayTxid,
  feeSat: Sat,
  vsize: number,
  replacedFeeSat: Sat,
): string | undefined {
  if (feeSat < replacedFeeSat) {
    const fees = `${btcText(feeSat)} < ${btcText(replacedFeeSat)}`;
    return `rejecting replacement ${txid}, less fees than conflicting txs; ${fees}`;
  }
  const relayFeeSat = feeAtRateSat(INCREMENTAL_FEERATE_SAT_PER_KVB, vsize);
  if (feeSat - replacedFeeSat >= relayFeeSat) return undefined;
  const paid = `${btcText(feeSat - replacedFeeSat)} < ${btcText(relayFeeSat)}`;
  return `rejecting replacement ${txid}, not enough additional fees to relay; ${paid}`;
}

/**
 * Returns the conflicts with their descendants. Throws `RejectedError` with `reason` if they are too many. A cluster
 * mempool counts their clusters instead.
 */
export function replacedBy(
  pool: Mempool,
  txid: DisplayTxid,
  conflicts: readonly MempoolEntry[],
  reason: string,
): Set<MempoolEntry> {
  const replaced = conflicts.flatMap((conflict) => [...pool.descendants(conflict)]);
  const [count, what] =
    pool.kind === 'cluster'
      ? [clustersOf(pool.connected(conflicts)).length, 'conflicting clusters']
      : [replaced.length, 'potential replacements'];
  if (count <= MAX_REPLACED) return new Set(replaced);
  const debug = `rejecting replacement ${txid}; too many ${what} (${count} > ${MAX_REPLACED})`;
  throw new RejectedError('policy', reason, debug);
}
