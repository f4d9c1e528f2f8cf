import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { findInstalled } from '../../../src/devnet/installed-programs.ts';
import { canRun, findPostgres, SERVER_USER } from '../../../src/devnet/postgres/programs.ts';
import type { PostgresServer } from '../../../src/devnet/postgres/server.ts';
import { eventually } from '../patience.ts';

export { PostgresServer } from '../../../src/devnet/postgres/server.ts';

/** If a variable names programs that are missing, the tests fail, and are not skipped. */
export const hasPostgres = Boolean(process.env.RUNNEL_POSTGRES_BIN) || findPostgres() !== undefined;

const pgbouncer = process.env.RUNNEL_PGBOUNCER || findInstalled('pgbouncer', process.env, canRun);
export const hasPgBouncer = hasPostgres && pgbouncer !== undefined;

/** Starts a PgBouncer that gives each transaction any of its connections. `through` turns a URL of the server into its own. */
export async function startPgBouncer(server: PostgresServer) {
  if (pgbouncer === undefined) throw new Error('there is no PgBouncer: run ./scripts/install-pgbouncer');
  const [port = 0] = await freePorts(1);
  const [users, settings] = [join(server.folder, `users-${port}`), join(server.folder, `pgbouncer-${port}.ini`)];
  writeFileSync(users, `"runnel" "${server.password}"\n`);
  writeFileSync(
    settings,
    `[databases]\n* = host=127.0.0.1 port=${server.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\n` +
      `unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = ${users}\npool_mode = transaction\n`,
  );
  // The shell ends PgBouncer when its standard input closes, which also happens when this process is killed.
  const child = spawn('sh', ['-c', '"$0" "$1" & cat; kill -9 $!; wait', pgbouncer, settings], {
    ...SERVER_USER,
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const dial = async () => {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect').finally(() => socket.destroy());
  };
  await eventually(dial);
  return {
    through: (url: string) => url.replace(`:${server.port}/`, `:${port}/`),
    async stop() {
      child.stdin.end();
      if (child.exitCode === null) await once(child, 'exit');
    },
  };
}
