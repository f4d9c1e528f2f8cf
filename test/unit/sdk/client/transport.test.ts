import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { send } from '../../../../src/sdk/client/transport.ts';

async function serve(listener: RequestListener = (_, response) => response.end()) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.unref()));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const ask = (method: string, protocol = 'http', signal?: AbortSignal) => {
    const url = `${protocol}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return send({ url, token: 'ab\n' }, { method, path: '/', body: undefined }, signal);
  };
  return { sockets, ask };
}

describe("the client's requests", () => {
  it('share a connection, which does not keep the process alive', async () => {
    const { sockets, ask } = await serve();
    // Other test files share this process, and may have left sockets.
    const holding = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPSocketWrap').length;
    const before = holding();
    for (const method of ['GET', 'POST', 'DELETE']) await ask(method);
    expect(sockets).toHaveLength(1);
    expect(holding()).toBeLessThanOrEqual(before);
  });

  it('take a token with the line break of its file', async () => {
    const { ask } = await serve((request, response) => response.end(request.headers.authorization));
    expect((await ask('GET')).text).toBe('Bearer ab');
  });

  it.each([
    ['GET', { status: 200 }, 3],
    ['POST', { code: 'unreachable' }, 2],
  ])('are repeated after a lost connection only if they read: %s', async (method, outcome, expected) => {
    let requests = 0;
    const { ask } = await serve((_, response) => (++requests === 2 ? response.destroy() : response.end()));
    await ask(method);
    expect(await ask(method).catch((error: unknown) => error)).toMatchObject(outcome);
    expect(requests).toBe(expected);
  });

  it('avoid a connection that ended while the program was blocked', async () => {
    const { sockets, ask } = await serve();
    await ask('POST');
    sockets[0]!.destroy();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
    expect((await ask('POST')).status).toBe(200);
  });

  it("reject with their signal's reason", async () => {
    const controller = new AbortController();
    const { ask } = await serve(() => controller.abort('enough'));
    await expect(ask('GET', 'http', controller.signal)).rejects.toBe('enough');
  });

  it('tell a server without TLS', async () => {
    const { ask } = await serve();
    await expect(ask('GET', 'https')).rejects.toThrow('does not speak https');
  });
});
