import type { Agent, ClientRequest, RequestOptions } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import { nodeHttp, nodeHttps } from '../../adapters/process/on-demand.ts';
import { pinnedConnection } from './pinned-connection.ts';

/** Servers of Node.js close an idle connection after 5 seconds. The client goes first, so that no request meets that. */
const IDLE_MS = 4_000;
const CONNECT_TIMEOUT_MS = 10_000;
/** A payment is answered after 241 seconds at the latest. */
export const ANSWER_TIMEOUT_MS = 300_000;
/** No node restarts in less time than this. */
const FRESH_MS = 100;

const pools = new Map<string, ConnectionPool>();

/** Keeps connections open between requests, for all clients of a process. Idle ones do not keep the process alive. */
export class ConnectionPool {
  readonly #agent: Agent;
  #checkedAtMs = performance.now();

  private constructor(isTls: boolean, fingerprint: string | undefined) {
    const options = { keepAlive: true, timeout: IDLE_MS };
    // An agent for TLS refuses `http:`. So a token that is meant for one key never leaves in the clear.
    this.#agent =
      isTls || fingerprint !== undefined ? new (nodeHttps().Agent)(options) : new (nodeHttp().Agent)(options);
    if (fingerprint !== undefined) Object.assign(this.#agent, { createConnection: pinnedConnection(fingerprint) });
  }

  /** Each fingerprint has its own pool, since a key is checked only when a connection begins. */
  static of({ protocol }: URL, fingerprint: string | undefined): ConnectionPool {
    const key = fingerprint === undefined ? protocol : `key ${fingerprint}`;
    const pool = pools.get(key) ?? new ConnectionPool(protocol === 'https:', fingerprint);
    pools.set(key, pool);
    return pool;
  }

  /** Lets the event loop notice connections that ended while the program blocked it, as `execSync` does. */
  async dropStale(): Promise<void> {
    if (performance.now() - this.#checkedAtMs < FRESH_MS) return;
    // The present pass ends, the next one reads the sockets, and by the third those that ended are closed.
    for (let pass = 0; pass < 3; pass++) await setImmediate();
    this.#checkedAtMs = performance.now();
  }

  request(url: URL, { method, headers, signal }: RequestOptions): ClientRequest {
    const sent = nodeHttp().request(url, { method, headers, signal, agent: this.#agent, timeout: ANSWER_TIMEOUT_MS });
    sent.on('timeout', () => sent.destroy(new Error('no answer in time')));
    sent.on('socket', (socket) => {
      if (socket.connecting) {
        socket.setTimeout(CONNECT_TIMEOUT_MS);
        socket.once('encrypted' in socket ? 'secureConnect' : 'connect', () => socket.setTimeout(ANSWER_TIMEOUT_MS));
      }
    });
    return sent;
  }
}
