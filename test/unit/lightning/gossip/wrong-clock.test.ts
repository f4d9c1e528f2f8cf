import { describe, expect, it } from 'vitest';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { Announcer, type AnnouncedChannel } from '../../../../src/lightning/gossip/announcer.ts';
import {
  announcement,
  CHAIN_HASH,
  FakeChain,
  GossipNode,
  keysOf,
  nodeAnnouncement,
  scid,
  START,
  update,
  type Keys,
} from '../../../harness/graph/gossip.ts';
import { SettableClock } from '../../../harness/settable-clock.ts';

const [alice, bob] = [1, 2].map(keysOf) as [Keys, Keys];
const CHANNEL = scid(100);
/** Of what Alice says. */
const DIRECTION = alice.nodeId < bob.nodeId ? 0 : 1;
const HOUR = 60 * 60;
const DAY = 24 * HOUR;

/**
 * Alice, whose clock is two days ahead, and who has told her channel with Bob and herself to a network whose clocks are
 * right.
 */
async function setUp() {
  const clock = new SettableClock(START * 1000);
  clock.aheadMs = 2 * DAY * 1000;
  const chain = new FakeChain();
  const node = new GossipNode(1, { chain, clock });
  const peer = new GossipNode(9, { chain });
  await node.learn(CHANNEL, bob, alice);
  chain.fund(CHANNEL, alice, bob);
  await peer.hear(announcement(CHANNEL, alice, bob));
  const start = (): Announcer =>
    new Announcer({
      self: alice.nodeId,
      chainHash: CHAIN_HASH,
      clock,
      sign: alice.sign,
      profile: () => ({ alias: 'alice', rgbColor: new Uint8Array(3), features: new Uint8Array(), addresses: [] }),
      lastPolicy: (shortChannelId, direction) => node.graph.policy(shortChannelId, direction),
      lastNodeAnnouncement: () => node.service.store.nodeAnnouncement(alice.nodeId),
      lastNodeTimestamp: () => node.service.store.nodeTimestamp(alice.nodeId),
      publish: (message) => node.service.publish(message),
      sendToPeer: () => expect.fail('the channel is announced'),
    });
  const announcer = start();
  announcer.setChannel(channel(1));
  announcer.announceNode();
  /** What the peer makes of all that Alice has published since the last call. */
  const heard = async (): Promise<string[]> => {
    await node.service.published();
    const verdicts: string[] = [];
    for (const message of node.published.splice(0))
      verdicts.push(`${decodeMessage(message).type}: ${await peer.hear(message)}`);
    return verdicts;
  };
  const pass = (seconds: number): void => {
    clock.advance(seconds * 1000);
    peer.clock.advance(seconds * 1000);
  };
  return { clock, node, peer, announcer, start, heard, pass };
}

const channel = (feeBaseMsat: number): AnnouncedChannel => ({
  shortChannelId: CHANNEL,
  peer: bob.nodeId,
  announced: true,
  isPublic: true,
  online: true,
  capacityMsat: 1_000_000n,
  maxHtlcValueInFlightMsat: 1_000_000n,
  policy: { cltvExpiryDelta: 40, feeBaseMsat, feeProportionalMillionths: 70, htlcMinimumMsat: 1n },
});

describe('a node whose clock was two days ahead', () => {
  it('is heard again with the first thing that it says after the clock was set right', async () => {
    const { clock, announcer, heard, peer } = await setUp();
    expect(await heard()).toEqual(['channel_update: ignore future', 'node_announcement: accept new']);
    clock.aheadMs = 0;
    announcer.setChannel(channel(2));
    announcer.announceNode();
    announcer.setChannel(channel(3));
    expect(await heard()).toEqual([
      'channel_update: accept new',
      'node_announcement: accept new',
      'channel_update: accept new',
    ]);
    expect(peer.graph.policy(CHANNEL, DIRECTION)).toMatchObject({ timestamp: START + 1, feeBaseMsat: 3 });
  });

  it('repeats what nobody has taken, within the hour or after a restart', async () => {
    for (const isRestarted of [false, true]) {
      const { clock, announcer, start, heard, pass } = await setUp();
      await heard();
      clock.aheadMs = 0;
      if (isRestarted) {
        announcer.stop();
        start().setChannel(channel(1));
      } else {
        pass(HOUR);
      }
      expect(await heard()).toEqual(['channel_update: accept new']);
      pass(HOUR);
      expect(await heard()).toEqual([]);
    }
  });

  it('says it once more to those who have taken it, as soon as everyone takes what is later', async () => {
    const { clock, heard, pass, node, peer } = await setUp();
    await heard();
    const told = node.graph.policy(CHANNEL, DIRECTION)?.timestamp ?? 0;
    clock.aheadMs = 0;
    pass(HOUR);
    await heard();
    pass(DAY + HOUR);
    expect(await heard()).toEqual(['channel_update: accept new']);
    expect(peer.graph.policy(CHANNEL, DIRECTION)?.timestamp).toBe(told + 1);
  });

  it('learns again what others say, though it has taken something later', async () => {
    const { clock, node } = await setUp();
    const late = { timestamp: START + 2 * DAY };
    expect(await node.hear(update(CHANNEL, bob, alice, late))).toBe('accept new');
    clock.aheadMs = 0;
    expect(await node.hear(update(CHANNEL, bob, alice, { timestamp: START + 1 }))).toBe('accept new');
    expect(await node.hear(update(CHANNEL, bob, alice))).toBe('ignore stale');
    expect(await node.hear(update(CHANNEL, bob, alice, late))).toBe('ignore future');
    expect(await node.hear(nodeAnnouncement(bob))).toBe('accept new');
  });

  it('asks peers for what it knows from the future, and for nothing that is from there', async () => {
    const { clock, node, peer } = await setUp();
    await node.hear(update(CHANNEL, bob, alice, { timestamp: START + 2 * DAY }));
    clock.aheadMs = 0;
    for (const end of [
      [alice, bob],
      [bob, alice],
    ] as const)
      await peer.hear(update(CHANNEL, ...end, { timestamp: START + 5 }));
    node.peers.set('p', peer.service);
    peer.peers.set('n', node.service);
    // The announcement of Alice's node, of which BOLT 7 only wants that it is later than the last.
    expect(await peer.service.syncWith('n')).toMatchObject({ requested: 1, accepted: 1 });
    expect(await node.service.syncWith('p')).toMatchObject({ accepted: 2 });
  });
});
