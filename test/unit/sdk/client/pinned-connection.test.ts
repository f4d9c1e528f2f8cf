import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer as createSilentServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { fingerprintOf } from '../../../../src/adapters/tcp/fingerprint.ts';
import { ownCertificate } from '../../../../src/daemon/certificate.ts';
import { pinnedConnection } from '../../../../src/sdk/client/pinned-connection.ts';

let dataDir: string;
let server: Server;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-pinned-'));
});
afterEach(() => {
  server.close();
  rmSync(dataDir, { recursive: true });
});

async function connect(host: string, fingerprint: string, timeoutMs?: number): Promise<TLSSocket> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return new Promise((resolve, reject) => {
    pinnedConnection(fingerprint, timeoutMs)({ host, port }, (error, socket) =>
      error === null ? resolve(socket) : reject(error),
    );
  });
}

it.each([
  ['localhost', 'localhost'],
  ['127.0.0.1', false],
])('names the host %s to proxies as %s', async (host, servername) => {
  const credentials = ownCertificate(dataDir, [], Date.now());
  server = createServer(credentials);
  const accepted = once(server, 'secureConnection');
  const socket = await connect(host, fingerprintOf(credentials.cert));
  const [peer] = (await accepted) as [TLSSocket & { servername: string | false }];
  expect(peer.servername).toBe(servername);
  socket.destroy();
  peer.destroy();
});

it('gives up on a server that accepts the connection and says nothing', async () => {
  server = createSilentServer((socket) => socket.on('error', () => {}));
  await expect(connect('127.0.0.1', '00'.repeat(32), 20)).rejects.toThrow('no answer within 20 ms');
});
