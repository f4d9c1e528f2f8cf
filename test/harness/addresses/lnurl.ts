import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { bech32 } from '@scure/base';
import { onTestFinished } from 'vitest';

export const lnurlOf = (url: string): string => bech32.encode('lnurl', bech32.toWords(Buffer.from(url)), false);

/** Starts a server for plain HTTP on loopback, until the end of the test. What `answer` returns is sent as JSON. */
export async function startPlainWeb(answer: (url: URL, response: ServerResponse) => unknown) {
  const requests: URL[] = [];
  const server = createServer(async (request, response) => {
    const url = new URL(request.url ?? '', `http://${request.headers.host}`);
    requests.push(url);
    const json = await answer(url, response);
    if (json !== undefined) response.end(JSON.stringify(json));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { requests, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}
