import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { listenError } from '../tcp/listen-error.ts';

/**
 * Listens for connections that begin with BOLT 8's handshake. Their sockets are as `SocketPipe` needs them.
 * @throws NetworkError `listen_failed`
 */
export async function listenAt(address: NodeAddress, onSocket: (socket: Socket) => void): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, onSocket);
  // Without a listener, a later error would end the process.
  server.on('error', () => {});
  try {
    await once(server.listen({ host: address.host, port: address.port }), 'listening');
  } catch (error) {
    throw listenError([toHostPort(address)], error);
  }
  return server;
}

/** Returns where a server listens, with the actual port instead of port 0. */
export function addressOf(server: Server): NodeAddress | undefined {
  const address = server.address();
  if (address === null || typeof address === 'string') return undefined;
  return { type: address.family === 'IPv6' ? 'ipv6' : 'ipv4', host: address.address, port: address.port };
}
