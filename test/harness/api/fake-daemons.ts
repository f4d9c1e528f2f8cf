/** Daemons of one fake node, each with a real API server, whose roles and faults a test sets. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { FailoverInfo } from '../../../src/api/contract/failover.ts';
import { ApiError } from '../../../src/api/errors.ts';
import { startApiServer } from '../../../src/daemon/http/server.ts';
import { methodNames, type Api, type MethodName } from '../../../src/features/all/contract.ts';
import { exampleOutput, fakeNode, TOKEN, type FakeNode } from './fake-node.ts';

export const LEADER: FailoverInfo = {
  role: 'leader',
  name: 'berlin-1',
  leader: 'berlin-1',
  epoch: 3,
  position: 900,
  acknowledged: 900,
  lagRecords: 0,
  lagMs: 0,
  standbys: [{ name: 'berlin-2', lagRecords: 4 }],
};
export const STANDBY: FailoverInfo = {
  ...LEADER,
  role: 'standby',
  name: 'berlin-2',
  lagRecords: 4,
  lagMs: 200,
};
export const PAUSED: FailoverInfo = { ...STANDBY, role: 'paused', leader: undefined, problem: 'PostgreSQL is away' };

export interface FakeDaemon {
  readonly node: FakeNode;
  /** The address at which `freeze` and `kill` act. */
  readonly url: string;
  /** The server's own address, for a browser. */
  readonly directUrl: string;
  /** Returns the inputs of the calls of a method that the daemon has carried out. */
  inputsOf(name: MethodName): unknown[];
  become(failover: FailoverInfo): void;
  /** Connections are accepted and stay open, but nothing passes, as after SIGSTOP. */
  freeze(): void;
  kill(): void;
}

export async function fakeDaemon(first: FailoverInfo, methods: Partial<Api> = {}, token = TOKEN): Promise<FakeDaemon> {
  let failover = first;
  const node = fakeNode({ getinfo: async () => ({ ...exampleOutput('getinfo'), failover }), ...methods });
  const refuse = (): Promise<never> => Promise.reject(new ApiError('unavailable', 'not_leader', 'this is a standby'));
  const api = Object.fromEntries(
    methodNames.map((name) => [
      name,
      (...args: unknown[]) =>
        failover.role === 'leader' || name === 'getinfo' ? Reflect.apply(node.api[name], undefined, args) : refuse(),
    ]),
  ) as unknown as Api;
  const server = await startApiServer({
    api,
    events: node.events,
    metrics: async () => ({ contentType: 'text/plain', text: '' }),
    startup: async () => (failover.role === 'leader' ? undefined : 'is a standby'),
    token,
    limited: node.tokens,
    port: 0,
    version: '0.1.0',
    logger: node.logger,
  });
  const front = await frontOf(server.port);
  onTestFinished(async () => {
    front.kill();
    await server.close();
  });
  return {
    ...front,
    node,
    directUrl: server.url,
    inputsOf: (method) => node.calls.filter(({ name }) => name === method).map(({ input }) => input),
    become(next) {
      const raised = next.role !== 'leader';
      const hasChanged = raised !== (failover.role !== 'leader');
      failover = next;
      if (hasChanged) node.events.publish({ type: 'alarm', code: 'not_leader', message: 'role', raised, timeMs: 1 });
    },
  };
}

/** Passes connections on to a port, under the host name that the guard there expects. */
async function frontOf(port: number): Promise<Pick<FakeDaemon, 'url' | 'freeze' | 'kill'>> {
  const sockets = new Set<Socket>();
  let isFrozen = false;
  const server = createServer((outer) => {
    const inner = connect(port, '127.0.0.1');
    const host = `127.0.0.1:${outer.localPort}`;
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ] as const) {
      sockets.add(from);
      from.on('error', () => {}).on('close', () => isFrozen || to.destroySoon());
      from.on('data', (bytes) => {
        if (!isFrozen) to.write(bytes.toString('latin1').replace(host, `127.0.0.1:${port}`), 'latin1');
      });
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    freeze: () => void (isFrozen = true),
    kill() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
