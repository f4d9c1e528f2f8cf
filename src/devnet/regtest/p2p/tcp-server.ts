import { rmSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { encodeFrame } from '../../../../protocols/bitcoin/framing.ts';
import { BITCOIN_NETWORKS } from '../../../bitcoin/light/networks.ts';
import { listen, replaceFile } from '../server.ts';
import type { P2pNode } from './p2p-node.ts';

const PORT_FILE = 'p2pport';

export interface P2pServer {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves a node over TCP on 127.0.0.1. With port 0, the system chooses one. The folder's `p2pport` file has the port
 * while the server runs. Rejects with `ChainPortInUseError`.
 */
export async function startP2pServer(node: P2pNode, port: number, folder: string): Promise<P2pServer> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    const session = node.accept({
      send: (message) => void socket.write(encodeFrame(BITCOIN_NETWORKS.regtest.magic, message)),
      disconnect: () => void socket.destroy(),
    });
    sockets.add(socket);
    socket.on('data', (chunk: Buffer) => session.receive(chunk));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      sockets.delete(socket);
      session.end();
    });
  });
  await listen(server, port);
  const address = server.address() as AddressInfo;
  const portFile = join(folder, PORT_FILE);
  replaceFile(portFile, `${address.port}\n`);
  return {
    port: address.port,
    close: () =>
      new Promise((resolve) => {
        rmSync(portFile, { force: true });
        server.close(() => resolve());
        for (const socket of sockets) socket.destroy();
      }),
  };
}
