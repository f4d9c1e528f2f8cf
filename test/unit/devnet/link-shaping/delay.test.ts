import { describe, expect, it } from 'vitest';
import { LinkDelay, PACKET_BYTES } from '../../../../src/devnet/link-shaping/delay.ts';
import { LinkPlan, linkStateSchema } from '../../../../src/devnet/link-shaping/plan.ts';
import {
  linkProfiles,
  profileNames,
  profileOf,
  shapeOf,
  shapeText,
} from '../../../../src/devnet/link-shaping/shape.ts';
import type { ShapeSettings } from '../../../../src/devnet/link-shaping/shape.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';

/** Returns how long each of 4,000 messages takes, if they are sent at this interval. */
function delaysOf(settings: ShapeSettings, bytes: number, intervalMs: number): number[] {
  const random = new Seeded('delays');
  const delay = new LinkDelay(() => random.next());
  const sentMs = Array.from({ length: 4_000 }, (_, index) => index * intervalMs);
  return sentMs.map((atMs) => delay.arrivalMs(shapeOf(settings), atMs, bytes) - atMs);
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value) / values.length;

describe('the delay of a link', () => {
  it('spreads around the latency by the jitter', () => {
    const delays = delaysOf({ latencyMs: 150, jitterMs: 40 }, 100, 1_000);
    expect([Math.min(...delays), mean(delays), Math.max(...delays)].map(Math.round)).toEqual([110, 150, 190]);
  });

  it('lets no message overtake another, and none arrive before it left', () => {
    const delays = delaysOf({ latencyMs: 10, jitterMs: 500, stall: 0.1 }, 100, 3);
    const arrivals = delays.map((delayMs, index) => Math.round(3 * index + delayMs));
    expect(arrivals).toEqual([...arrivals].sort((a, b) => a - b));
    expect(Math.min(...delaysOf({ jitterMs: 500 }, 100, 1_000))).toBe(0);
  });

  it('queues what exceeds the bandwidth, and saves none up', () => {
    expect(delaysOf({ latencyMs: 5, kbps: 80 }, 1_000, 0).slice(0, 3)).toEqual([105, 205, 305]);
    expect(delaysOf({ latencyMs: 5, kbps: 80 }, 1_000, 500).slice(0, 3)).toEqual([105, 105, 105]);
  });

  it('stalls by the packet', () => {
    const stalled = (bytes: number): number => mean(delaysOf({ stall: 0.1, stallMs: 1 }, bytes, 10));
    expect(stalled(100)).toBeCloseTo(0.1, 1);
    expect(stalled(10 * PACKET_BYTES)).toBeCloseTo(1 - 0.9 ** 10, 1);
    expect(new Set(delaysOf({ stall: 1 }, 1, 5_000))).toEqual(new Set([1_000]));
  });
});

describe('shapes', () => {
  it('are known by their profile until a figure differs', () => {
    expect(profileNames.map((profile) => profileOf(shapeOf({ profile })))).toEqual(profileNames);
    expect(shapeText(linkProfiles.tor)).toBe('tor: 400 ± 150 ms, 1% stall for 2000 ms, 2000 kbit/s');
    expect(shapeText(shapeOf({ profile: 'tor', jitterMs: 0, stall: 0.07, kbps: 0 }))).toBe(
      '400 ms, 7% stall for 2000 ms',
    );
  });
});

describe('a plan of links', () => {
  const names = ['alice', 'bob', 'carol', 'dave'];

  it('makes one more group of the nodes that a partition does not name', () => {
    const plan = new LinkPlan(() => names);
    plan.partition([['alice', 'bob']]);
    expect(plan.list().map(({ a, b }) => `${a} ${b}`)).toEqual(['alice carol', 'alice dave', 'bob carol', 'bob dave']);
  });

  it('lets one link differ from all others, until all get a new shape', () => {
    const plan = new LinkPlan(() => names);
    plan.shapeAll({ profile: 'tor' });
    plan.shape('bob', 'alice', {});
    expect([plan.lane('alice', 'bob').shape, plan.lane('bob', 'erin').shape]).toEqual([undefined, linkProfiles.tor]);
    plan.shapeAll({ profile: 'lan' });
    expect(plan.lane('alice', 'bob').shape).toEqual(linkProfiles.lan);
  });

  it('comes back from JSON as it was, and keeps its shapes when it heals', () => {
    const [plan, copy] = [new LinkPlan(() => names), new LinkPlan(() => names)];
    plan.shape('alice', 'bob', { profile: 'mobile' });
    plan.cut('bob', 'alice', true);
    plan.cut('carol', 'dave');
    const { state } = plan;
    const before = plan.list();
    plan.heal();
    copy.restore(linkStateSchema.parse(JSON.parse(JSON.stringify(state))));
    expect(copy.list()).toEqual(before);
    expect([copy.lane('bob', 'alice').isMuted, copy.lane('alice', 'bob').isMuted]).toEqual([true, false]);
    expect(plan.list()).toEqual([{ a: 'alice', b: 'bob', isCut: false, shape: linkProfiles.mobile }]);
  });
});
