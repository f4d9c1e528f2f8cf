import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import { startPublicServer } from '../../../src/daemon/public/public-server.ts';
import { remoteAccess } from '../../../src/daemon/run-daemon.ts';
import { exampleOutput, fakeNode, serve } from '../../harness/api/fake-node.ts';

type Startup = () => Promise<string | undefined>;

/** Sends a request as it is written, and resolves with the whole answer. */
type Ask = (head: string) => Promise<string>;

const asking =
  (port: number, isTls = false): Ask =>
  async (head) => {
    const place = { host: '127.0.0.1', port };
    const socket = isTls ? connectTls({ ...place, rejectUnauthorized: false }) : connect(place);
    socket.write(`${head}\r\nConnection: close\r\n\r\n`);
    return (await socket.toArray()).join('');
  };

async function api(startup: Startup, isTls: boolean): Promise<Ask> {
  const node = fakeNode({ getinfo: async () => ({ ...exampleOutput('getinfo'), startup: await startup() }) });
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-ready-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const settings = { listen: ['127.0.0.1:0'], names: [], certificateFile: undefined, keyFile: undefined };
  const remote = await remoteAccess({ remote: settings, dataDir }, systemClock);
  const server = await serve(node, undefined, 0, remote, ['https://shop.example']);
  onTestFinished(() => server.close());
  return asking(isTls ? Number(server.remote?.addresses[0]?.split(':')[1]) : server.port, isTls);
}

const ports: Readonly<Record<string, (startup: Startup) => Promise<Ask>>> = {
  'the local port': (startup) => api(startup, false),
  'the port for other machines': (startup) => api(startup, true),
  async 'the public port'(startup) {
    const settings = { listen: '127.0.0.1:0', behindProxy: false, routers: [] };
    const server = await startPublicServer({ ...settings, startup, logger: { error() {} }, clock: systemClock });
    onTestFinished(() => server.close());
    return asking(server.port);
  },
};

/** HAProxy sends the first two, nginx the name of its upstream, and Kubernetes and cloud load balancers an address. */
const CHECKS = [
  'OPTIONS /ready HTTP/1.0',
  'GET /ready HTTP/1.0',
  'GET /ready HTTP/1.1\r\nHost: runnel_backend',
  'GET /ready HTTP/1.1\r\nHost: 10.1.2.3:9738\r\nUser-Agent: kube-probe/1.31',
  'HEAD /ready?from=balancer HTTP/1.1\r\nHost: [fd00::1]',
];

describe.each(Object.entries(ports))('/ready on %s', (_, start) => {
  it('answers every health check by whether the node is up, and says nothing else', async () => {
    let doing: string | undefined;
    const ask = await start(async () => doing);
    for (const check of CHECKS) expect(await ask(check), check).toMatch(/^HTTP\/1.1 200 /);
    doing = 'waits for a secret host';
    for (const check of CHECKS) expect(await ask(check), check).toMatch(/^HTTP\/1.1 503 /);
    const answer = await ask('GET /ready HTTP/1.0');
    expect(answer).toMatch(/\r\n\r\n\{"ready":false\}$/);
    expect(answer).not.toMatch(/secret/);
  });

  it('is not ready if the node cannot say, and opens no other path', async () => {
    const ask = await start(() => Promise.reject(new Error('broken')));
    expect(await ask('GET /ready HTTP/1.0')).toMatch(/^HTTP\/1.1 503 /);
    for (const line of ['GET /v1/info', 'GET /openapi.json', 'GET /ready/../metrics', 'POST /ready'])
      expect(await ask(`${line} HTTP/1.1\r\nHost: evil.example`), line).toMatch(/^HTTP\/1.1 40[345] /);
  });
});
