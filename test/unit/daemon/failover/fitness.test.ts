import { expect, it } from 'vitest';
import { watchStart } from '../../../../src/daemon/failover/start-failover.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

it.each([
  [['waits for bitcoind', 'waits for bitcoind', 'waits for bitcoind'], 2],
  [['reads block 1', 'reads block 2', 'reads block 3'], 0],
])('offers the lead of a node that says %j, and is up then, %i times', async (steps, times) => {
  const [clock, said] = [new VirtualClock(), [...steps]];
  let offers = 0;
  const node = { startup: async () => said.shift() };
  const watching = watchStart(node, { clock, signal: new AbortController().signal }, async () => (offers += 1));
  await clock.run();
  await watching;
  expect(offers).toBe(times);
});
