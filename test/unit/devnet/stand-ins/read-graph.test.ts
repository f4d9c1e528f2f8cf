import { execFileSync, spawn } from 'node:child_process';
import { truncateSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { readGraph } from '../../../../src/devnet/stand-ins/files/read-graph.ts';
import { KeyedGraph } from '../../../../src/devnet/stand-ins/keyed-graph.ts';
import { described, fileWith } from '../../../harness/graph/described.ts';
import { nodeNamed } from '../../../harness/graph/graph.ts';

const [A, B] = [nodeNamed('a'), nodeNamed('b')];
const lnd = described([['a', 'b', { fee_rate_milli_msat: '7' }, { disabled: true }]]);
const [edge] = lnd.edges;
const text = JSON.stringify(lnd, null, 4);
const withEdge = (changes: object) => ({ ...lnd, edges: [{ ...edge, ...changes }] });
const withPolicy = (changes: object) => withEdge({ node1_policy: { ...edge!.node1_policy, ...changes } });

async function read(content: object | string | Uint8Array, path = fileWith(content)) {
  const keyed = new KeyedGraph('1');
  await readGraph(path, keyed);
  const [out] = keyed.edgesFrom(keyed.findNode(A)) as [number];
  const channel = { id: formatScid(keyed.shortChannelId(out)), capacityMsat: keyed.capacityMsat(out) };
  return { ...channel, ofA: keyed.policy(out), ofB: keyed.policy(out ^ 1), alias: keyed.alias(keyed.findNode(A)) };
}

const terms = { cltvExpiryDelta: 40, htlcMinimumMsat: 1_000n, htlcMaximumMsat: 990_000_000n, feeBaseMsat: 1_000 };
const EXPECTED = {
  id: '800000x1x1',
  capacityMsat: 1_000_000_000n,
  ofA: { ...terms, feeProportionalMillionths: 7, disabled: false },
  ofB: { ...terms, feeProportionalMillionths: 100, disabled: true },
};

const halves = (msat: (amount: number) => unknown, rest = {}) =>
  [[A, B, 7, true] as const, [B, A, 100, false] as const].map(([source, destination, ppm, active]) => ({
    source,
    destination,
    short_channel_id: '800000x1x1',
    public: true,
    amount_msat: msat(1_000_000_000),
    active,
    base_fee_millisatoshi: 1_000,
    fee_per_millionth: ppm,
    delay: 40,
    htlc_minimum_msat: msat(1_000),
    htlc_maximum_msat: msat(990_000_000),
    ...rest,
  }));
const cln = { channels: halves(Number) };
const ownPolicy = { ...terms, htlcMinimumMsat: '1000', htlcMaximumMsat: '990000000', feeBaseMsat: '1000' };
const own = {
  shortChannelId: '800000x1x1',
  node1: A,
  node2: B,
  capacitySat: '1000000',
  policy1: { ...ownPolicy, feeProportionalMillionths: 7, disabled: false },
  policy2: { ...ownPolicy, feeProportionalMillionths: 100, disabled: true },
};

describe('a graph file', () => {
  it.each<[string, object | string | Uint8Array]>([
    ['lnd', lnd],
    ['lnd, with ids and amounts as numbers', text.replaceAll(/"(\d{1,18})"/g, '$1')],
    ['lnd, with the edges first', { edges: lnd.edges, nodes: lnd.nodes }],
    ['lnd, with a short channel id in parts', withEdge({ channel_id: '800000:1:1' })],
    ['lnd, with ids in upper case', withEdge({ node1_pub: A.toUpperCase() })],
    ['gzip', gzipSync(text)],
    ['a byte order mark and CRLF', `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['UTF-16, as PowerShell saves it', Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['Core Lightning', cln],
    ['Core Lightning before 23.05', { channels: halves((amount) => `${amount}msat`, { satoshis: 1_000_000 }) }],
    ["Core Lightning's JSON-RPC", { jsonrpc: '2.0', id: 1, result: cln }],
    ['Core Lightning, with a private channel', { channels: [...halves(Number, { public: false }), ...cln.channels] }],
    ['Runnel', { nodes: [{ nodeId: A, addresses: [] }], channels: [{ ...own, spent: true }, own] }],
  ])('is read: %s', async (_, content) => {
    expect(await read(content)).toMatchObject(EXPECTED);
  });

  it('is read from a pipe', async () => {
    const path = fileWith(lnd);
    execFileSync('mkfifo', [`${path}.pipe`]);
    spawn('sh', ['-c', 'gzip -c "$0" > "$0.pipe"', path]);
    expect(await read('', `${path}.pipe`)).toMatchObject(EXPECTED);
  });

  it('has aliases of at most 32 bytes, also from `listnodes` behind `listchannels`', async () => {
    const nodes = JSON.stringify({ nodes: [{ nodeid: A, alias: '⚡'.repeat(11) }, { nodeid: B }] });
    expect((await read(`${JSON.stringify(cln)}\n${nodes}\n`)).alias).toBe('⚡'.repeat(10));
  });

  it('may lack a policy, a maximum or the capacity', async () => {
    expect((await read(withEdge({ node2_policy: null }))).ofB).toBeUndefined();
    expect((await read(withPolicy({ max_htlc_msat: '0' }))).ofA?.htlcMaximumMsat).toBe(1_000_000_000n);
    expect((await read(withEdge({ capacity: '0' }))).capacityMsat).toBe(990_000_000n);
  });

  it('has inbound fees, which lnd before 0.18 shows only as a record', async () => {
    const inboundFee = { baseMsat: -1_000, proportionalMillionths: -2 };
    const fields = { inbound_fee_base_msat: -1_000, inbound_fee_rate_milli_msat: -2 };
    expect((await read(withPolicy(fields))).ofA).toMatchObject({ inboundFee });
    expect((await read(withPolicy({ custom_records: { 55555: 'fffffc18fffffffe' } }))).ofA).toMatchObject({
      inboundFee,
    });
  });

  it.each<[object | string | Uint8Array, string]>([
    [withEdge({ node2_pub: '02ab' }), 'edges[0]: node2_pub: expected a node id of 66 hex digits, got 02ab'],
    [withPolicy({ time_lock_delta: 70_000 }), 'edges[0]: policy of node1: time_lock_delta: expected a whole number'],
    [withPolicy({ fee_base_msat: '-1' }), 'fee_base_msat: expected a whole number from 0 to 4294967295, got -1'],
    [withPolicy({ disabled: 'no' }), 'disabled: expected true or false'],
    [withEdge({ channel_id: '99999999x1x1' }), 'channel_id: expected a short channel id'],
    [withEdge({ node2_pub: A }), 'channel 800000x1x1 has the same node at both ends'],
    [{ edges: [edge, edge] }, 'edges[1]: channel 800000x1x1 is listed twice'],
    [{ channels: [cln.channels[0], { ...cln.channels[1], source: nodeNamed('c') }] }, 'is listed twice'],
    [{ edges: [edge, 7] }, 'edges[1]: expected an object'],
    [text.slice(0, -200), 'ends in the middle of the graph, after nodes[1]'],
    [text.replace('"edges":', '"edges"'), 'is not valid JSON after nodes[1]'],
    ['NODES\n  alice', 'is not valid JSON at its start: expected the output of `lncli describegraph`'],
    ['', 'has no public channels'],
    [{ peers: [] }, 'has no public channels'],
    [gzipSync(text).subarray(0, 100), 'has damaged gzip data'],
  ])('is refused with its cause: %#', async (content, message) => {
    await expect(read(content)).rejects.toThrow(message);
  });

  it('is refused past its limits, without being read to its end', async () => {
    const path = fileWith(text);
    truncateSync(path, 2 ** 30 + 1);
    await expect(read('', path)).rejects.toThrow('is larger than the 1 GiB');
    const bomb = gzipSync(text + ' '.repeat(2 ** 21), { level: 0 });
    bomb.writeUInt32LE(2 ** 30 + 1, bomb.length - 4);
    await expect(read(bomb)).rejects.toThrow('is larger than the 1 GiB');
    await expect(read(gzipSync(`{"edges":["${'x'.repeat(2 ** 23)}`))).rejects.toThrow('has no entry in 4 MiB');
    await expect(read('', `${path}.absent`)).rejects.toThrow("does not exist: expected a file, or 'mainnet'");
  });
});
