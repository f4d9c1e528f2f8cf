/** Says why a machine does not lead, and what to do. No advice deletes a folder, which may hold the only latest state. */
import type { Head, Rollback } from './log-store.ts';

const REPLACE =
  'stop all daemons, and run `runnel move-to-postgres --replace` on the machine that knows the highest acknowledged record';

export const MISSING = `the database holds no log of this node: check postgres.url and the seed; if the log is lost, ${REPLACE}`;

export const rolledBack = ({ position, machine }: Rollback): string =>
  `the log was rolled back: it lacks record ${position}, which ${machine} knows to be acknowledged; ${REPLACE}`;

export const hasLeft = ({ leader }: Head): string =>
  `the node has moved back to SQLite on ${leader}: run it there without postgres.url, and stop this daemon; ` +
  'if this is the folder in which `runnel move-to-sqlite` was interrupted, repeat that command';

export const DISPUTED =
  "this machine's tables differ from a snapshot that the leader has not checked, so one of the two disks is damaged: " +
  'keep the leader running, keep both folders, and see "Damaged tables" in docs/operating/failover.md';

export const notReplayed = (reason: string): string =>
  `replaying the log does not reproduce the leader's tables (${reason}), so no standby can take over: keep ` +
  'the leader running, and see "Damaged tables" in docs/operating/failover.md';

export const rebuilt = (position: number): string =>
  `this machine's tables did not match the log at record ${position}, and were rebuilt from the log`;

export const TWO_STATES =
  'this folder has run the node on SQLite alone, but PostgreSQL also has a log of the node. Use `runnel ' +
  'move-to-postgres --replace` only if no other machine has run the node since. For a standby, use an empty ' +
  'folder with only the seed';
