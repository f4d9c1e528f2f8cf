import { once } from 'node:events';
import { createServer, connect, type AddressInfo } from 'node:net';

export interface Counts {
  requests: number;
  calls: number;
  bytes: number;
}

/** Passes a node's RPC connections on to bitcoind, and counts what they carry. Resolves with its own port. */
export async function countRpc(rpcPort: number, counts: Counts): Promise<number> {
  const server = createServer({ noDelay: true }, (node) => {
    const bitcoind = connect({ host: '127.0.0.1', port: rpcPort, noDelay: true });
    node.on('data', (data) => {
      const text = data.toString();
      counts.requests += text.split('POST / ').length - 1;
      counts.calls += text.split('"method"').length - 1;
    });
    bitcoind.on('data', (data) => void (counts.bytes += data.length));
    node.on('error', () => bitcoind.destroy()).pipe(bitcoind);
    bitcoind.on('error', () => node.destroy()).pipe(node);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return (server.address() as AddressInfo).port;
}
