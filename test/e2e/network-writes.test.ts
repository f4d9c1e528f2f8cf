import { Socket } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { nodes, stopAll, transports, until, type TestNode } from './network-node.ts';

afterEach(stopAll);
afterEach(() => void vi.restoreAllMocks());

it('writes once to the socket for a message over libp2p, and seldom to give the window back', async () => {
  const MESSAGES = 400;
  const [alice, bob] = (await nodes(2, transports.libp2p)) as [TestNode, TestNode];
  await alice.network.connect(bob.id, bob.address);
  await until(() => expect(bob.events).toHaveLength(1));
  const write = vi.spyOn(Socket.prototype, 'write');
  // Together the messages are larger than the largest window, so the last ones arrive only if it is given back.
  for (let sent = 0; sent < MESSAGES; sent++) {
    await new Promise<void>((resolve) => {
      bob.handlers.onMessage = () => resolve();
      alice.network.send(bob.id, [new Uint8Array(4_000)]);
    });
  }
  // The nodes' other protocols write a little too.
  expect(write.mock.calls.length).toBeGreaterThanOrEqual(MESSAGES);
  expect(write.mock.calls.length).toBeLessThan(1.5 * MESSAGES);
});
