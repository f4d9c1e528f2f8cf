import { once } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { listChannels } from '../../../src/api/answers/channels/channel-list.ts';
import { channelsApi } from '../../../src/api/answers/channels/channels-api.ts';
import { allChannels } from '../../../src/api/answers/channels/shown-channel.ts';
import { outputsByTransaction, prepareCloses } from '../../../src/api/answers/closing/outputs-by-transaction.ts';
import { pendingApi } from '../../../src/api/answers/closing/pending-api.ts';
import { graphApi } from '../../../src/api/answers/graph-api.ts';
import { jsonBytes } from '../../../src/api/long-lists.ts';
import { fitsSchema, outputJson, outputJsonSteps } from '../../../src/api/output-json.ts';
import { CALLS_PATH } from '../../../src/api/request-limits.ts';
import { letOthersWork } from '../../../src/common/runtime/other-work.ts';
import { atOnce, STEPS_PER_SLICE, STEPS_PER_STORED_CHANNEL, type Steps } from '../../../src/common/runtime/slices.ts';
import { contract, type Output } from '../../../src/features/all/contract.ts';
import { world } from '../../harness/api/channels-node.ts';
import { exampleOutput, TOKEN } from '../../harness/api/fake-node.ts';
import { ask, server, start, stop } from '../../harness/api/http.ts';
import { fake } from '../../harness/fakes.ts';

afterEach(stop);

const LENGTH = 301;
const many = <Item>(item: Item): Item[] => Array.from({ length: LENGTH }, () => item);
const example = exampleOutput('graph');
const graph: Output<'graph'> = {
  nodes: many({ ...example.nodes[0]!, alias: '"é⚡', updatedAt: 1_800_000_000 }),
  channels: many(example.channels[0]!),
};
const graphText = JSON.stringify(outputJson(contract.graph.output, graph));

function counted<Result>(steps: Steps<Result>): [result: Result, numSteps: number] {
  for (let count = 0; ; count++) {
    const step = steps.next();
    if (step.done === true) return [step.value, count];
  }
}

test('a long response is encoded in steps, to the same bytes as at once', () => {
  const [json, numConverting] = counted(outputJsonSteps(contract.graph.output, graph));
  const [bytes, numWriting] = counted(jsonBytes(json as object));
  expect(Buffer.from(bytes).toString()).toBe(graphText);
  expect(Math.min(numConverting, numWriting)).toBeGreaterThanOrEqual(LENGTH);
  expect(counted(fitsSchema(contract.graph.output, graph))).toEqual([true, numConverting]);
  expect(atOnce(fitsSchema(contract.graph.output, { ...graph, nodes: [...graph.nodes, {}] }))).toBe(false);
  const mixed = { none: undefined, total: 1, items: many(null), few: [{}] };
  expect(Buffer.from(atOnce(jsonBytes(mixed))).toString()).toBe(JSON.stringify(mixed));
});

test('a token builds one long response at a time, over HTTP and on a stream of calls', async () => {
  const building = { now: 0, most: 0 };
  await start({
    async graph() {
      building.most = Math.max(building.most, ++building.now);
      for (let slice = 0; slice < 20; slice++) await letOthersWork();
      building.now--;
      return graph;
    },
  });
  const stringify = vi.spyOn(JSON, 'stringify');
  const responses = await Promise.all([1, 2, 3].map(() => ask('GET', '/v1/graph')));
  const socket = new WebSocket(`ws://127.0.0.1:${server?.port}${CALLS_PATH}`, {
    headers: { authorization: `Bearer ${TOKEN}` },
  });
  await once(socket, 'open');
  const frames: string[] = [];
  socket.on('message', (data, isBinary) => frames.push(isBinary ? 'binary' : String(data)));
  socket.send(JSON.stringify(['graph', 'graph', 'peers'].map((method, id) => ({ id, method }))));
  while (frames.length < 3) await once(socket, 'message');
  socket.close();
  expect(stringify.mock.results.filter(({ value }) => value?.length >= graphText.length)).toHaveLength(0);
  stringify.mockRestore();
  expect(responses.map(({ body }) => JSON.stringify(body))).toEqual([graphText, graphText, graphText]);
  // `peers` starts only after the second `graph`, which has waited until the first response was sent.
  expect(frames.map((frame) => JSON.parse(frame)[0].id)).toEqual([0, 2, 1]);
  expect(frames[0]).toBe(`[{"id":0,"output":${graphText}}]`);
  expect(building.most).toBe(1);
});

test('long lists of channels are built in slices', async () => {
  const { node, close } = world();
  await close({ force: true });
  const [channel] = node.channels.all();
  const channels = many(channel!).slice(0, 2 * STEPS_PER_SLICE);
  vi.spyOn(node.channels, 'all').mockImplementation(() => channels.values());
  const scids = [...many(1n), ...many(2n)];
  const calls = {
    channels: () => channelsApi(node).channels({}),
    pending: () => pendingApi(node).pending({}),
    graph: () => graphApi(fake({ graph: { shortChannelIds: () => scids, nodeIds: () => [], channel() {} } })).graph({}),
  };
  for (const [name, call] of Object.entries(calls)) {
    const first = await Promise.race([call().then(() => 'response'), letOthersWork().then(() => 'other work')]);
    expect(first, name).toBe('other work');
  }
  const turns = vi.spyOn(node.dispatcher, 'inTurn');
  expect((await channelsApi(node).setpolicy({ feeBaseMsat: 1n })).channels).toHaveLength(channels.length);
  expect(turns).toHaveBeenCalledTimes(channels.length / 10);
  expect(counted(listChannels(node, { limit: STEPS_PER_SLICE }))[1]).toBe(STEPS_PER_SLICE);
});

test('a channel that closes while its list is built is not listed as normal', async () => {
  const { node, close } = world();
  const [channel] = node.channels.all();
  const all = vi.spyOn(node.channels, 'all').mockImplementation(() => [channel!, channel!].values());
  const steps = listChannels(node, { state: 'normal' });
  steps.next();
  all.mockRestore();
  await close({ force: true });
  expect(atOnce(steps).channels.map(({ state }) => state)).toEqual(['normal']);
});

test('a slice reads only ten channels from disk', () => {
  const node = fake({
    channels: { all: () => [] },
    channelStore: { indexes: () => many(7).slice(0, 10), loadIfSound() {} },
  });
  expect(counted(allChannels(node))[1]).toBe(STEPS_PER_SLICE);
});

test('the channels that have ended are read in steps before the view of a close', () => {
  const loadIfSound = vi.fn();
  const data = { outputs: [{ spend: { txid: new Uint8Array(32) } }] };
  const node = fake({ channels: { all: () => [{ data }] }, channelStore: { indexes: () => [1, 2], loadIfSound } });
  expect(counted(prepareCloses(node))[1]).toBe(2 * STEPS_PER_STORED_CHANNEL);
  outputsByTransaction(node);
  expect(loadIfSound).toHaveBeenCalledTimes(2);
});

test('the outputs of a channel that has ended are read from disk once', () => {
  const txid = new Uint8Array(32).fill(1);
  const row = { outpoint: { txid: new Uint8Array(32), outputIndex: 0 }, spend: { txid } };
  const loadIfSound = vi.fn(() => ({ data: { outputs: [row] } }));
  const node = fake({ channels: { all: () => [] }, channelStore: { indexes: () => [7], loadIfSound } });
  for (const _ of [1, 2]) expect(outputsByTransaction(node)('01'.repeat(32))).toEqual([row]);
  expect(loadIfSound).toHaveBeenCalledOnce();
});
