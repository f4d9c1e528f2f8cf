import { describe, expect, it } from 'vitest';
import { gapsIn, unheardPolicies, type View } from '../../../../../src/devnet/cluster/foreign/lost-gossip.ts';

interface Line {
  /** Pairs such as `ab`, whose letters are the nodes. A pair is also its channel's id. */
  readonly channels: readonly string[];
  readonly hidden?: readonly string[];
  readonly offline?: readonly string[];
  /** Lists for a node what it lacks: a channel `ab`, the policy `ab/a` of one end, or the announcement `a`. */
  readonly lacks?: Readonly<Record<string, readonly string[]>>;
}

/** Returns the views of nodes that know everything but what `lacks` names. */
function viewsOf({ channels, hidden = [], offline = [], lacks = {} }: Line): View[] {
  const ids = [...new Set(channels.flatMap((pair) => pair.split('')))];
  return ids.map((id) => {
    const has = (fact: string): boolean => !lacks[id]?.includes(fact);
    const own = channels
      .filter((pair) => pair.includes(id))
      .map((pair) => ({
        nodeId: pair.replace(id, ''),
        shortChannelId: pair,
        state: 'normal',
        connection: offline.includes(pair) ? 'offline' : 'online',
        announced: !hidden.includes(pair),
      }));
    const graph = {
      nodes: ids.map((nodeId) => ({ nodeId, alias: has(nodeId) ? nodeId : undefined })),
      channels: channels
        .filter((pair) => !hidden.includes(pair) && has(pair))
        .map((pair) => {
          const [node1, node2] = pair;
          const [policy1, policy2] = [node1, node2].map((end) => (has(`${pair}/${end}`) ? {} : undefined));
          return { shortChannelId: pair, node1, node2, policy1, policy2 };
        }),
    };
    return { id, channels: own, graph } as unknown as View;
  });
}

const gapsOf = (line: Line): string[] =>
  [...gapsIn(viewsOf(line))].flatMap(([id, ends]) => ends.map(({ channel, owner }) => `${id}: ${channel} at ${owner}`));

const channels = ['ab', 'bc', 'cd'];

describe('the gaps in the gossip of a cluster', () => {
  it('are none if all know all, but for private channels', () => {
    expect(gapsOf({ channels, hidden: ['bc'] })).toEqual([]);
  });

  it.for(['cd', 'cd/c', 'cd/d', 'd'])('name both ends of the channel if a node lacks %s', (fact) => {
    expect(gapsOf({ channels, lacks: { a: [fact] } })).toEqual(['a: cd at c', 'a: cd at d']);
  });

  it('reach across a private channel, whose ends are peers too', () => {
    expect(gapsOf({ channels, hidden: ['bc'], lacks: { a: ['cd'] } })).toHaveLength(2);
  });

  it('leave out what gossip has no way to bring', () => {
    expect(gapsOf({ channels: ['ab', 'cd'], lacks: { a: ['cd'], d: ['ab'] } })).toEqual([]);
    expect(gapsOf({ channels, offline: ['bc'], lacks: { a: ['cd', 'bc'] } })).toEqual([]);
  });
});

describe('a policy must be announced again', () => {
  const unheard = (lacks: NonNullable<Line['lacks']>) => unheardPolicies(viewsOf({ channels, lacks }));

  it('if neither end has it, since only the ends are asked', () => {
    expect(unheard({ a: ['ab/b'], b: ['ab/b'] })).toEqual([{ channel: 'ab', owner: 'b' }]);
    expect(unheard({ a: ['ab'], b: ['ab/a'] })).toEqual([{ channel: 'ab', owner: 'a' }]);
  });

  it('not if the peer has it, nor before the channel is announced', () => {
    expect(unheard({ b: ['ab/b'] })).toEqual([]);
    expect(unheard({ a: ['ab'], b: ['ab'] })).toEqual([]);
  });
});
