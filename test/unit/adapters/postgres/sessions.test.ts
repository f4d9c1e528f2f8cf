/** The log and the paywall read a URL as `psql` does. */
// @module-tag long
import { execFileSync } from 'node:child_process';
import { chownSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PostgresConnection } from '../../../../src/adapters/postgres/connection.ts';
import { tlsSettingsOf } from '../../../../src/adapters/postgres/tls-settings.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { checkFailover } from '../../../../src/daemon/doctor/examine.ts';
import { Connection } from '../../../../src/sdk/paywall/postgres/connection.ts';
import { openPostgresStore } from '../../../../src/sdk/paywall/postgres/postgres-store.ts';
import { hasPostgres, PostgresServer } from '../../../harness/postgres/postgres.ts';

const TLS = 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()';

it.each([
  ['postgres://u@host/d', {}, ['tls', 'plain']],
  ['postgres://u@host/d', { PGSSLMODE: 'disable' }, ['plain']],
  ['postgres://u@host/d?sslmode=require', { PGSSLMODE: 'disable' }, ['tls']],
  ['postgres://u@host/d?sslrootcert=ca', {}, ['tls']],
  ['postgres://u@host/d?sslnegotiation=direct', {}, ['tls']],
  ['postgres://u@host/d?ssl=0', {}, ['plain']],
  ['postgres://u@%2Frun%2Fpostgresql/d', {}, ['plain']],
  ['postgres://u@/d?host=/run/postgresql&sslmode=require', {}, ['plain']],
])('dials %s with %j by %j', (url, environment, ways) => {
  expect(tlsSettingsOf(url, environment).ways).toEqual(ways);
});

it.each([
  ['db.example/d', /may be plain text/],
  ['db.example/d?sslmode=disable', /is plain text/],
  ['db.example/d?sslmode=prefer&sslrootcert=ca', /may be plain text/],
  ['db.example:5432/d?sslmode=require', /does not check the server's certificate/],
  ['db.example/d?ssl=true', /does not check the server's certificate/],
  ['db.example/d?sslcert=own', /does not check the server's certificate/],
  ['db.example/d?sslmode=require&sslrootcert=ca', /does not check the name/],
  ['localhost/d?host=db.example', /may be plain text/],
  ['db.example/d?sslmode=verify-full&sslrootcert=ca', /behind$/],
  ['db.example/d?sslmode=require&channel_binding=require', /behind$/],
  ['localhost:5432/d?sslmode=require', /behind$/],
  ['127.0.0.1:5432/d', /behind$/],
  ['[::1]:5432/d', /behind$/],
  ['%2Frun%2Fpostgresql/d', /behind$/],
])('lets the doctor say of %s: %s', (place, said) => {
  const lag = { epoch: 1, position: 1, acknowledged: 1, lagRecords: 0, lagMs: 0, standbys: [] };
  const found = checkFailover({ role: 'standby', name: 'two', leader: 'one', ...lag }, `postgres://u:p@${place}`);
  expect([found.message, found.status]).toEqual([expect.stringMatching(said), said.test('behind') ? 'ok' : 'warning']);
});

describe.skipIf(!hasPostgres)('a URL of PostgreSQL', () => {
  let server: PostgresServer;
  const file = (name: string): string => join(server.folder, 'data', name);

  /** Returns `tls`, `plain` or the error, for the log and for the paywall. */
  async function outcomes(user: string, query: string): Promise<string[]> {
    const url = `${server.url().replace('//runnel:', `//${user}:`)}?${query.replace(/\w+\.crt/, file)}`;
    const [log, paywall] = [new PostgresConnection(url), await Connection.to(url)];
    const told = (rows: Promise<{ ssl: boolean }[]>): Promise<string> =>
      rows.then(
        ([row]) => (row!.ssl ? 'tls' : 'plain'),
        (error: Error) => error.message,
      );
    const both = await Promise.all([told(log.query(TLS, [], 20_000)), told(paywall.query(TLS))]);
    log.close();
    await paywall.close();
    return both;
  }

  const expectOutcome = async (user: string, query: string, outcome: RegExp): Promise<void> =>
    expect(await outcomes(user, query)).toEqual([expect.stringMatching(outcome), expect.stringMatching(outcome)]);

  beforeAll(async () => {
    server = await PostgresServer.create();
  });
  afterAll(() => server?.remove());

  it.each([
    ['', /^plain$/],
    ['sslmode=prefer', /^plain$/],
    ['sslmode=require', /does not support SSL/],
    ['channel_binding=require', /does not support SSL/],
  ])('with "%s" gives %s on a server without TLS', (query, outcome) => expectOutcome('runnel', query, outcome));

  it('makes the paywall warn if it does not protect the way to another machine', async () => {
    const told: string[] = [];
    // The resolver takes 127.1 for 127.0.0.1, and Runnel takes it for the name of another machine.
    for (const url of [server.url(), server.url().replace('127.0.0.1', '127.1')]) {
      const onProblem = ({ message }: Error): void => void told.push(message);
      await (await openPostgresStore({ url, name: 'shop', clock: systemClock, onProblem })).close();
    }
    expect(told).toEqual([expect.stringMatching(/may be plain text.*verify-full/)]);
  });

  describe('on a server with its own certificate, which names another host', () => {
    beforeAll(async () => {
      const { uid, gid } = statSync(file('.'));
      for (const name of ['server', 'other']) {
        const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', file(`${name}.key`)];
        execFileSync('openssl', ['req', '-x509', ...key, '-subj', `/CN=${name}`, '-out', file(`${name}.crt`)], {
          stdio: 'ignore',
        });
        chownSync(file(`${name}.key`), uid, gid);
      }
      const rules = [
        'hostssl all no_tls all reject',
        'hostnossl all only_tls all reject',
        'host all trusted all trust',
        'host all clear all password',
      ];
      writeFileSync(file('pg_hba.conf'), `${rules.join('\n')}\n${readFileSync(file('pg_hba.conf'), 'utf8')}`);
      for (const user of ['no_tls', 'only_tls', 'trusted', 'clear'])
        await server.query(`CREATE USER ${user} PASSWORD '${server.password}'`);
      await server.set('ssl', 'on');
    });

    it.each([
      ['runnel', '', /^tls$/],
      ['no_tls', '', /^plain$/],
      ['runnel', 'sslmode=disable', /^plain$/],
      ['runnel', 'sslmode=allow', /^plain$/],
      ['only_tls', 'sslmode=allow', /^tls$/],
      ['runnel', 'sslmode=require', /^tls$/],
      ['no_tls', 'sslmode=require', /rejects/],
      ['runnel', 'sslmode=no-verify', /^tls$/],
      ['runnel', 'sslmode=require&sslrootcert=other.crt', /self.signed.*sslrootcert/],
      ['runnel', 'sslmode=prefer&sslrootcert=other.crt', /self.signed.*sslrootcert/],
      ['runnel', 'sslmode=verify-ca&sslrootcert=server.crt', /^tls$/],
      ['runnel', 'sslmode=verify-full&sslrootcert=server.crt', /does not match/],
      ['runnel', 'sslmode=verify-full', /self.signed.*sslrootcert/],
      ['runnel', 'sslmode=verify_full', /self.signed/],
      ['runnel', 'sslrootcert=system', /self.signed/],
      ['runnel', 'sslmode=require&channel_binding=require', /^tls$/],
      ['runnel', 'sslmode=disable&channel_binding=require', /does not bind/],
      ['trusted', 'channel_binding=require', /does not bind/],
      ['clear', 'channel_binding=require', /does not bind/],
    ])('of %s with "%s" gives %s', expectOutcome);
  });
});
