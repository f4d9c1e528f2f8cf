/** Writes small graphs as `lncli describegraph` does. A node's name is its alias. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { nodeNamed } from './graph.ts';

export const lndPolicy = (changes: object = {}) => ({
  time_lock_delta: 40,
  min_htlc: '1000',
  fee_base_msat: '1000',
  fee_rate_milli_msat: '100',
  disabled: false,
  max_htlc_msat: '990000000',
  last_update: 1_770_000_000,
  custom_records: {},
  inbound_fee_base_msat: 0,
  inbound_fee_rate_milli_msat: 0,
  ...changes,
});

/** The channel at this place in the list has the id `<800000 + place>x1x1`. */
export type Link = readonly [a: string, b: string, ofA?: object, ofB?: object];

export const described = (links: readonly Link[]) => ({
  nodes: [...new Set(links.flatMap(([a, b]) => [a, b]))].map((alias) => ({ pub_key: nodeNamed(alias), alias })),
  edges: links.map(([a, b, ofA, ofB], place) => ({
    channel_id: String((BigInt(800_000 + place) << 40n) + 65_537n),
    node1_pub: nodeNamed(a),
    node2_pub: nodeNamed(b),
    capacity: '1000000',
    node1_policy: lndPolicy(ofA),
    node2_policy: lndPolicy(ofB),
  })),
});

/** Writes a file that is removed after the test. */
export function fileWith(content: object | string | Uint8Array): string {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-graph-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const isRaw = typeof content === 'string' || content instanceof Uint8Array;
  writeFileSync(join(folder, 'graph.json'), isRaw ? content : JSON.stringify(content, null, 4));
  return join(folder, 'graph.json');
}

/** Two routes lead from the hub to the shop. The one over `cheap` costs less. */
export const TOWN: readonly Link[] = [
  ['hub', 'cheap'],
  ['cheap', 'shop'],
  ['hub', 'costly'],
  ['costly', 'shop', { fee_rate_milli_msat: '2000' }],
  ['shop', 'far'],
];

/** With this model, nothing fails unless a test makes it fail. */
export const CALM = { balances: 'even', offlineShare: 0, heldShare: 0 } as const;
