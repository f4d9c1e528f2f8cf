/** Reads the copy of mainnet's graph that Runnel ships. The README beside this file has its source and its columns. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { toMsat } from '../../../../protocols/units.ts';
import type { EdgePolicy } from '../../../lightning/routing/graph/channel.ts';
import { POLICY_TIMESTAMP, type ChannelEntry } from '../files/entries.ts';

/** The real short channel ids were not kept, so the channels count from 1. */
export function* mainnetChannels(): Generator<ChannelEntry> {
  const text = gunzipSync(readFileSync(new URL('mainnet-2026-02-03.csv.gz', import.meta.url))).toString('latin1');
  for (const line of text.trim().split('\n').slice(1)) {
    const [index = '', a = '', b = '', capacitySat = '', ...fields] = line.split(',');
    const policies = [policyOf(fields), policyOf(fields.slice(6))] as const;
    yield { shortChannelId: BigInt(index) + 1n, ends: [a, b], capacityMsat: toMsat(BigInt(capacitySat)), policies };
  }
}

function policyOf([base, ppm, cltv, min = '', max = '', disabled]: readonly string[]): EdgePolicy | undefined {
  if (base === '') return undefined;
  const fees = { feeBaseMsat: Number(base), feeProportionalMillionths: Number(ppm) };
  const limits = { htlcMinimumMsat: BigInt(min), htlcMaximumMsat: BigInt(max) };
  return { timestamp: POLICY_TIMESTAMP, disabled: disabled === '1', cltvExpiryDelta: Number(cltv), ...fees, ...limits };
}
