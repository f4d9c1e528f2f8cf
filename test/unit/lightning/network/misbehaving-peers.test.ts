import { beforeEach, describe, expect, it } from 'vitest';
import { MisbehavingPeers } from '../../../../src/lightning/network/misbehaving-peers.ts';
import { SettableClock } from '../../../harness/settable-clock.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;

let clock: SettableClock;
let misbehavingPeers: MisbehavingPeers;
let told: string[];

beforeEach(() => {
  clock = new SettableClock(1e12);
  told = [];
  misbehavingPeers = new MisbehavingPeers({ clock, onDistrusted: (nodeId) => told.push(nodeId) });
});

function lie(times: number, nodeId = 'mallory'): void {
  for (let i = 0; i < times; i++) misbehavingPeers.recordInvalid(nodeId);
}

describe('a peer that sends false gossip', () => {
  it('is not heard for ten minutes after the third lie, which is told once', () => {
    lie(2);
    expect(misbehavingPeers.isDistrusted('mallory')).toBe(false);
    lie(3);
    expect(told).toEqual(['mallory']);
    clock.advance(10 * MINUTE - 1);
    expect(misbehavingPeers.isDistrusted('mallory')).toBe(true);
    expect(misbehavingPeers.isDistrusted('alice')).toBe(false);
    clock.advance(1);
    expect(misbehavingPeers.isDistrusted('mallory')).toBe(false);
  });

  it('stays distrusted for longer if it goes on', () => {
    lie(3);
    clock.advance(9 * MINUTE);
    lie(1);
    clock.advance(9 * MINUTE);
    expect(misbehavingPeers.isDistrusted('mallory')).toBe(true);
    expect(told).toEqual(['mallory']);
  });

  it('is forgiven a lie now and then', () => {
    for (let i = 0; i < 100; i++) {
      lie(1);
      clock.advance(45 * SECOND);
    }
    expect(told).toEqual([]);
  });

  it('is heard again, and its lies are forgotten, though they were told while the clock was two days ahead', () => {
    clock.aheadMs = 2 * 24 * 60 * MINUTE;
    lie(3);
    lie(1, 'alice');
    clock.aheadMs = 0;
    expect(misbehavingPeers.isDistrusted('mallory')).toBe(false);
    lie(1, 'alice');
    expect(misbehavingPeers.isDistrusted('alice')).toBe(false);
  });

  it('is refused only where that is asked for, and no longer than it is distrusted', () => {
    lie(3);
    expect(misbehavingPeers.isRefused('mallory')).toBe(false);
    misbehavingPeers.refuse('mallory', true);
    lie(1);
    expect(misbehavingPeers.isRefused('mallory')).toBe(true);
    clock.advance(10 * MINUTE);
    expect(misbehavingPeers.isRefused('mallory')).toBe(false);
    // Distrusted anew, it is for whoever asked to say it again.
    lie(3);
    expect(told).toEqual(['mallory', 'mallory']);
    expect(misbehavingPeers.isRefused('mallory')).toBe(false);
    misbehavingPeers.refuse('alice', true);
    expect(misbehavingPeers.isRefused('alice')).toBe(false);
  });
});
