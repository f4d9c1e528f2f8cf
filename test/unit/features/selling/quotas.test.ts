import { expect, it } from 'vitest';
import { checkQuota, ORDER_QUOTA, reservationQuota } from '../../../../src/features/selling/quotas.ts';
import { defaultSelling } from '../../../../src/features/selling/settings.ts';

function admits(own: number, all: number, hasChannel = false, quota = reservationQuota(defaultSelling)): boolean {
  try {
    checkQuota(quota, { own, all }, hasChannel);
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

it.each([
  ['2 unpaid orders', 2, ORDER_QUOTA, true],
  ['12 reservations', 12, reservationQuota(defaultSelling), true],
  ['13 reservations', 13, reservationQuota(defaultSelling), false],
  [
    '100 reservations, if the setting is raised',
    100,
    reservationQuota({ ...defaultSelling, maxReservations: 400_000 }),
    true,
  ],
])('2,000 buyers without a channel each ask for %s', (_name, each, quota, fits) => {
  expect(admits(each - 1, 2_000 * each - 1, false, quota)).toBe(fits);
});
