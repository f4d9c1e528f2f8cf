import type { ClientRequestArgs } from 'node:http';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { nodeTls } from '../../adapters/process/on-demand.ts';
import { fingerprintOf } from '../../adapters/tcp/fingerprint.ts';

/** Whoever accepts the connection must answer within this time. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

/** The server has another key than the one whose fingerprint the client knows. */
export class WrongKeyError extends Error {
  constructor(expected: string, got: string) {
    super(`expected a node whose key has the fingerprint ${expected}, got one with ${got}`);
  }
}

type Connect = (options: ClientRequestArgs, done: (error: Error | null, socket: TLSSocket) => void) => undefined;

/**
 * Makes the `createConnection` of a request that only the holder of one key may read. The key alone counts, whatever the
 * certificate says. Nothing is sent before the key is checked, so that no other server sees the token.
 */
export const pinnedConnection =
  (fingerprint: string, timeoutMs = HANDSHAKE_TIMEOUT_MS): Connect =>
  ({ host: named, port }, done) => {
    const host = named ?? 'localhost';
    const socket = nodeTls().connect({
      host,
      port: Number(port),
      timeout: timeoutMs,
      // Proxies that pass TLS on choose the node by this name (RFC 6066, "Server Name Indication").
      ...(isIP(host) === 0 && { servername: host }),
      rejectUnauthorized: false,
      ALPNProtocols: ['http/1.1'],
    });
    socket.setNoDelay();
    const fail = (error: Error): void => done(error, socket);
    const giveUp = (): void => void socket.destroy(new Error(`no answer within ${timeoutMs} ms`));
    socket.once('error', fail);
    socket.once('timeout', giveUp);
    socket.once('secureConnect', () => {
      socket.off('error', fail);
      socket.off('timeout', giveUp);
      socket.setTimeout(0);
      const got = fingerprintOf(socket.getPeerCertificate().raw);
      if (got === fingerprint) {
        done(null, socket);
        return;
      }
      socket.destroy();
      fail(new WrongKeyError(fingerprint, got));
    });
  };
