// @module-tag long
import { create } from '@bufbuild/protobuf';
import {
  Failure_FailureCode,
  Lightning,
  RouteSchema,
  UpdateFailure,
  type Route,
} from 'lightning/generated/lightning_pb.js';
import { ChanStatusAction, FailureDetail, HtlcEvent_EventType, Router } from 'lightning/generated/router_pb.js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { describeGraph, getNodeInfo, getChanInfo, getNetworkInfo, queryRoutes } = Lightning.method;
const { updateChannelPolicy, feeReport, forwardingHistory } = Lightning.method;
const { buildRoute, updateChanStatus, subscribeHtlcEvents } = Router.method;

// Bob and dave both lead from alice to carol, and bob is cheaper. Only alice knows her channel with erin.
const start = () =>
  startMesh({
    nodes: [
      'alice',
      { name: 'bob', policy: { feeBaseMsat: 1_000, feePpm: 100, cltvExpiryDelta: 40 } },
      'carol',
      { name: 'dave', policy: { feeBaseMsat: 5_000, feePpm: 0, cltvExpiryDelta: 50 } },
      'erin',
    ],
    channels: [
      ['alice', 'bob', 2_000_000n],
      ['bob', 'carol', 1_000_000n],
      ['alice', 'dave', 3_000_000n],
      ['dave', 'carol', 4_000_000n],
      { from: 'alice', to: 'erin', capacitySat: 500_000n, private: true },
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let bob: LndClient;
let height: number;
const ids = { bob: 0n, dave: 0n, erin: 0n, bobCarol: 0n };
type Name = 'alice' | 'bob' | 'carol' | 'dave' | 'erin';
const keyOf = (name: Name): Uint8Array => bytesOf(mesh[name].nodeId);
const namesOf = (route?: Route) => route?.hops.map((hop) => mesh.nodes.find((n) => n.nodeId === hop.pubKey)?.name);

async function idOf(from: Name, to: Name): Promise<bigint> {
  const { channels } = await mesh[from].channels();
  return parseScid(channels.find(({ nodeId }) => nodeId === mesh[to].nodeId)!.shortChannelId!);
}

async function pointOf(client: LndClient, chanId: bigint) {
  const [txid, index] = (await client.call(getChanInfo, { chanId })).chanPoint.split(':');
  return { fundingTxid: { case: 'fundingTxidStr', value: txid! }, outputIndex: Number(index) } as const;
}

beforeAll(async () => {
  mesh = await start();
  [alice, bob] = [new LndClient(mesh.alice.lnd), new LndClient(mesh.bob.lnd)];
  for (const name of ['bob', 'dave', 'erin'] as const) ids[name] = await idOf('alice', name);
  ids.bobCarol = await idOf('bob', 'carol');
  height = (await mesh.alice.getinfo()).blockHeight;
});
afterAll(() => mesh.stop());

describe('the graph', () => {
  test('has our private channel only on request', async () => {
    const open = await alice.call(describeGraph);
    expect(open.edges.map(({ capacity }) => capacity).toSorted()).toEqual([
      1_000_000n,
      2_000_000n,
      3_000_000n,
      4_000_000n,
    ]);
    expect(open.nodes.map(({ alias }) => alias)).toEqual(expect.arrayContaining(['alice', 'bob', 'carol', 'dave']));
    const { edges } = await alice.call(describeGraph, { includeUnannounced: true });
    expect(edges).toHaveLength(5);
    expect(edges.filter(({ capacity }) => capacity === 500_000n)).toMatchObject([
      { channelId: ids.erin, node1Policy: { disabled: false }, node2Policy: { disabled: false } },
    ]);
  });

  test('shows a channel alike by id and by point, to its owner and to others', async () => {
    const edge = await alice.call(getChanInfo, { chanId: ids.bobCarol });
    expect(edge.node1Pub === mesh.bob.nodeId ? edge.node1Policy : edge.node2Policy).toMatchObject({
      feeBaseMsat: 1_000n,
      feeRateMilliMsat: 100n,
      timeLockDelta: 40,
    });
    expect(await bob.call(getChanInfo, { chanPoint: edge.chanPoint })).toEqual(edge);
    const hidden = await alice.call(getChanInfo, { chanId: ids.erin });
    expect(await alice.call(getChanInfo, { chanPoint: hidden.chanPoint })).toEqual(hidden);
    await expect(bob.call(getChanInfo, { chanId: ids.erin })).rejects.toMatchObject({
      code: 5,
      message: 'edge not found',
    });
  });

  test("counts a node's private channel, and lists only its public ones", async () => {
    const info = await alice.call(getNodeInfo, { pubKey: mesh.alice.nodeId, includeChannels: true });
    expect(info).toMatchObject({ numChannels: 3, totalCapacity: 5_500_000n, node: { alias: 'alice' } });
    expect(info.channels).toHaveLength(2);
    expect(await alice.call(getNodeInfo, { pubKey: mesh.erin.nodeId })).toMatchObject({ numChannels: 1 });
    await expect(bob.call(getNodeInfo, { pubKey: mesh.erin.nodeId })).rejects.toMatchObject({
      code: 5,
      message: 'unable to find node',
    });
  });

  test('is summed up', async () => {
    expect(await alice.call(getNetworkInfo)).toMatchObject({
      graphDiameter: 3,
      maxOutDegree: 3,
      avgOutDegree: 2,
      numNodes: 5,
      numChannels: 5,
      totalNetworkCapacity: 10_500_000n,
      minChannelSize: 500_000n,
      medianChannelSizeSat: 2_000_000n,
    });
    expect(await bob.call(getNetworkInfo)).toMatchObject({ graphDiameter: 2, medianChannelSizeSat: 2_500_000n });
  });
});

describe('routes', () => {
  const find = async (query: object = {}) =>
    (await alice.call(queryRoutes, { pubKey: mesh.carol.nodeId, amt: 10_000n, ...query })).routes[0]!;
  const NO_PATH = 'unable to find a path to destination';

  test('give what each hop forwards, without blocks beyond the final delta', async () => {
    expect(await find({ finalCltvDelta: 30, destCustomRecords: { 70000: Uint8Array.of(1) } })).toMatchObject({
      totalTimeLock: height + 70,
      totalAmtMsat: 10_002_000n,
      totalFees: 2n,
      hops: [
        { chanId: ids.bob, amtToForwardMsat: 10_000_000n, feeMsat: 2_000n, expiry: height + 30 },
        {
          chanId: ids.bobCarol,
          amtToForwardMsat: 10_000_000n,
          feeMsat: 0n,
          customRecords: { 70000: Uint8Array.of(1) },
        },
      ],
    });
  });

  test('obey each constraint', async () => {
    for (const query of [
      { outgoingChanIds: [ids.dave] },
      { lastHopPubkey: keyOf('dave') },
      { ignoredNodes: [keyOf('bob'), keyOf('carol')] },
      { ignoredPairs: [{ from: keyOf('alice'), to: keyOf('bob') }] },
      { ignoredPairs: [{ from: keyOf('bob'), to: keyOf('carol') }] },
      {
        ignoredEdges: [
          { channelId: 7n },
          { channelId: ids.bobCarol, directionReverse: mesh.bob.nodeId > mesh.carol.nodeId },
        ],
      },
    ])
      expect(namesOf(await find(query))).toEqual(['dave', 'carol']);
    expect(namesOf(await find({ ignoredPairs: [{ from: keyOf('carol'), to: keyOf('bob') }] }))).toEqual([
      'bob',
      'carol',
    ]);
    for (const query of [
      { feeLimit: { limit: { case: 'fixedMsat', value: 1_999n } } },
      { feeLimit: { limit: { case: 'fixed', value: 0n } } },
      { cltvLimit: 119 },
      { outgoingChanIds: [123n] },
    ])
      await expect(find(query)).rejects.toMatchObject({ code: 2, message: NO_PATH });
    await expect(find({ sourcePubKey: mesh.bob.nodeId })).rejects.toThrow('source_pub_key');
  });

  test('follow hints, unless their pair is ignored', async () => {
    const hop = { nodeId: mesh.alice.nodeId, chanId: ids.erin, feeBaseMsat: 7, cltvExpiryDelta: 44 };
    const query = { pubKey: mesh.erin.nodeId, amt: 100n, routeHints: [{ hopHints: [hop] }] };
    expect((await bob.call(queryRoutes, query)).routes).toMatchObject([{ totalFeesMsat: 7n }]);
    const ignoredPairs = [{ from: keyOf('alice'), to: keyOf('erin') }];
    await expect(bob.call(queryRoutes, { ignoredPairs, ...query })).rejects.toThrow(NO_PATH);
  });

  test('lead in a circle', async () => {
    const circle = await find({ pubKey: mesh.alice.nodeId, outgoingChanIds: [ids.bob], lastHopPubkey: keyOf('dave') });
    expect(namesOf(circle)).toEqual(['bob', 'carol', 'dave', 'alice']);
    const hopPubkeys = (['bob', 'carol', 'dave', 'alice'] as const).map(keyOf);
    expect((await alice.call(buildRoute, { hopPubkeys, amtMsat: 10_000_000n })).route).toEqual(circle);
  });

  test('are built over given hops, or the missing channel is named', async () => {
    const paymentAddr = new Uint8Array(32).fill(7);
    const request = { hopPubkeys: [keyOf('dave'), keyOf('carol')], amtMsat: 1_000n, paymentAddr };
    expect((await alice.call(buildRoute, request)).route).toMatchObject({
      totalAmtMsat: 6_000n,
      totalTimeLock: height + 130,
      hops: [{ chanId: ids.dave }, { mppRecord: { paymentAddr, totalAmtMsat: 1_000n } }],
    });
    await expect(alice.call(buildRoute, { ...request, outgoingChanId: ids.bob })).rejects.toThrow('node index 0');
    await expect(alice.call(buildRoute, { ...request, hopPubkeys: [keyOf('dave'), keyOf('bob')] })).rejects.toThrow(
      'no matching outgoing channel available for node index 1',
    );
  });

  test('are sent exactly as given, or refused', async () => {
    const { paymentHash, paymentSecret } = await mesh.carol.decode({
      invoice: (await mesh.carol.invoice({ amountMsat: 10_000_000n })).invoice,
    });
    const found = await find({ outgoingChanIds: [ids.dave] });
    const mppRecord = { paymentAddr: bytesOf(paymentSecret!), totalAmtMsat: 10_000_000n };
    const send = (first: object, last: object) => {
      const hops = [
        { ...found.hops[0]!, pubKey: '', ...first },
        { ...found.hops[1]!, $typeName: undefined, pubKey: '', mppRecord, ...last },
      ];
      return alice.call(Router.method.sendToRouteV2, {
        paymentHash: bytesOf(paymentHash!),
        route: create(RouteSchema, { ...found, $typeName: undefined, hops } as never),
      });
    };
    await expect(send({}, { amtToForwardMsat: 9_000_000n })).rejects.toThrow('route.hops.amt_to_forward_msat');
    await expect(send({}, { expiry: height + 50 })).rejects.toThrow('route.hops.expiry');
    await expect(send({}, { encryptedData: Uint8Array.of(1) })).rejects.toThrow('route.hops.encrypted_data');
    await expect(send({ customRecords: { 70000: Uint8Array.of(1) } }, {})).rejects.toThrow('route.hops.custom_records');
    await expect(send({}, { chanId: ids.bobCarol })).rejects.toThrow('channel edge does not match expected node');
    expect(await send({}, {})).toMatchObject({ status: 1, route: { totalFeesMsat: 5_000n } });
  });

  test('avoid for a while a channel at which a given route has failed, for that amount', async () => {
    const query = { amt: 700_000n, outgoingChanIds: [ids.bob], useMissionControl: true };
    const route = await find(query);
    const attempt = await alice.call(Router.method.sendToRouteV2, { paymentHash: new Uint8Array(32).fill(9), route });
    expect(attempt.failure).toMatchObject({ code: Failure_FailureCode.TEMPORARY_CHANNEL_FAILURE });
    await expect(find(query)).rejects.toThrow(NO_PATH);
    await find({ ...query, useMissionControl: false });
    await find({ ...query, amt: 600_000n });
    await mesh.wait(601_000);
    await find(query);
  });
});

describe('forwarding', () => {
  const payOverBob = async (amountMsat: bigint) => {
    const { invoice } = await mesh.carol.invoice({ amountMsat });
    return mesh.alice.sendroute({ target: invoice, via: ['bob'] });
  };

  test('tells payer, forwarder and payee of their HTLCs', async () => {
    const streams = [alice, bob, new LndClient(mesh.carol.lnd)].map((client) => client.stream(subscribeHtlcEvents));
    for (const stream of streams) expect((await stream.next()).event.case).toBe('subscribedEvent');
    await payOverBob(1_000_000n);
    await payOverBob(700_000_000n);
    await mesh.alice.sendroute({ target: 'ab'.repeat(32), via: ['bob', mesh.carol.nodeId], amountMsat: 5_000n });
    const take = async (index: number, count: number) => {
      const events = [];
      while (events.length < count) events.push(await streams[index]!.next());
      streams[index]!.cancel();
      return events;
    };
    const [sent, forwarded, received] = [await take(0, 6), await take(1, 8), await take(2, 4)];
    const kinds = (events: typeof sent) => events.map((e) => `${HtlcEvent_EventType[e.eventType]} ${e.event.case}`);
    const FINAL = 'UNKNOWN finalHtlcEvent';
    expect(kinds(sent)).toEqual(
      ['settleEvent', 'forwardFailEvent', 'forwardFailEvent'].flatMap((end) => ['SEND forwardEvent', `SEND ${end}`]),
    );
    expect(kinds(forwarded)).toEqual([
      'FORWARD forwardEvent',
      'FORWARD settleEvent',
      FINAL,
      'FORWARD linkFailEvent',
      FINAL,
      'FORWARD forwardEvent',
      'FORWARD forwardFailEvent',
      FINAL,
    ]);
    expect(kinds(received)).toEqual(['RECEIVE settleEvent', FINAL, 'RECEIVE linkFailEvent', FINAL]);
    const ends = { incomingChannelId: ids.bob, outgoingChannelId: ids.bobCarol };
    expect(forwarded.slice(0, 5)).toMatchObject([
      { ...ends, event: { value: { info: { incomingAmtMsat: 1_001_100n, outgoingAmtMsat: 1_000_000n } } } },
      ends,
      { event: { value: { settled: true, offchain: true } } },
      {
        ...ends,
        incomingHtlcId: forwarded[0]!.incomingHtlcId + 1n,
        event: {
          value: {
            wireFailure: Failure_FailureCode.TEMPORARY_CHANNEL_FAILURE,
            failureDetail: FailureDetail.INSUFFICIENT_BALANCE,
          },
        },
      },
      { event: { value: { settled: false } } },
    ]);
    expect(received[2]).toMatchObject({ event: { value: { info: { incomingAmtMsat: 5_000n } } } });
  });

  test('is paged across hours, by time and by channel', async () => {
    await payOverBob(2_000_000n);
    await mesh.warp('2 days');
    await payOverBob(3_000_000n);
    await mesh.wait(2_000);
    await payOverBob(4_000_000n);
    await mesh.warp('2 hours');
    await payOverBob(5_000_000n);
    const amounts = async (query: object) =>
      (await bob.call(forwardingHistory, query)).forwardingEvents.map(({ amtOut }) => Number(amtOut));
    const all = [1_000, 2_000, 3_000, 4_000, 5_000];
    for (const filter of [{}, { incomingChanIds: [ids.bob] }, { outgoingChanIds: [ids.bobCarol, 1n] }])
      for (const indexOffset of [0, 1, 2, 3, 4, 5, 6])
        expect(await amounts({ indexOffset, numMaxEvents: 2, ...filter })).toEqual(
          all.slice(indexOffset, indexOffset + 2),
        );
    expect(await amounts({ incomingChanIds: [ids.bobCarol] })).toEqual([]);
    const page = await bob.call(forwardingHistory, { indexOffset: 2, numMaxEvents: 1, peerAliasLookup: true });
    expect(page).toMatchObject({
      lastOffsetIndex: 3,
      forwardingEvents: [
        { chanIdIn: ids.bob, chanIdOut: ids.bobCarol, feeMsat: 1_300n, peerAliasIn: 'alice', peerAliasOut: 'carol' },
      ],
    });
    const time = page.forwardingEvents[0]!.timestamp;
    expect(await amounts({ startTime: time, indexOffset: 1 })).toEqual([4_000, 5_000]);
    expect(await amounts({ startTime: time + 1n, indexOffset: 2 })).toEqual([]);
    expect(await amounts({ startTime: time + 1n, indexOffset: 1 })).toEqual([5_000]);
    expect(await amounts({ endTime: time - 1n })).toEqual([1_000, 2_000]);
    expect(await bob.call(feeReport)).toMatchObject({ dayFeeSum: 4n, weekFeeSum: 6n, monthFeeSum: 6n });
  });

  test('a policy changes the channels that allow it, and the others are named', async () => {
    const policy = { baseFeeMsat: 7n, feeRate: 0.000_25, timeLockDelta: 90, inboundFee: { feeRatePpm: -5 } };
    const scope = { case: 'global', value: true } as const;
    const { failedUpdates } = await alice.call(updateChannelPolicy, { scope, maxHtlcMsat: 600_000_000n, ...policy });
    const point = await pointOf(alice, ids.erin);
    expect(failedUpdates).toMatchObject([
      { reason: UpdateFailure.INVALID_PARAMETER, outpoint: { txidStr: point.fundingTxid.value } },
    ]);
    const changed = async () =>
      (await alice.call(feeReport)).channelFees
        .filter((fees) => fees.baseFeeMsat === 7n && fees.feePerMil === 250n && fees.inboundFeePerMil === -5)
        .map(({ chanId }) => chanId);
    expect(new Set(await changed())).toEqual(new Set([ids.bob, ids.dave]));
    const update = (value: typeof point) =>
      alice.call(updateChannelPolicy, { scope: { case: 'chanPoint', value }, ...policy });
    expect((await update({ ...point, outputIndex: 9 })).failedUpdates).toMatchObject([
      { reason: UpdateFailure.NOT_FOUND },
    ]);
    expect((await update(point)).failedUpdates).toEqual([]);
    expect(await changed()).toHaveLength(3);
    await expect(alice.call(updateChannelPolicy, { scope, timeLockDelta: 30 })).rejects.toThrow('time_lock_delta');
    const withoutFlag = await alice.call(updateChannelPolicy, { scope, ...policy, minHtlcMsat: 10n ** 15n });
    expect(withoutFlag.failedUpdates).toEqual([]);
  });

  test('a disabled channel forwards nothing until it is enabled', async () => {
    const chanPoint = await pointOf(bob, ids.bobCarol);
    const { route } = await mesh.alice
      .sendroute({ target: (await mesh.carol.invoice({ amountMsat: 1_000n })).invoice, via: ['bob'] })
      .then(({ attempts }) => attempts[0]!);
    const send = async () =>
      mesh.alice.sendroute({ target: (await mesh.carol.invoice({ amountMsat: 1_000n })).invoice, route }).then(
        ({ status }) => status,
        () => 'failed',
      );
    await bob.call(updateChanStatus, { chanPoint, action: ChanStatusAction.DISABLE });
    expect(await send()).toBe('failed');
    await bob.call(updateChanStatus, { chanPoint, action: ChanStatusAction.AUTO });
    expect(await send()).toBe('succeeded');
  });

  test('a closed channel leaves the graph, and its forwards keep its id', async () => {
    await mesh.carol.close({ channel: 'bob' });
    await mesh.mine(3);
    await expect(alice.call(getChanInfo, { chanId: ids.bobCarol })).rejects.toThrow('edge not found');
    const { forwardingEvents } = await bob.call(forwardingHistory, {
      outgoingChanIds: [ids.bobCarol],
      numMaxEvents: 1,
    });
    expect(forwardingEvents).toMatchObject([{ chanIdOut: ids.bobCarol }]);
  });
});

test('a circle over private channels names them as they are listed, and can be sent back', async () => {
  const hidden = { capacitySat: 500_000n, private: true };
  const two = await startMesh({
    channels: [
      { from: 'alice', to: 'bob', ...hidden },
      { from: 'bob', to: 'alice', ...hidden },
    ],
  });
  try {
    const client = new LndClient(two.alice.lnd);
    const listed = (await client.call(Lightning.method.listChannels)).channels.map(({ chanId }) => chanId);
    const query = { pubKey: two.alice.nodeId, amt: 1_000n, outgoingChanIds: listed.slice(0, 1) };
    const [route] = (await client.call(queryRoutes, query)).routes;
    expect(route?.hops.map(({ chanId }) => chanId)).toEqual(listed);
    const { failure } = await client.call(Router.method.sendToRouteV2, { paymentHash: new Uint8Array(32), route });
    expect(failure).toMatchObject({
      code: Failure_FailureCode.INCORRECT_OR_UNKNOWN_PAYMENT_DETAILS,
      failureSourceIndex: 2,
    });
  } finally {
    await two.stop();
  }
});
