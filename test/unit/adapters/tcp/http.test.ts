/** Makes requests to a server on loopback. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { get } from 'node:http';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { openSocket } from '../../../../src/adapters/tcp/dialer.ts';
import { readBody, withTls } from '../../../../src/adapters/tcp/http.ts';
import { selfSigned } from '../../../../src/daemon/self-signed.ts';

/** The server has a thread of its own, so that it can respond while the test's thread is busy. */
const SERVER = `
  const { parentPort, workerData } = require('node:worker_threads');
  const server = require('node:https').createServer(workerData, (_, response) => response.end('hello'));
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;

it('a request succeeds although the server could finish its part of the TLS handshake first', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = selfSigned(privateKey, ['shop.test'], Date.now());
  const workerData = { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
  const server = new Worker(SERVER, { eval: true, execArgv: [], workerData });
  onTestFinished(async () => void (await server.terminate()));
  const [port] = (await once(server, 'message')) as [number];

  const socket = await openSocket({ host: '127.0.0.1', port }, new AbortController().signal);
  const secured = withTls(socket, 'shop.test', cert);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  const [response] = await once(get({ createConnection: () => secured }), 'response');
  expect(String(await readBody(response as AsyncIterable<Buffer>, 100))).toBe('hello');
});
