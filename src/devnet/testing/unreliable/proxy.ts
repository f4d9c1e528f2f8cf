/** Stands between apps and a node's API, so that apps in any language meet the faults. */
import { once } from 'node:events';
import { createServer, request, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { parseJson } from '../../../../protocols/json.ts';
import { contract, methodNames, type MethodName } from '../../../features/all/contract.ts';
import type { NodeFaults } from './node-faults.ts';
import { proxyStream } from './proxy-streams.ts';

export interface Proxy {
  readonly url: string;
  close(): Promise<void>;
}

interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly output?: unknown;
}

/** Paths without a field come first, as in the node's router: `/v1/invoices/hold` names no invoice. */
const ROUTES = methodNames
  .map((name) => ({ name, ...contract[name].http }))
  .toSorted((a, b) => Number(a.path.includes('{')) - Number(b.path.includes('{')))
  .map(({ name, method, path }) => ({
    name,
    pattern: new RegExp(`^${method} ${path.replace(/\{\w+\}/g, '[^/?]+')}(\\?|$)`),
  }));

const methodOf = ({ method, url }: IncomingMessage): MethodName | undefined =>
  ROUTES.find(({ pattern }) => pattern.test(`${method} ${url}`))?.name;

/** Listens on a free port of 127.0.0.1. The node checks tokens, hosts and origins as it does without a proxy. */
export async function startProxy(nodeUrl: string, faults: NodeFaults): Promise<Proxy> {
  const target = new URL(nodeUrl);
  const sockets = new Set<Socket>();
  const hangUp = (): void => sockets.forEach((socket) => socket.destroy());
  faults.on('hangUp', hangUp);

  const server = createServer((asked, response) => {
    answer(target, asked, response, faults).catch(() => response.destroy());
  });
  server.on('connection', (socket) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)));
  });
  server.on('upgrade', (asked, socket, head) => {
    socket.on('error', () => socket.destroy());
    const upgrade = { asked, socket, head, headers: headersFor(target, asked) };
    proxyStream(target, upgrade, faults).catch(() => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async close() {
      hangUp();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function answer(
  target: URL,
  asked: IncomingMessage,
  response: ServerResponse,
  faults: NodeFaults,
): Promise<void> {
  const name = methodOf(asked);
  const carry = (): Promise<HttpAnswer> => forward(target, asked, response);
  const answered = await (name === undefined ? carry() : faults.call(name, carry));
  if (answered === undefined) return void response.destroy();
  const { status, headers, output } = answered;
  const body = name === undefined || output === undefined ? answered.body : Buffer.from(JSON.stringify(output));
  const passed = Object.entries(headers).filter(([header]) => header !== 'transfer-encoding');
  // Clients repeat a request by themselves if a kept connection breaks, and whether one is kept depends on timing.
  response.writeHead(status, { ...Object.fromEntries(passed), connection: 'close', 'content-length': body.length });
  response.end(body);
}

async function forward(target: URL, asked: IncomingMessage, response: ServerResponse): Promise<HttpAnswer> {
  const options = { method: asked.method, path: asked.url, headers: headersFor(target, asked), agent: false };
  const sent = request(target, options);
  // The node stops waiting for a payment when its caller is gone.
  response.on('close', () => sent.destroy());
  const answered = await new Promise<IncomingMessage>((resolve, reject) => {
    asked.pipe(sent.on('response', resolve).on('error', reject));
  });
  const { statusCode: status = 0, headers } = answered;
  const body = await buffer(answered);
  return { status, headers, body, ...(status === 200 && { output: parseJson(body.toString()) }) };
}

/** Puts the node's own address where a request names the proxy. A foreign host or origin stays, and is refused. */
function headersFor(target: URL, { headers, socket }: IncomingMessage): IncomingHttpHeaders {
  const { host, origin } = headers;
  if (host !== `127.0.0.1:${socket.localPort}` && host !== `localhost:${socket.localPort}`) return headers;
  return { ...headers, host: target.host, ...(origin === `http://${host}` && { origin: target.origin }) };
}
