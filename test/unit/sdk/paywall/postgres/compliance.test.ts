// @module-tag long
import { afterAll, beforeAll, describe } from 'vitest';
import { paywallStoreCompliance } from '../../../../compliance/paywall-store.ts';
import { hasPgBouncer, hasPostgres, PostgresServer, startPgBouncer } from '../../../../harness/postgres/postgres.ts';

describe.skipIf(!hasPostgres)('PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await PostgresServer.create()));
  afterAll(() => server.remove());

  async function emptyStore(): Promise<string> {
    await server.query('DROP SCHEMA IF EXISTS runnel_paywall CASCADE');
    return server.url();
  }

  describe('by itself', () => paywallStoreCompliance(async () => ({ store: await emptyStore() })));

  describe.skipIf(!hasPgBouncer)('behind PgBouncer in transaction mode', () => {
    let bouncer: Awaited<ReturnType<typeof startPgBouncer>>;
    beforeAll(async () => void (bouncer = await startPgBouncer(server)));
    afterAll(() => bouncer.stop());
    paywallStoreCompliance(async () => ({ store: bouncer.through(await emptyStore()) }));
  });
});
