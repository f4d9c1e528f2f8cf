import { expect, it } from 'vitest';
import { letOthersWork } from '../../../../src/common/runtime/other-work.ts';
import { Timeline } from '../../../../src/devnet/playground/timeline.ts';
import { MeshClock } from '../../../../src/devnet/testing/simulated/clock.ts';

it('runs no timer while a node reads its journal page by page', async () => {
  const clock = new MeshClock();
  const order: unknown[] = [];
  const read = async (): Promise<void> => {
    for (let page = 0; page < 5; page++) await letOthersWork();
    order.push('read');
  };
  clock.setTimer(1, () => void read());
  clock.setTimer(2, () => order.push('timer'));
  await new Timeline(clock, (error) => order.push(error)).rush(() => order.length === 2);
  expect(order).toEqual(['read', 'timer']);
});
