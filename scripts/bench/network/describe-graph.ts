/** Writes a graph with the fields of `lncli describegraph`, without its indentation. */
import { closeSync, openSync, writeSync } from 'node:fs';
import type { NodeId } from '../../../protocols/units.ts';
import type { EdgePolicy } from '../../../src/lightning/routing/graph/channel.ts';
import type { GraphRow } from '../routing/graph-rows.ts';

const policyOf = (policy: EdgePolicy | undefined): object | undefined =>
  policy && {
    time_lock_delta: policy.cltvExpiryDelta,
    min_htlc: String(policy.htlcMinimumMsat),
    fee_base_msat: String(policy.feeBaseMsat),
    fee_rate_milli_msat: String(policy.feeProportionalMillionths),
    disabled: policy.disabled,
    max_htlc_msat: String(policy.htlcMaximumMsat),
    last_update: 1_770_000_000,
    custom_records: {},
    inbound_fee_base_msat: 0,
    inbound_fee_rate_milli_msat: 0,
  };

/** Returns the id of the node with the most channels that have both policies. */
export function writeDescribeGraph(path: string, rows: readonly GraphRow[]): NodeId {
  const degrees = new Map<NodeId, number>();
  for (const { channel, policies } of rows)
    for (const id of [channel.nodeId1, channel.nodeId2])
      degrees.set(id, (degrees.get(id) ?? 0) + Number(policies.every(Boolean)));
  const nodes = [...degrees.keys()].map((id) => ({ pub_key: id, alias: `node ${id.slice(2, 10)}`, addresses: [] }));
  const file = openSync(path, 'w');
  writeSync(file, `{"nodes":${JSON.stringify(nodes)},"edges":[`);
  for (const [index, { channel, policies }] of rows.entries()) {
    const edge = {
      channel_id: String(channel.shortChannelId),
      chan_point: `${index.toString(16).padStart(64, '0')}:0`,
      last_update: 1_770_000_000,
      node1_pub: channel.nodeId1,
      node2_pub: channel.nodeId2,
      capacity: String(channel.capacityMsat / 1_000n),
      node1_policy: policyOf(policies[0]) ?? null,
      node2_policy: policyOf(policies[1]) ?? null,
    };
    writeSync(file, `${index === 0 ? '' : ','}${JSON.stringify(edge)}`);
  }
  writeSync(file, ']}');
  closeSync(file);
  return [...degrees].reduce((most, each) => (each[1] > most[1] ? each : most))[0];
}
