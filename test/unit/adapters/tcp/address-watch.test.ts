import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { AddressWatch } from '../../../../src/adapters/tcp/address-watch.ts';

it('tells of a lost address only if an open connection uses it', async () => {
  let addresses = ['127.0.0.1'];
  const watch = new AddressWatch(() => addresses);
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => {
    watch.stop();
    server.close();
  });
  const lostWith = (...now: string[]): string | undefined => {
    addresses = now;
    return watch.lostAddress();
  };
  await once(server, 'listening');
  expect([lostWith('127.0.0.1'), lostWith(), lostWith('127.0.0.1')]).toEqual([undefined, undefined, undefined]);
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  // A container's interface comes and goes.
  expect([lostWith('127.0.0.1', '172.17.0.1'), lostWith('127.0.0.1')]).toEqual([undefined, undefined]);
  expect([lostWith('192.0.2.7'), lostWith('192.0.2.7')]).toEqual(['127.0.0.1', undefined]);
  socket.destroy();
});
