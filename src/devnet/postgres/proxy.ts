import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface Proxy {
  readonly port: number;
  loses: 'nothing' | 'answers' | 'all';
  /** Ends the connections, whose streams have holes, and passes everything from now on. */
  heal(): void;
  close(): void;
}

/** Stands between one machine and a PostgreSQL on loopback, as the network and a floating address do. */
export async function startProxy(target: () => number): Promise<Proxy> {
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const upstream = connect(target(), '127.0.0.1');
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.add(from.setNoDelay());
      from.on('data', (bytes) => {
        if (proxy.loses === 'all' || (proxy.loses === 'answers' && from === upstream)) return;
        to.write(bytes);
      });
      from.on('error', () => {});
      from.on('close', () => {
        sockets.delete(from);
        to.destroy();
      });
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const proxy: Proxy = {
    port: (server.address() as AddressInfo).port,
    loses: 'nothing',
    heal() {
      for (const socket of sockets) socket.destroy();
      proxy.loses = 'nothing';
    },
    close() {
      proxy.heal();
      server.close();
    },
  };
  return proxy;
}
