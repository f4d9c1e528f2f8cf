import { expect, it } from 'vitest';
import { signChannelUpdate } from '../../../../protocols/gossip/channel-update.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import type { ChannelManager } from '../../../../src/lightning/channels/channel-manager.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { ChannelUpdates } from '../../../../src/lightning/gossip/own/channel-updates.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../../src/lightning/routing/graph/channel.ts';
import { CHAIN_HASH, keysOf, scid } from '../../../harness/graph/gossip.ts';

const [alice, bob] = [keysOf(1), keysOf(2)];

const NOW = 1_000_000_000;
const fields = {
  cltvExpiryDelta: 40,
  htlcMinimumMsat: 1n,
  htlcMaximumMsat: 9n,
  feeBaseMsat: 7,
  feeProportionalMillionths: 70,
  timestamp: 5,
};

const channel = {
  nodeId: bob.nodeId,
  data: { shortChannelId: scid(100), localAlias: scid(16_300_000) },
} as LiveChannel;

function setUp() {
  const database = openDatabase({ path: ':memory:' });
  const channels = [channel];
  const start = () =>
    new ChannelUpdates({
      self: alice.nodeId,
      chainHash: CHAIN_HASH,
      channels: {
        withId: (id: bigint) => channels.filter(({ data }) => [data.shortChannelId, data.localAlias].includes(id)),
        ofPeer: (peer: string) => (peer === bob.nodeId ? channels : []),
      } as unknown as ChannelManager,
      gossip: { graph: new ChannelGraph(), update: () => undefined },
      sign: alice.sign,
      database,
      clock: new VirtualClock(NOW * 1000),
      onStorageError: (error) => {
        throw error;
      },
    });
  return { database, channels, start };
}

/** What Bob says of his channel with Alice. */
function update(changed: Partial<typeof fields> = {}, shortChannelId = scid(100)): Uint8Array {
  const direction = directionOf(bob.nodeId, alice.nodeId);
  const message = {
    ...fields,
    ...changed,
    chainHash: CHAIN_HASH,
    shortChannelId,
    direction,
    disabled: false,
    dontForward: true,
  };
  return signChannelUpdate(message, bob.sign).raw;
}

it('remembers how peers forward to us over channels that no gossip tells of, as long as the channels are there', () => {
  const { database, channels, start } = setUp();
  const updates = start();
  updates.noteTheirs(bob.nodeId, update());
  updates.stop();

  const restarted = start();
  expect(restarted.theirs(channel)).toMatchObject(fields);
  channels.pop();
  restarted.forget(channel);
  restarted.stop();
  expect(database.all('SELECT * FROM peer_channel_updates')).toEqual([]);
  database.close();
});

it('believes a peer again at once whose clock was two days ahead', () => {
  const { database, start } = setUp();
  const updates = start();
  updates.noteTheirs(bob.nodeId, update({ timestamp: NOW + 2 * 24 * 60 * 60 }));
  updates.noteTheirs(bob.nodeId, update({ timestamp: NOW, feeBaseMsat: 8 }));
  updates.noteTheirs(bob.nodeId, update({ timestamp: NOW - 1 }));
  expect(updates.theirs(channel)).toMatchObject({ timestamp: NOW, feeBaseMsat: 8 });
  updates.stop();
  database.close();
});

it('takes the newest update, be it under the real id or our alias, and none under another id', () => {
  const { database, start } = setUp();
  const updates = start();
  updates.noteTheirs(bob.nodeId, update({ timestamp: 6, feeBaseMsat: 1 }, scid(16_300_000)));
  updates.noteTheirs(bob.nodeId, update({ timestamp: 5, feeBaseMsat: 2 }));
  expect(updates.theirs(channel)).toMatchObject({ feeBaseMsat: 1 });
  updates.noteTheirs(bob.nodeId, update({ timestamp: 7, feeBaseMsat: 3 }));
  updates.noteTheirs(bob.nodeId, update({ timestamp: 8, feeBaseMsat: 4 }, scid(101)));
  expect(updates.theirs(channel)).toMatchObject({ feeBaseMsat: 3 });
  updates.stop();
  database.close();
});
