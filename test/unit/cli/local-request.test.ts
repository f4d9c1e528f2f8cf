import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { ConnectionError } from '../../../src/api/errors.ts';
import { sendLocally } from '../../../src/cli/local-request.ts';
import { wasNeverSent } from '../../../src/sdk/client/transport.ts';

async function answerTo(response: string) {
  const server = createServer((socket) => socket.once('data', () => socket.end(response))).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return sendLocally({ url, token: 'ab' }, { method: 'POST', path: '/v1/payments', body: '{}' }, undefined);
}

it.each(['Content-Length: 4\r\n', ''])('reads a response with the header %j', async (header) => {
  expect(await answerTo(`HTTP/1.1 422 No\r\n${header}\r\n"ü"`)).toEqual({ status: 422, text: '"ü"' });
});

it.each([
  ['is missing', ''],
  ['ends within its head', 'HTTP/1.1 200 OK\r\n'],
  ['ends within its body', 'HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n{}'],
  ['is no HTTP', 'SSH-2.0\r\n\r\n'],
  ['is a redirect', 'HTTP/1.1 307 Go\r\nlocation: /\r\n\r\n'],
])('leaves open whether the node has acted if the response %s', async (_, response) => {
  const error = (await answerTo(response).catch((thrown: unknown) => thrown)) as ConnectionError;
  expect([error.code, wasNeverSent(error)]).toEqual(['unreachable', false]);
});
