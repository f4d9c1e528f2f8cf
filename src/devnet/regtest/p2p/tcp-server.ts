import { rmSync } from 'node:fs';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { encodeFrame } from '../../../../protocols/bitcoin/framing.ts';
import { hostLimit } from '../../../adapters/tcp/host-limit.ts';
import { BITCOIN_NETWORKS } from '../../../bitcoin/light/networks.ts';
import { withLoopback } from '../../../common/input/peer-address.ts';
import { listen, replaceFile } from '../server.ts';
import type { P2pNode } from './p2p-node.ts';

const PORT_FILE = 'p2pport';

/** These limits apply if other machines can connect. */
const MAX_CONNECTIONS = 512;
const MAX_CONNECTIONS_OF_A_HOST = 128;
/** A light node asks for headers every minute. One that has slept longer than this connects again. */
const IDLE_MS = 300_000;
/** One small request can ask for gigabytes of blocks. Beyond this sum, the peer that has read the least is dropped. */
export const MAX_UNSENT_BYTES = 128 * 1024 * 1024;

export interface P2pServer {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves a node over TCP on 127.0.0.1, and for other machines at `sharedHost`. With port 0, the system chooses one.
 * The folder's `p2pport` file has the port while the server runs. Rejects with `ChainPortInUseError`.
 */
export async function startP2pServer(
  node: P2pNode,
  port: number,
  folder: string,
  sharedHost?: string,
): Promise<P2pServer> {
  const isShared = sharedHost !== undefined;
  /** Each socket, with the function that ends its session at once. */
  const sockets = new Map<Socket, () => void>();
  const dropSlowest = (): void => {
    const all = [...sockets.keys()];
    if (all.reduce((sum, { writableLength }) => sum + writableLength, 0) <= MAX_UNSENT_BYTES) return;
    sockets.get(all.reduce((a, b) => (b.writableLength > a.writableLength ? b : a)))?.();
  };
  const accept = (socket: Socket): void => {
    const end = (): void => {
      sockets.delete(socket);
      socket.destroy();
      session.end();
    };
    const session = node.accept({
      send(message) {
        if (!socket.write(encodeFrame(BITCOIN_NETWORKS.regtest.magic, message)) && isShared) dropSlowest();
      },
      disconnect: end,
    });
    sockets.set(socket, end);
    if (isShared) socket.setTimeout(IDLE_MS, end);
    socket.on('data', (chunk: Buffer) => session.receive(chunk));
    socket.on('error', end).on('close', end);
  };
  const servers: Server[] = [];
  let ownPort = port;
  for (const host of withLoopback(sharedHost ?? '127.0.0.1')) {
    const server = createServer({ noDelay: true }, accept);
    if (isShared) server.on('connection', hostLimit(MAX_CONNECTIONS_OF_A_HOST)).maxConnections = MAX_CONNECTIONS;
    await listen(server, ownPort, host);
    ownPort = (server.address() as AddressInfo).port;
    servers.push(server);
  }
  const portFile = join(folder, PORT_FILE);
  replaceFile(portFile, `${ownPort}\n`);
  return {
    port: ownPort,
    async close() {
      rmSync(portFile, { force: true });
      for (const end of sockets.values()) end();
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    },
  };
}
