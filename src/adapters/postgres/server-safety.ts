/** Judges whether a PostgreSQL keeps what it has acknowledged, also if its machine is lost. */

interface Rule {
  /** An expression in SQL that is true for a server that breaks the rule. */
  readonly broken: string;
  readonly reason: string;
}

const setting = (name: string): string => `current_setting('${name}')`;

const ALWAYS: readonly Rule[] = [
  {
    broken: 'pg_is_in_recovery()',
    reason: 'it is a replica; name the primary; never promote a replica before the old primary has stopped',
  },
  { broken: `${setting('fsync')} = 'off'`, reason: 'fsync is off, so a loss of power loses commits; turn it on' },
  {
    broken: `${setting('synchronous_commit')} = 'off'`,
    reason: 'synchronous_commit is off, so a crash loses commits; set it to on',
  },
];

const WITH_REPLICA: readonly Rule[] = [
  {
    broken: `${setting('full_page_writes')} = 'off'`,
    reason: 'full_page_writes is off, so a loss of power can damage the log; turn it on',
  },
  {
    broken: `${setting('synchronous_standby_names')} = ''`,
    reason:
      'it has no synchronous replica, so the loss of its machine loses commits; set synchronous_standby_names, or ' +
      'set postgres.replicated_storage if its storage survives that loss',
  },
  {
    // A user without special rights sees how many receivers there are, and not which of them is the synchronous one.
    broken: `${setting('synchronous_standby_names')} LIKE '%*%' AND (SELECT count(*) FROM pg_stat_get_wal_senders())
      BETWEEN 1 AND (SELECT count(*) FROM pg_get_replication_slots() WHERE slot_type = 'logical' AND active)`,
    reason:
      'no replica is connected, and the * in synchronous_standby_names lets a logical subscriber confirm commits; ' +
      'name the replicas there, and start one',
  },
  {
    broken: `${setting('synchronous_commit')} NOT IN ('on', 'remote_apply')`,
    reason: "synchronous_commit does not wait for the replica's disk; set it to on",
  },
];

/** Returns an expression in SQL for the reason why the server is unsafe, which is NULL for a safe one. */
export function unsafeReason(hasReplicatedStorage: boolean): string {
  const rules = hasReplicatedStorage ? ALWAYS : [...ALWAYS, ...WITH_REPLICA];
  return `CASE ${rules.map(({ broken, reason }) => `WHEN ${broken} THEN $$${reason}$$`).join(' ')} END`;
}
