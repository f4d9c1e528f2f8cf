/** A resolver and a web server on loopback, for tests of Lightning addresses. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer as createWebServer } from 'node:https';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { selfSigned } from '../../../src/daemon/self-signed.ts';
import { u16, wireName, wireRecord, type ZoneRecord } from './signed-zones.ts';

async function listening(server: Server): Promise<{ port: number; close(): void }> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => sockets.add(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Records of these types (DNAME, RRSIG, NSEC, NSEC3) may concern other names than their own. */
const ALWAYS = [39, 46, 47, 50];

/** Returns the answer to a question: the records of its name, and all that may prove them. */
export function answerTo(question: Buffer, records: readonly ZoneRecord[]): Buffer {
  const asked = question.subarray(12, question.indexOf(0, 12) + 5);
  const found = records.filter(
    ({ name, type }) => ALWAYS.includes(type) || wireName(name).equals(asked.subarray(0, -4)),
  );
  const head = [0, found.length === 0 ? 0x8183 : 0x8180, 1, found.length, 0, 0].map(u16);
  return Buffer.concat([...head, asked, ...found.map(wireRecord)]);
}

/** Starts a resolver over TCP. It stays silent where `answer` returns nothing. */
export const startResolver = (answer: (question: Buffer) => Buffer | undefined) =>
  listening(
    createServer((socket) =>
      socket.once('data', (bytes: Buffer) => {
        const message = answer(bytes.subarray(2));
        if (message !== undefined) socket.end(Buffer.concat([u16(message.length), message]));
      }),
    ),
  );

/** Starts a server for HTTPS under these names. What `answer` returns is sent as JSON. */
export async function startWeb(names: readonly string[], answer: (url: URL, response: ServerResponse) => unknown) {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = selfSigned(privateKey, names, Date.now());
  const requests: URL[] = [];
  const server = createWebServer(
    { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) },
    async (request, response) => {
      const url = new URL(request.url!, `https://${request.headers.host}`);
      requests.push(url);
      const json = await answer(url, response);
      if (json !== undefined) response.end(JSON.stringify(json));
    },
  );
  return { cert, requests, ...(await listening(server)) };
}
