import { expect, it } from 'vitest';
import { isWorkWaiting, letOthersWork } from '../../../../src/common/runtime/other-work.ts';

it('lets other tasks go first in Node.js, and goes on at once in a browser', async () => {
  const order: string[] = [];
  const inNode = letOthersWork().then(() => order.push('Node.js'));
  expect(isWorkWaiting()).toBe(true);
  const { setImmediate } = globalThis;
  Reflect.deleteProperty(globalThis, 'setImmediate');
  const inBrowser = letOthersWork().then(() => order.push('browser'));
  Object.assign(globalThis, { setImmediate });
  await Promise.all([inNode, inBrowser]);
  expect(order).toEqual(['browser', 'Node.js']);
});
