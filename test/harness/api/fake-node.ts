/**
 * A node that answers each method of the API with the contract's own example, for tests of what stands in front of the
 * node.
 */
import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { createLogger } from '../../../src/adapters/process/pino-logger.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { EventHub } from '../../../src/api/events.ts';
import { TokenStore } from '../../../src/api/tokens/token-store.ts';
import type { Token } from '../../../src/api/tokens/token.ts';
import type { Hangup } from '../../../src/common/hangup.ts';
import type { Logger } from '../../../src/common/logging.ts';
import { systemClock, type Clock } from '../../../src/common/runtime/clock.ts';
import { startApiServer, type ApiServer } from '../../../src/daemon/http/server.ts';
import type { RemoteAccess } from '../../../src/daemon/http/tls-listeners.ts';
import { contract, methodNames, type Api, type MethodName } from '../../../src/features/all/contract.ts';

export const TOKEN = 'a1'.repeat(32);

export interface FakeNode {
  readonly api: Api;
  readonly events: EventHub;
  readonly tokens: TokenStore;
  /** What was asked, in order. */
  readonly calls: { name: MethodName; input: unknown; caller?: number }[];
  /** What the daemon logged, as JSON lines. */
  log: string;
  readonly logger: Logger;
}

export function exampleOutput<Name extends MethodName>(name: Name): Awaited<ReturnType<Api[Name]>> {
  return z.decode(contract[name].output as z.ZodType, contract[name].example.output) as Awaited<ReturnType<Api[Name]>>;
}

export function fakeNode(overrides: Partial<Api> = {}): FakeNode {
  const calls: FakeNode['calls'] = [];
  const api = Object.fromEntries(
    methodNames.map((name) => [
      name,
      async (input: never, caller?: Token, hangup?: Hangup) => {
        calls.push({ name, input, ...(caller && { caller: caller.id }) });
        const override = overrides[name];
        return override === undefined ? exampleOutput(name) : override(input, caller, hangup);
      },
    ]),
  ) as unknown as Api;
  const fake: FakeNode = {
    api,
    events: new EventHub(),
    tokens: new TokenStore({ database: openDatabase({ path: ':memory:' }), clock: systemClock, randomBytes }),
    calls,
    log: '',
    logger: createLogger({ level: 'debug', format: 'json' }, { write: (line) => void (fake.log += line) }),
  };
  return fake;
}

export async function serve(
  fake: FakeNode,
  clock?: Clock,
  port = 0,
  remote?: RemoteAccess,
  origins: readonly string[] = [],
): Promise<ApiServer> {
  const metrics = async () => ({ contentType: 'text/plain; version=0.0.4', text: 'runnel_peers 2\n' });
  return startApiServer({
    api: fake.api,
    events: fake.events,
    metrics,
    token: TOKEN,
    limited: fake.tokens,
    ...(remote && { remote }),
    origins,
    port,
    version: '0.1.0',
    logger: fake.logger,
    clock,
  });
}
