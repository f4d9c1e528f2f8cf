import { describe, expect, it, vi } from 'vitest';
import { listChannels as listSteps } from '../../../src/api/answers/channels/channel-list.ts';
import { ApiError } from '../../../src/api/errors.ts';
import { channelsWithIds } from '../../../src/cli/aliases.ts';
import { renderChannels } from '../../../src/cli/render/channels.ts';
import { firstAlarms } from '../../../src/common/alarms/first-alarms.ts';
import { atOnce } from '../../../src/common/runtime/slices.ts';
import { noteCall, numChannels, restMsAfter } from '../../../src/web/dashboard/api/pace.ts';
import { world } from '../../harness/api/channels-node.ts';
import { fake } from '../../harness/fakes.ts';
import { Remote } from '../../harness/node/remote.ts';

const listChannels = (...given: Parameters<typeof listSteps>) => atOnce(listSteps(...given));

// Channel 0 is in order, the peer of channel 1 is offline, and channel 2 has an alarm.
const { bench, node } = world();
for (const name of ['carol', 'dave']) {
  bench.connect(name);
  new Remote(bench, { name }).reachNormal();
}
bench.disconnect('carol');
node.alarms.raise('channel_jammed', '2', { message: 'jammed', channelIndex: 2 });
const { channels } = listChannels(node, {});
const peers = channels.map(({ nodeId }) => nodeId);
node.gossip.store.alias = (nodeId) => (nodeId === peers[1] ? new TextEncoder().encode("Carol's Shop") : undefined);
const listed = (input: object) => listChannels(node, input).channels.map(({ nodeId }) => peers.indexOf(nodeId));

describe("a hub's list of channels", () => {
  it('is searched by alias and ids', () => {
    const searches = [
      'SHOP',
      peers[2]!.slice(0, 8),
      `${channels[0]!.channelId}, shop`,
      channels[2]!.fundingOutpoint,
      ',',
    ];
    expect(searches.map((search) => listed({ search }))).toEqual([[1], [2], [0, 1], [2], [0, 1, 2]]);
    expect(renderChannels(listChannels(node, { search: 'nobody' }))).toBe('No channels match.');
  });

  it('shows what needs attention, most urgent first', () => {
    expect([listed({ attention: true }), channels[2]?.alarms]).toEqual([[2, 1], ['channel_jammed']]);
    expect(renderChannels({ channels: Array(20).fill(channels).flat() })).toContain('60 channels, 20 offline, 20 with');
  });

  it('comes in pages only on request', () => {
    expect(Object.keys(listChannels(node, {}))).toEqual(['channels']);
    expect(listChannels(node, { offset: 99 })).toMatchObject({ channels: [], total: expect.any(Number) });
    expect(listChannels(node, { limit: 1, offset: 1 })).toMatchObject({
      channels: [{ nodeId: peers[1] }],
      total: 3,
      numNeedingAttention: 2,
    });
  });

  it('is fetched whole for an alias only from a node that cannot search', async () => {
    const { channelId } = channels[0]!;
    const call = vi
      .fn()
      .mockRejectedValueOnce(new ApiError('invalid', 'invalid_input', ''))
      .mockResolvedValue({ channels });
    expect(await channelsWithIds(fake({ channels: call }), [channelId])).toEqual([channels[0]]);
    expect(call.mock.calls.map(([input]) => input)).toEqual([{ search: channelId.slice(0, 16) }, {}]);
  });
});

describe("a hub's overview", () => {
  it('shows a rare alarm among many of one code', () => {
    const { shown, rest } = firstAlarms([...Array.from({ length: 700 }, () => ({ code: 'many' })), { code: 'rare' }]);
    expect([shown.length, shown.at(-1), rest]).toEqual([6, { code: 'rare' }, '695 more many']);
  });

  it("is reloaded less often than a small node's", () => {
    const restMs = (count: number, method: string) => {
      const { signal } = new AbortController();
      numChannels.value = count;
      noteCall(signal, method, {});
      return restMsAfter(signal);
    };
    expect([restMs(2_000, 'overview'), restMs(2_000, 'payments'), restMs(5, 'overview')]).toEqual([10_000, 400, 400]);
  });
});
