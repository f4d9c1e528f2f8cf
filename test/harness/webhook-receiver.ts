/** A receiver of webhooks on loopback, which checks each request with the library of Standard Webhooks. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';
import { onTestFinished } from 'vitest';
import type { WebhookPayload } from '../../src/sdk/client/client.ts';

export interface Posted {
  readonly path: string | undefined;
  readonly headers: Record<string, string>;
  readonly body: string;
}

export interface Receiver {
  readonly url: string;
  readonly requests: Posted[];
  /** A test replaces this to make the receiver misbehave. */
  answer: (response: ServerResponse) => void;
  /** Counts the connections that the sender still holds. */
  readonly connections: { open: number };
  /** Returns the payloads of all requests. Throws if a signature is wrong. */
  verified(secret: string): WebhookPayload[];
}

export const status =
  (code: number) =>
  (response: ServerResponse): void =>
    void response.writeHead(code).end();

export async function startReceiver(): Promise<Receiver> {
  const requests: Posted[] = [];
  const connections = { open: 0 };
  const server = createServer(async (request, response) => {
    // A node that is killed may leave a request unfinished.
    const body = await text(request).catch(() => undefined);
    if (body === undefined) return;
    requests.push({ path: request.url, headers: request.headers as Record<string, string>, body });
    receiver.answer(response);
  });
  server.on('connection', (socket) => {
    connections.open += 1;
    socket.on('close', () => (connections.open -= 1));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const receiver: Receiver = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`,
    requests,
    connections,
    answer: status(204),
    verified: (secret) =>
      requests.map(({ body, headers }) => new Webhook(secret).verify(body, headers) as WebhookPayload),
  };
  return receiver;
}
