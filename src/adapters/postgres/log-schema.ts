/** A later version of Runnel that changes the tables or the records raises this number. */
export const LOG_FORMAT = 1;
/**
 * A head has this format while the key `rollback` of its column `snapshot` is set. Versions that do not know the key
 * refuse the format, so they do not lead from such a log either.
 */
export const ROLLED_BACK_FORMAT = 2;

/** The lock keeps two first starts apart. Records and chunks are encrypted, so compressing them would only cost time. */
export const LOG_SCHEMA = `
  SELECT pg_advisory_xact_lock(hashtext('runnel_heads'));
  CREATE TABLE IF NOT EXISTS runnel_heads (
    node text PRIMARY KEY, format integer NOT NULL, epoch bigint NOT NULL, beat bigint NOT NULL, lease text NOT NULL,
    writer text NOT NULL, leader text NOT NULL, position bigint NOT NULL, hash text NOT NULL,
    acknowledged_position bigint NOT NULL, acknowledged_hash text NOT NULL, is_doubted boolean NOT NULL,
    snapshot jsonb NOT NULL, bytes_since_snapshot bigint NOT NULL
  );
  CREATE TABLE IF NOT EXISTS runnel_records (
    node text, position bigint, record bytea NOT NULL, PRIMARY KEY (node, position)
  );
  CREATE TABLE IF NOT EXISTS runnel_chunks (
    node text, snapshot text, index integer, chunk bytea NOT NULL, PRIMARY KEY (node, snapshot, index)
  );
  CREATE TABLE IF NOT EXISTS runnel_standbys (
    node text, id text, name text NOT NULL, position bigint NOT NULL, seen timestamptz NOT NULL, PRIMARY KEY (node, id)
  );
  ALTER TABLE runnel_records ALTER record SET STORAGE EXTERNAL;
  ALTER TABLE runnel_chunks ALTER chunk SET STORAGE EXTERNAL;`;
