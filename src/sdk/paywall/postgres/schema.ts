import type { Migration } from '../../../common/storage/database.ts';
import { PaywallError } from '../errors.ts';
import { BATCH_FUNCTION } from './batch-function.ts';
import type { Connection } from './connection.ts';
import { FUNCTIONS } from './functions.ts';
import { TABLES } from './tables.ts';

/** Refuses a server whose settings could bring back credit that was spent. Each start and each debit calls it. */
const CHECK_SETTINGS: string = `
  CREATE OR REPLACE FUNCTION runnel_paywall.check_settings() RETURNS void LANGUAGE plpgsql AS $$
  BEGIN
    IF current_setting('fsync') = 'off' THEN
      RAISE 'fsync is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') = 'off' THEN
      RAISE 'synchronous_commit is off, so a crash could bring back credit that was spent. Turn it on';
    ELSIF current_setting('synchronous_commit') IN ('local', 'remote_write')
      AND current_setting('synchronous_standby_names') <> '' THEN
      RAISE 'synchronous_commit is %, so a failover could bring back credit that was spent. Set it to on',
        current_setting('synchronous_commit');
    ELSIF current_setting('server_encoding') NOT IN ('UTF8', 'SQL_ASCII') THEN
      RAISE 'the encoding is %, so one odd character could fail the requests of all buyers. Use a database in UTF8',
        current_setting('server_encoding');
    ELSIF current_setting('transaction_isolation') <> 'read committed' THEN
      RAISE 'default_transaction_isolation is %, at which instances would fail each other. Set it to read committed',
        current_setting('transaction_isolation');
    END IF;
    -- Only a warning tells that this transaction's wait for the replica was cancelled.
    PERFORM set_config('client_min_messages', 'warning', true);
  END $$;`;

/** As with a folder, a migration that was released never changes: a later one replaces a function. */
const MIGRATIONS: readonly Migration[] = [
  { name: 'accounts, holds, answers and sales', sql: TABLES + BATCH_FUNCTION + FUNCTIONS },
  { name: 'refuse remote_write', sql: CHECK_SETTINGS },
];

/** Any number will do, if all versions use the same. */
const MIGRATION_LOCK = 0x72756e6e656c;

/** Makes or updates the schema `runnel_paywall`, and checks the server's settings. Rejects with `PaywallError`. */
export async function prepareSchema(connection: Connection): Promise<void> {
  const applied = await appliedNames(connection);
  const unknown = applied.find((name, sequence) => name !== MIGRATIONS[sequence]?.name);
  if (unknown !== undefined) {
    const reason = `a newer version has changed its tables ('${unknown}'): use that version of Runnel, or a later one`;
    throw new PaywallError('paywall_store', `${connection.place} is refused: ${reason}`);
  }
  if (applied.length < MIGRATIONS.length) await connection.query(migrating());
  await connection.query('SELECT runnel_paywall.check_settings()');
}

/** This only reads, so that a role without the right to create can use a schema that is up to date. */
async function appliedNames(connection: Connection): Promise<readonly string[]> {
  const tables = await connection.query(
    `SELECT FROM pg_tables WHERE schemaname = 'runnel_paywall' AND tablename = 'migrations'`,
  );
  if (tables.length === 0) return [];
  const rows = await connection.query<{ name: string }>('SELECT name FROM runnel_paywall.migrations ORDER BY sequence');
  return rows.map(({ name }) => name);
}

/** Statements that are sent together are one transaction. Its lock makes instances that start together take turns. */
function migrating(): string {
  const steps = MIGRATIONS.map(
    ({ name, sql }, sequence) => `
      DO $step$ BEGIN
        IF NOT EXISTS (SELECT FROM runnel_paywall.migrations WHERE sequence = ${sequence}) THEN
          EXECUTE $sql$${sql}$sql$;
          INSERT INTO runnel_paywall.migrations VALUES (${sequence}, $name$${name}$name$);
        END IF;
      END $step$;`,
  );
  return `
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SELECT pg_advisory_xact_lock(${MIGRATION_LOCK});
    DO $$ BEGIN
      -- IF NOT EXISTS would ask for the right to create schemas even if this one is there.
      IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'runnel_paywall') THEN CREATE SCHEMA runnel_paywall; END IF;
    END $$;
    CREATE TABLE IF NOT EXISTS runnel_paywall.migrations (sequence integer PRIMARY KEY, name text NOT NULL);
    ${steps.join('')}`;
}
