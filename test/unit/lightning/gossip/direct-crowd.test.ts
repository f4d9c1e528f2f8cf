import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { DirectGossip, type Stake } from '../../../../src/lightning/gossip/direct-gossip.ts';
import { defaultGossipLimits as limits } from '../../../../src/lightning/gossip/limits.ts';

const MESSAGE = Uint8Array.of(1, 2);
const never = (): Promise<void> => new Promise(() => {});

/** Returns how many messages the peer sends before its link is paused. */
function untilPaused(direct: DirectGossip, peer: string): number {
  let sent = 0;
  while (direct.waitFor(peer) === undefined && direct.hear(MESSAGE, peer, never)) sent++;
  return sent;
}

it('each peer may have only a few messages waiting while very many do', () => {
  const direct = new DirectGossip({
    clock: new VirtualClock(0),
    limits,
    mayForward: () => true,
    stakeOf: () => 'none',
  });
  expect(Array.from({ length: 10 }, (_, i) => untilPaused(direct, `peer ${i}`)).slice(7)).toEqual([512, 16, 16]);
});

it('the link of a channel is paused late, and not while HTLCs are in flight', async () => {
  const clock = new VirtualClock(0);
  let stake: Stake = 'channel';
  const direct = new DirectGossip({ clock, limits, mayForward: () => true, stakeOf: () => stake });
  expect(untilPaused(direct, 'p')).toBe(limits.maxDirectPerKeptPeer);
  let isPaused = true;
  void direct.waitFor('p')?.then(() => (isPaused = false));
  await clock.run({ untilMs: 1_000 });
  expect(isPaused).toBe(true);
  stake = 'htlcs';
  await clock.run({ untilMs: 1_250 });
  expect([isPaused, direct.waitFor('p'), direct.hear(MESSAGE, 'p', never)]).toEqual([false, undefined, false]);
});
