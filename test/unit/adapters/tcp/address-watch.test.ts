// @module-tag long
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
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

// Only Linux has further loopback addresses without a setup.
it.skipIf(process.platform !== 'linux')(
  'ends only the connections of an address that is not the only way out',
  async () => {
    const addresses = new Set(['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4']);
    const watch = new AddressWatch(() => [...addresses]);
    const sockets: Socket[] = [];
    onTestFinished(() => {
      watch.stop();
      for (const socket of sockets) socket.destroy();
    });
    /** Returns both ends of a new connection. */
    async function link(localAddress: string, host: string): Promise<[Socket, Socket]> {
      const server = createServer().listen(0, host);
      await once(server, 'listening');
      const dialled = connect({ host, localAddress, port: (server.address() as AddressInfo).port });
      const [[accepted]] = await Promise.all([once(server, 'connection'), once(dialled, 'connect')]);
      server.close();
      sockets.push(dialled, accepted);
      return [dialled, accepted];
    }
    const lose = (address: string): string | undefined => (addresses.delete(address), watch.lostAddress());
    const [[temporary], [lasting], [bitcoind]] = [
      await link('127.0.0.2', '127.0.0.1'),
      await link('127.0.0.3', '127.0.0.1'),
      await link('127.0.0.1', '127.0.0.1'),
    ];
    // The owner's browser comes over a VPN.
    const [browser, dashboard] = await link('127.0.0.1', '127.0.0.4');
    watch.lostAddress();
    expect([lose('127.0.0.4'), dashboard.destroyed]).toEqual([undefined, true]);
    browser.destroy();
    await once(browser, 'close');
    expect([lose('127.0.0.2'), temporary.destroyed, lasting.destroyed]).toEqual([undefined, true, false]);
    expect([lose('127.0.0.3'), lasting.destroyed, bitcoind.destroyed]).toEqual(['127.0.0.3', true, false]);
  },
);
