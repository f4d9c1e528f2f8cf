import { connect, type Socket } from 'node:net';
import type pg from 'pg';

/** The code of `CancelRequest` (https://www.postgresql.org/docs/current/protocol-message-formats.html). */
const CANCEL_REQUEST = 80_877_102;
const PATIENCE_MS = 1_000;

/**
 * Asks the server to end the statement of a session. A server does not notice that a client has gone while a statement
 * waits, so each timeout would leave a session behind. Resolves when the request has arrived, or cannot. The session
 * must stay open until then, since PgBouncer finds the statement by it.
 */
export function cancelStatement(client: pg.PoolClient): Promise<void> {
  const { host, port, connection, processID, secretKey } = client as unknown as pg.Client &
    Record<'processID' | 'secretKey', number>;
  const request = Buffer.alloc(16);
  for (const [index, value] of [16, CANCEL_REQUEST, processID, secretKey].entries())
    request.writeInt32BE(value, 4 * index);
  const socket = host.startsWith('/')
    ? connect(`${host}/.s.PGSQL.${port}`)
    : connect(port, (connection.stream as Socket).remoteAddress ?? host);
  socket.on('error', () => {}).setTimeout(PATIENCE_MS, () => socket.destroy());
  socket.resume().write(request);
  return new Promise((resolve) => socket.on('close', () => resolve()));
}
