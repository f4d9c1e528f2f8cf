import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';

/**
 * The fees of our transactions that took outputs of channels, by txid. A fee is what the transaction took, minus what
 * it put into outputs that must be taken again (HTLC transactions), minus what the wallet gained. `rows` are the
 * outputs of all channels, since one transaction may serve several. `nets` is the net amount that each transaction
 * brought to the wallet.
 */
export function sweepFees(rows: readonly OutputRow[], nets: ReadonlyMap<string, bigint>): Map<string, bigint> {
  const fees = new Map<string, bigint>();
  for (const { spend, amountSat } of rows) {
    if (spend === undefined) continue;
    const txid = displayTxid(spend.txid);
    const net = nets.get(txid);
    if (net !== undefined) fees.set(txid, (fees.get(txid) ?? -net) + amountSat);
  }
  for (const { kind, outpoint, amountSat } of rows) {
    if (kind !== 'second_stage' || outpoint === undefined) continue;
    const txid = displayTxid(outpoint.txid);
    const feeSat = fees.get(txid);
    if (feeSat !== undefined) fees.set(txid, feeSat - amountSat);
  }
  return fees;
}

/**
 * Returns a function that divides the fee of the transaction `txid` among the outputs that it spends, by their amounts,
 * and adds up the parts of some of them. All parts together are exactly the fee.
 */
export function feeShares(
  rows: readonly OutputRow[],
  txid: string,
): (feeSat: Sat, outpoints: ReadonlySet<string | undefined>) => Sat {
  let allSat = 0n;
  const inputs = rows
    .filter(({ spend }) => spend !== undefined && displayTxid(spend.txid) === txid)
    .map(({ outpoint, amountSat }) => ({ outpoint, beforeSat: allSat, afterSat: (allSat += amountSat) }));
  const byOutpoint = Map.groupBy(inputs, ({ outpoint }) => outpoint && outpointKey(outpoint));
  return (feeSat, outpoints) => {
    if (allSat === 0n) return feeSat;
    const own = [...outpoints].flatMap((outpoint) => (outpoint && byOutpoint.get(outpoint)) || []);
    return sumOf(own.map(({ beforeSat, afterSat }) => (feeSat * afterSat) / allSat - (feeSat * beforeSat) / allSat));
  };
}
