import { createServer, type Server, type Socket } from 'node:net';
import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { listenAt, listenError } from '../tcp/listen.ts';

/**
 * Listens for connections that begin with BOLT 8's handshake. Their sockets are as `SocketPipe` needs them.
 * @throws NetworkError `listen_failed`
 */
export async function openServer(
  address: NodeAddress,
  onSocket: (socket: Socket) => void,
  addresses: readonly NodeAddress[] = [],
): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, onSocket);
  // Without a listener, a later error would end the process.
  server.on('error', () => {});
  try {
    await listenAt(server, address, addresses);
  } catch (error) {
    throw listenError([address], error);
  }
  return server;
}

/** Returns where a server listens, with the actual port instead of port 0. */
export function addressOf(server: Server): NodeAddress | undefined {
  const address = server.address();
  if (address === null || typeof address === 'string') return undefined;
  return { type: address.family === 'IPv6' ? 'ipv6' : 'ipv4', host: address.address, port: address.port };
}
