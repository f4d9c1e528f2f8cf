import { describe, expect, it, vi } from 'vitest';
import { InboundRate } from '../../../../src/adapters/tcp/inbound-rate.ts';
import { Places } from '../../../../src/adapters/tcp/places.ts';
import { ReservedHandshakes } from '../../../../src/adapters/tcp/reserved-handshakes.ts';
import { Strangers } from '../../../../src/adapters/tcp/strangers.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';

const [HOME, ELSEWHERE] = ['203.0.113.1', '203.0.113.2'];
const isKept = (nodeId: string): boolean => nodeId.startsWith('kept');

describe('the places of unknown peers', () => {
  it('are neither taken nor made costlier by 2,000 channel peers', () => {
    const asked = vi.fn(isKept);
    const places = new Places(2, asked);
    const comes = (nodeId: string): boolean => places.comes({ nodeId, host: HOME }, () => expect.unreachable());
    for (let index = 0; index < 2_000; index++) expect(comes(`kept ${index}`)).toBe(true);
    asked.mockClear();
    expect(['a', 'b', 'c', 'kept'].map(comes)).toEqual([true, true, false, true]);
    expect(asked).toHaveBeenCalledTimes(6);
  });

  it('are freed by a peer that opens a channel, and shared among hosts', () => {
    const [kept, dropped] = [new Set<string>(), [] as string[]];
    const places = new Places(2, (nodeId) => kept.has(nodeId));
    const comes = (nodeId: string, host = HOME): boolean => places.comes({ nodeId, host }, () => dropped.push(nodeId));
    expect([comes('a'), comes('b'), comes('c')]).toEqual([true, true, false]);
    kept.add('b');
    expect([comes('c'), comes('d', ELSEWHERE), dropped]).toEqual([true, true, ['c']]);
  });
});

describe('while 64 silent hosts hold all handshakes', () => {
  function crowded() {
    const clock = new VirtualClock();
    const reserved = new ReservedHandshakes(clock, isKept);
    const strangers = new Strangers(new InboundRate(clock, defaultNetworkLimits), 64, reserved);
    const admitted = (host: string, attempts = 5): number =>
      Array.from({ length: attempts }).filter(() => strangers.comes({ destroy() {} }, host)).length;
    for (let index = 0; index < 64; index++) admitted(`198.51.100.${index}`, 1);
    return { reserved, admitted };
  }

  it('only the last host of a channel peer gets in', () => {
    const { reserved, admitted } = crowded();
    reserved.seen('unknown', ELSEWHERE);
    reserved.seen('kept', ELSEWHERE);
    reserved.seen('kept', HOME);
    reserved.dialled('kept', ELSEWHERE);
    expect([admitted(ELSEWHERE), admitted(HOME)]).toEqual([0, 2]);
  });

  it('1,000 channel peers of one host get in at once after a restart', () => {
    const { reserved, admitted } = crowded();
    for (let index = 0; index < 1_000; index++) reserved.dialled(`kept ${index}`, HOME);
    expect(admitted(HOME, 1_000)).toBe(1_000);
  });

  it('one channel does not buy unlimited handshakes', () => {
    const { reserved, admitted } = crowded();
    const rounds = Array.from({ length: 6 }, () => (reserved.seen('kept', HOME), admitted(HOME)));
    expect(rounds).toEqual([2, 2, 2, 2, 0, 0]);
  });
});
