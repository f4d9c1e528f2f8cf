import { expect, it } from 'vitest';
import { nextDoubt, type DoubtState } from '../../../../machines/doubt/doubt.machine.ts';

const states: DoubtState[] = ['crashed', 'unconfirmed', 'awaitingPeer', 'suspect'];

it.each([
  ['peerAgrees', states],
  ['ownerConfirms', states],
  ['settled', states],
  ['ownerCloses', ['crashed', 'unconfirmed', 'awaitingPeer']],
  ['peerAsksToClose', ['crashed', 'unconfirmed', 'awaitingPeer']],
  ['towerAgrees', ['crashed', 'unconfirmed']],
  ['nobodyObjects', ['crashed']],
  ['processCrashed', []],
] as const)('%s verifies the stored state only from %j', (type, verified) => {
  expect(states.filter((state) => nextDoubt(state, { type }) === 'trusted')).toEqual(verified);
});

it('risks a possibly stale commitment for a tenth of the capacity, but never against evidence', () => {
  const risking = (stakeSat: bigint) =>
    states.filter((state) => nextDoubt(state, { type: 'broadcast', stakeSat, capacitySat: 1_000n }) === 'trusted');
  expect([risking(99n), risking(100n)]).toEqual([[], ['crashed', 'unconfirmed', 'awaitingPeer']]);
});
