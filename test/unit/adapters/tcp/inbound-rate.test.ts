import { describe, expect, it } from 'vitest';
import { InboundRate, isNeighbour } from '../../../../src/adapters/tcp/inbound-rate.ts';
import { hostOf } from '../../../../src/common/runtime/ip-address.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';

describe('a host', () => {
  const cases: Record<string, string> = {
    '203.0.113.5': '203.0.113.5',
    '::ffff:203.0.113.5': '203.0.113.5',
    '::FFFF:203.0.113.5': '203.0.113.5',
    '2001:db8:1:2:3:4:5:6': '2001:db8:1:2',
    '2001:db8:1:2::1': '2001:db8:1:2',
    '2001:db8::1': '2001:db8:0:0',
    '2001::1:2:3:4:5:6': '2001:0:1:2',
    '::1': '0:0:0:0',
    'fe80::1%eth0': 'fe80:0:0:0',
    '': '',
  };

  it.each(Object.entries(cases))('that is %s counts as %s', (address, host) => expect(hostOf(address)).toBe(host));
});

describe('a neighbour', () => {
  it.each([
    '10.1.2.3',
    '172.31.255.255',
    '192.168.0.1',
    '169.254.1.1',
    '100.64.0.1',
    '::ffff:10.1.2.3',
    'fd12::1',
    'fe80::1%eth0',
  ])('is %s', (address) => {
    expect(isNeighbour(address)).toBe(true);
  });

  it.each([
    '172.32.0.1',
    '100.128.0.1',
    '203.0.113.5',
    '::ffff:203.0.113.5',
    '2001:db8::1',
    '127.0.0.1',
    'example.com',
    '',
  ])('is not %s', (address) => {
    expect(isNeighbour(address)).toBe(false);
  });
});

describe('the connections that a host may make', () => {
  const clock = new VirtualClock();
  const admitted = (rate: InboundRate, address: string): number =>
    Array.from({ length: 200 }, () => rate.admits(address)).filter(Boolean).length;

  it.each([
    ['127.0.0.1', 64, 64],
    ['127.0.0.9', 64, 64],
    ['::ffff:127.0.0.1', 64, 64],
    ['::1', 64, 64],
    ['192.168.0.5', 64, 16],
    ['::ffff:172.17.0.1', 64, 16],
    ['fd00::1', 64, 16],
    ['203.0.113.5', 64, 8],
    ['2001:db8::1', 64, 8],
    ['::2', 64, 8],
    ['', 64, 8],
  ])('are, of %s, %i at once and %i a second', (address, burst, perSecond) => {
    const rate = new InboundRate(clock, defaultNetworkLimits);
    expect(admitted(rate, address)).toBe(burst);
    clock.advance(1_000);
    expect(admitted(rate, address)).toBe(perSecond);
  });

  it('are counted apart from those of other hosts', () => {
    const rate = new InboundRate(clock, defaultNetworkLimits);
    admitted(rate, '203.0.113.5');
    expect(admitted(rate, '203.0.113.6')).toBe(64);
  });
});
