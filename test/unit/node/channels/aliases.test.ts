// @module-tag long
import { describe, expect, it } from 'vitest';
import { decodeGossip } from '../../../../protocols/gossip/gossip-message.ts';
import { formatScid, scidToParts } from '../../../../protocols/gossip/short-channel-id.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { faultsOf, journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { newAlias } from '../../../../src/lightning/channels/opening/aliases.ts';
import { channelDirectory } from '../../../../src/lightning/payments/switch/channel-directory.ts';
import type { ChannelDirectory } from '../../../../src/lightning/payments/switch/directory.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { fakeChannels } from '../../../harness/fakes.ts';
import { apiOf, channelWith, gatherTrio, pays, type Trio } from '../../../harness/opening/trio.ts';

/** Bob, who trusts nobody, has a private channel with Alice. */
async function withPrivateChannel(seed: string): Promise<Trio> {
  const trio = await gatherTrio(seed, { trusts: {} });
  const { mesh, alice, bob } = trio;
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { announce: false, pushMsat: 100_000_000n }));
  await mesh.settle();
  await mesh.runFor(1_000);
  return trio;
}

describe('a private channel', () => {
  it('goes by aliases in hints, forwards and failures, and never by its real id', async () => {
    const { mesh, alice, bob, carol } = await withPrivateChannel('hidden');
    alice.crash();
    await mesh.settle();
    const { index, data } = channelWith(bob, alice);
    const [alias, real] = [data.localAlias!, data.shortChannelId!];
    expect(channelWith(alice, bob).data).toMatchObject({ remoteAlias: alias, localAlias: data.remoteAlias });

    const { invoice } = await mesh.outcome(apiOf(alice).invoice({ amountMsat: 1_000n, description: '' }));
    expect(await apiOf(carol).decode({ invoice: invoice! })).toMatchObject({
      routeHints: [[{ nodeId: bob.nodeId, shortChannelId: formatScid(alias) }]],
    });
    expect(await pays(mesh, carol, alice)).toBe('succeeded');

    const directory = directoryOf(bob);
    expect([directory.byShortChannelId(real), directory.byShortChannelId(data.remoteAlias!)]).toEqual([
      undefined,
      undefined,
    ]);
    expect(decodeGossip(directory.channelUpdate(index, alias)).message).toMatchObject({ shortChannelId: alias });
    expect(await pays(mesh, carol, alice, 200_000_000n)).toBe('failed');

    for (const id of [alias, data.remoteAlias!, real]) {
      expect(await apiOf(bob).channel({ channel: formatScid(id) })).toMatchObject({
        localScidAlias: formatScid(alias),
        channelType: ['option_static_remotekey', 'option_anchors', 'option_scid_alias'],
        policies: { remote: { feeBaseMsat: 1_001n } },
      });
    }
    expect([...faultsOf(mesh), ...journalFaults(mesh)]).toEqual([]);
  });

  it('takes the money back that a rebalancing sends round', async () => {
    const { mesh, alice, bob, carol } = await withPrivateChannel('circle');
    await mesh.outcome(mesh.openChannel(alice, carol, 1_000_000n, { announce: false }));
    await mesh.settle();
    await mesh.runFor(10_000);
    const before = channelWith(alice, bob).data.toLocalMsat;
    await mesh.outcome(apiOf(alice).rebalance({ to: bob.nodeId, amountMsat: 50_000_000n, maxFeeMsat: 500_000n }));
    await mesh.settle();
    expect(channelWith(alice, bob).data.toLocalMsat).toBe(before + 50_000_000n);
  });
});

it("neither signs an update under a peer's alias that is the id of another channel, nor takes it for a name", async () => {
  const { mesh, alice, bob, carol } = await withPrivateChannel('namesake');
  const taken = channelWith(bob, carol).data.shortChannelId!;
  const { channelId, remoteNextPoint } = channelWith(bob, alice).data;
  const ready = { channelId: channelId!, secondPerCommitmentPoint: remoteNextPoint!, shortChannelIdAlias: taken };
  alice.node.peers.send(bob.nodeId, [encodeMessage({ type: 'channel_ready', ...ready })]);
  await mesh.until('bob has the alias', () => channelWith(bob, alice).data.remoteAlias === taken);
  const { index, data } = channelWith(bob, alice);
  const update = directoryOf(bob).channelUpdate(index, data.localAlias!);
  expect.soft(bob.node.updates.forPeer(alice.nodeId, update)).toBeUndefined();
  expect(await apiOf(bob).channel({ channel: formatScid(taken) })).toMatchObject({ nodeId: carol.nodeId });
});

it('signs the update of an announced channel again for an onion that names its alias', async () => {
  const { bob, carol } = await gatherTrio('public');
  const { index, data } = channelWith(bob, carol);
  for (const shortChannelId of [data.localAlias!, data.shortChannelId!]) {
    expect(directoryOf(bob).byShortChannelId(shortChannelId)?.channelIndex).toBe(index);
    expect(decodeGossip(directoryOf(bob).channelUpdate(index, shortChannelId)).message).toMatchObject({
      shortChannelId,
    });
  }
});

it.each([0, 255])('makes aliases that no real id can be and no channel has, also from random bytes of %i', (byte) => {
  const channels: LiveChannel[] = [];
  for (let count = 0; count < 3; count++) {
    const localAlias = newAlias(fakeChannels(channels), (size) => new Uint8Array(size).fill(byte));
    expect(scidToParts(localAlias).blockHeight).toBeGreaterThanOrEqual(16_250_000);
    channels.push({ data: { localAlias } } as LiveChannel);
  }
  expect(new Set(channels.map(({ data }) => data.localAlias)).size).toBe(3);
});

function directoryOf({ node }: Trio['bob']): ChannelDirectory {
  const { channels, policies, updates, options } = node;
  const still = {
    blockHeight: () => node.height,
    delayedUpdate: () => undefined,
    announceUnusable: () => {},
    isChainOld: () => false,
    currentHeight: () => node.height,
    risk: node.risk,
    graph: new ChannelGraph(),
    featuresOf: () => new Uint8Array(),
  };
  return channelDirectory({ channels, policies, updates, channelPolicy: options.channelPolicy, ...still });
}
