import { describe, expect, it } from 'vitest';
import { makeRoom, type Guest } from '../../../../src/adapters/tcp/places.ts';

describe('a newcomer where every place is taken', () => {
  const guest = (nodeId: string, host: string): Guest => ({ nodeId, host });
  const isKept = (nodeId: string): boolean => nodeId.startsWith('kept');
  const crowd = ['a', 'b', 'c'].map((nodeId) => guest(nodeId, '203.0.113.1'));
  const guests = [
    guest('kept', '203.0.113.1'),
    guest('first', '203.0.113.2'),
    ...crowd,
    guest('kept too', '203.0.113.1'),
  ];

  it('with a channel takes the place of the latest stranger of the fullest host', () => {
    expect(makeRoom(guests, guest('kept as well', '203.0.113.1'), isKept)).toEqual({ isAdmitted: true, leaves: 'c' });
  });

  it('with a channel gets in where all others have channels too', () => {
    expect(makeRoom([guest('kept', '203.0.113.1')], guest('kept too', '203.0.113.1'), isKept)).toEqual({
      isAdmitted: true,
    });
  });

  it('without a channel takes the place of one from a host with more', () => {
    expect(makeRoom(guests, guest('new', '203.0.113.3'), isKept)).toEqual({ isAdmitted: true, leaves: 'c' });
    expect(makeRoom(guests, guest('new', '203.0.113.2'), isKept)).toEqual({ isAdmitted: true, leaves: 'c' });
  });

  it.each([
    ['from the fullest host', guests, '203.0.113.1'],
    ['from a host that would then be the fullest', guests.slice(0, 3), '203.0.113.3'],
    ['where all have channels', [guest('kept', '203.0.113.1')], '203.0.113.3'],
  ])('without a channel, %s, is refused', (_, present, host) => {
    expect(makeRoom(present, guest('new', host), isKept)).toEqual({ isAdmitted: false });
  });
});
