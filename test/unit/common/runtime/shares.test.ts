import { expect, it } from 'vitest';
import { SHARES, Shares } from '../../../../src/common/runtime/shares.ts';

function setUp() {
  const shares = new Shares<string>((peer) => peer.startsWith('kept'));
  /** Adds messages until the peer has to wait, and returns their number. */
  const fill = (peer: string, bytes = 1): number => {
    for (let count = 1; ; count++) {
      shares.add(peer, bytes);
      if (shares.waitFor(peer) !== undefined) return count;
    }
  };
  return { shares, fill };
}

it('a peer waits when it has many messages, or large ones', () => {
  const { fill } = setUp();
  expect([fill('kept 1'), fill('kept 2', 65_536)]).toEqual([SHARES.each.messages, 16]);
});

it('strangers that fill their sum take nothing from peers with channels, and leave each other one message', () => {
  const { fill } = setUp();
  expect(['a', 'b', 'c', 'kept'].map((peer) => fill(peer))).toEqual([256, 1, 1, 256]);
});

it('peers with channels also share a total limit', () => {
  const { fill } = setUp();
  expect(Array.from({ length: 10 }, (_, i) => fill(`kept ${i}`)).slice(7)).toEqual([256, 1, 1]);
});

it('a peer waits only for its own messages', async () => {
  const { shares, fill } = setUp();
  fill('a');
  fill('b');
  const resumed: string[] = [];
  for (const peer of ['a', 'b']) void shares.waitFor(peer)?.then(() => resumed.push(peer));
  shares.remove('b', 1);
  await Promise.resolve();
  expect(resumed).toEqual(['b']);
  shares.clear();
  await Promise.resolve();
  expect(resumed).toEqual(['b', 'a']);
  expect(fill('c')).toBe(256);
});
