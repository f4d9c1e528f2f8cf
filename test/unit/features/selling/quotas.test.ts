import { expect, it } from 'vitest';
import { checkQuota } from '../../../../src/features/selling/quotas.ts';

function admits(own: number, all: number, hasChannel = false): boolean {
  try {
    checkQuota('reservations', { own, all }, hasChannel);
    return true;
  } catch {
    return false;
  }
}

it('it takes 12,550 node ids to fill the places for reservations, and a peer with a channel still gets its own', () => {
  let [all, numIds] = [0, 0];
  for (; admits(0, all); numIds++) for (let own = 0; admits(own, all); own++) all++;
  expect([all, numIds]).toEqual([50_000, 12_550]);
  expect([admits(499, all, true), admits(500, all, true)]).toEqual([true, false]);
});
