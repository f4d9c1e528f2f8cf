/** Names the money that went to cold storage. It has left the node's accounts, but its owner still has it. */
import { minOf, sumOf, toMsat, toSatFloor, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { ChainEntry } from './entry.ts';

/**
 * Takes what each transaction paid to cold storage out of its withdrawals. A sweep has none: all that it did not pay to
 * the wallet stands as its fee. Channels that share a sweep share the rest by their amounts.
 */
export function withColdEntries(entries: readonly ChainEntry[], paid: ReadonlyMap<DisplayTxid, Sat>): ChainEntry[] {
  const leaving = new Map<DisplayTxid, ChainEntry[]>();
  for (const entry of entries) {
    const { reference, kind, amountMsat } = entry;
    if (paid.has(reference) && amountMsat < 0n && (kind === 'withdrawal' || kind === 'sweepFee'))
      leaving.set(reference, [...(leaving.get(reference) ?? []), entry]);
  }
  const coldSats = new Map<ChainEntry, Sat>();
  for (const [txid, all] of leaving) {
    const withdrawals = all.filter(({ kind }) => kind === 'withdrawal');
    const sources = withdrawals.length > 0 ? withdrawals : all;
    let sourcesSat = sumOf(sources.map(({ amountMsat }) => toSatFloor(-amountMsat)));
    let leftSat = minOf(paid.get(txid) ?? 0n, sourcesSat);
    for (const source of sources) {
      const sourceSat = toSatFloor(-source.amountMsat);
      const coldSat = leftSat === 0n ? 0n : (leftSat * sourceSat) / sourcesSat;
      coldSats.set(source, coldSat);
      leftSat -= coldSat;
      sourcesSat -= sourceSat;
    }
  }
  return entries.flatMap((entry): ChainEntry[] => {
    const coldMsat = toMsat(coldSats.get(entry) ?? 0n);
    if (coldMsat === 0n) return [entry];
    return [
      { ...entry, kind: 'coldStorage', amountMsat: -coldMsat, counterparty: undefined },
      { ...entry, amountMsat: entry.amountMsat + coldMsat },
    ];
  });
}
