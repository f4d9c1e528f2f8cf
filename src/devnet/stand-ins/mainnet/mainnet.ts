/** Reads the copy of mainnet's graph that Runnel ships. The README beside this file has its source and its columns. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { toMsat } from '../../../../protocols/units.ts';
import type { EdgePolicy } from '../../../lightning/routing/graph/channel.ts';
import { POLICY_TIMESTAMP } from '../files/entries.ts';
import { GraphFile } from '../files/graph-file.ts';

/** The compiler does not copy the data, so compiled code reads it from the source folder. */
const DATA = new URL(
  'mainnet-2026-02-03.csv.gz',
  import.meta.url.replace(/\/dist(\/src\/devnet\/stand-ins\/mainnet\/[^/]+)$/, '$1'),
);

/** The real short channel ids were not kept, so the channels count from 1. */
export function readMainnet(): GraphFile {
  const file = new GraphFile();
  const [, ...lines] = gunzipSync(readFileSync(DATA)).toString('latin1').trim().split('\n');
  for (const line of lines) {
    const [index = '', a = '', b = '', capacitySat = '', ...fields] = line.split(',');
    file.addChannel({
      shortChannelId: BigInt(index) + 1n,
      ends: [a, b],
      capacityMsat: toMsat(BigInt(capacitySat)),
      policies: [policyOf(fields), policyOf(fields.slice(6))],
    });
  }
  return file;
}

function policyOf([base = '', ppm = '', cltv = '', min = '', max = '', disabled]: readonly string[]):
  | EdgePolicy
  | undefined {
  if (base === '') return undefined;
  return {
    timestamp: POLICY_TIMESTAMP,
    disabled: disabled === '1',
    cltvExpiryDelta: Number(cltv),
    htlcMinimumMsat: BigInt(min),
    htlcMaximumMsat: BigInt(max),
    feeBaseMsat: Number(base),
    feeProportionalMillionths: Number(ppm),
  };
}
