import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { Here } from './closing-view.ts';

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
 * Returns a function that divides a transaction's fee among the outputs that it spends, by their amounts, and adds up
 * the parts of some of them. All parts together are exactly the fee.
 */
export function feeShares(rows: readonly OutputRow[]): NonNullable<Here['shareOf']> {
  const spent = new Map<string, OutputRow[]>();
  for (const row of rows) {
    const txid = row.spend && displayTxid(row.spend.txid);
    if (txid !== undefined) spent.set(txid, [...(spent.get(txid) ?? []), row]);
  }
  return (txid, feeSat, outpoints) => {
    const inputs = spent.get(txid) ?? [];
    const allSat = sumOf(inputs.map(({ amountSat }) => amountSat));
    if (allSat === 0n) return feeSat;
    let [beforeSat, shareSat] = [0n, 0n];
    for (const { outpoint, amountSat } of inputs) {
      const partSat = (feeSat * (beforeSat + amountSat)) / allSat - (feeSat * beforeSat) / allSat;
      if (outpoint !== undefined && outpoints.has(outpointKey(outpoint))) shareSat += partSat;
      beforeSat += amountSat;
    }
    return shareSat;
  };
}
