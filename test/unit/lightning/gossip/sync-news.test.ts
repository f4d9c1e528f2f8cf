// @module-tag long
import { describe, expect, it } from 'vitest';
import { range, setUp } from '../../../harness/gossip/sync-pair.ts';
import { announcement, GossipNode, keysOf, scid, START, update } from '../../../harness/graph/gossip.ts';

const [alice, bob] = [keysOf(1), keysOf(2)];

describe('what a sync finds', () => {
  it('is passed on, since its broadcast ends here as a duplicate', async () => {
    const { veteran, novice } = await setUp(0);
    await veteran.learn(scid(100), alice, bob);
    await novice.hear(update(scid(100), alice, bob));
    await novice.service.syncWith(veteran.keys.nodeId);
    expect(await novice.hear(announcement(scid(100), alice, bob))).toBe('ignore duplicate');
    await expect.poll(() => novice.published.length).toBe(3);
    const next = new GossipNode(7, { chain: novice.chain });
    for (const message of novice.published) await next.hear(message);
    expect([next.graph.policy(scid(100), 0), next.graph.policy(scid(100), 1)]).not.toContain(undefined);
  });

  it('is not passed on if it is a whole graph', async () => {
    const { veteran, novice } = await setUp(170);
    expect((await novice.service.syncWith(veteran.keys.nodeId)).accepted).toBeGreaterThan(500);
    expect(novice.published).toEqual([]);
  });
});

describe('a new channel after a long quiet', () => {
  /** Returns the seconds at which a node syncs in the minute after it has heard of the channel. */
  async function syncsAfterNews(limits = {}): Promise<number[]> {
    const node = new GossipNode(9, { limits });
    const newsMs = (START + 700) * 1_000;
    const seconds: number[] = [];
    node.peers.set('p', {
      async *onSyncRequest() {
        seconds.push((node.clock.now() - newsMs) / 1_000);
        yield range([]);
      },
    });
    node.service.peerConnected('p', true);
    await node.clock.run({ untilMs: newsMs });
    await node.learn(scid(100), alice, bob);
    await node.clock.run({ untilMs: newsMs + 60_000 });
    node.service.stop();
    return seconds.filter((second) => second >= 0);
  }

  it('shortens the pauses between syncs, which then grow again', async () => {
    expect(await syncsAfterNews()).toEqual([5, 10, 20, 40]);
  });

  it('does not where a sync costs much', async () => {
    expect(await syncsAfterNews({ syncIntervalMsPerChannel: 3_600_000 })).toEqual([]);
  });
});
