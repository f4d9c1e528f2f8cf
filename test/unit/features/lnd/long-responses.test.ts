/** A long response neither stops the node, nor is held once for each open call. */
// @module-tag long
import { create, fromBinary } from '@bufbuild/protobuf';
import { ChannelGraphSchema, ForwardingHistoryResponseSchema, Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Hangup } from '../../../../src/common/hangup.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { diameterOf } from '../../../../src/features/lnd/calls/graph.ts';
import { encoded } from '../../../../src/features/lnd/serving/long-responses.ts';
import { jsonOf, restCallOf } from '../../../../src/features/lnd/serving/rest-mapping.ts';
import { LndService } from '../../../../src/features/lnd/serving/service.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const many = <Item>(length: number, make: (index: number) => Item): Item[] => Array.from({ length }, (_, i) => make(i));

test.each([
  [ChannelGraphSchema, { nodes: many(501, (i) => ({ alias: `"é${i}` })), edges: many(600, () => ({ capacity: 1n })) }],
  [ChannelGraphSchema, { nodes: [{ alias: 'a' }], edges: many(503, (i) => ({ node1Policy: { lastUpdate: i } })) }],
  [ForwardingHistoryResponseSchema, { forwardingEvents: many(777, () => ({ fee: 1n })), lastOffsetIndex: 777 }],
])('a response that is encoded in steps equals one that is encoded at once (%#)', (schema, response) => {
  const whole = create(schema, response as never);
  expect(fromBinary(schema, atOnce(encoded(schema, response, false)))).toEqual(whole);
  expect(JSON.parse(Buffer.from(atOnce(encoded(schema, response, true))).toString())).toEqual(jsonOf(schema, whole));
});

test('the diameter takes a limited number of searches, also where no node is central', () => {
  const size = 1_000;
  const ring = new Map<string, readonly string[]>(
    many(size, (i) => [`${i}`, [`${(i + 1) % size}`, `${(i + size - 1) % size}`]] as const),
  );
  let visits = 0;
  const counting = { get: (nodeId: string) => (visits++, ring.get(nodeId)) };
  expect(atOnce(diameterOf(counting as never, '0'))).toBe(size / 2);
  expect(visits).toBeLessThanOrEqual(33 * size);
});

const FORWARDS = 2_000;
let world: Awaited<ReturnType<typeof startInProcess>>;
let alice: LndClient;
beforeAll(async () => {
  world = await startInProcess(topologyOf({ nodes: ['alice'] }), { seed: 'long responses', date: START_MS });
  alice = new LndClient(world.mesh.node('alice').lnd);
});
afterAll(() => world.mesh.stop());

/** Gives the node a long history. Returns how many forwards each slice has turned into JSON, and each read's start. */
function watchHistory() {
  const { node } = world.host.simulated('alice');
  const seen = { inSlices: [0], beforeReads: [] as number[], total: 0 };
  const stringify = JSON.stringify;
  const { schedule } = node.options;
  vi.spyOn(node.options, 'schedule').mockImplementation((run) => schedule(() => (seen.inSlices.unshift(0), run())));
  vi.spyOn(JSON, 'stringify').mockImplementation((...given) => {
    const text = stringify(...given);
    const count = (text ?? '').split('"amt_in_msat"').length - 1;
    seen.inSlices[0]! += count;
    seen.total += count;
    return text;
  });
  vi.spyOn(node.payments, 'settledForwards').mockImplementation(function* () {
    yield* many(100, () => undefined);
    seen.beforeReads.push(seen.total);
    return many(FORWARDS, () => ({ incomingMsat: 2n, outgoingMsat: 1n, feeMsat: 1n, finishedAtMs: 0 }));
  } as never);
  onTestFinished(() => void vi.restoreAllMocks());
  return seen;
}

test('is encoded in slices', async () => {
  const seen = watchHistory();
  expect((await alice.rest('POST /v1/switch', {})).json.forwarding_events).toHaveLength(FORWARDS);
  expect(Math.max(...seen.inSlices)).toBeLessThanOrEqual(500);
  expect((await alice.call(Lightning.method.forwardingHistory)).forwardingEvents).toHaveLength(FORWARDS);
});

test("is built only after the same token's earlier one, also if a call between them is canceled", async () => {
  const seen = watchHistory();
  const { macaroon } = alice.access;
  const serve = vi.spyOn(LndService.prototype, 'serve');
  await alice.call(Lightning.method.getInfo);
  const service = serve.mock.contexts[0] as LndService;
  const { served } = restCallOf('POST', '/v1/switch', []);
  const hangups = many(3, () => new Hangup());
  async function* read() {
    yield create(served.method.input);
  }
  const calls = hangups.map((hangup) =>
    service.serve(served, { macaroon, hangup, isJson: true, checkCaveat() {}, read, async send() {} }),
  );
  await new Promise((resolve) => process.nextTick(resolve));
  hangups[1]!.announce();
  await Promise.all(calls);
  expect(seen.beforeReads).toEqual([0, FORWARDS]);
});
