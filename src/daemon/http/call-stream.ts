import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import { ApiError } from '../../api/errors.ts';
import { CALLS_PATH, MAX_FRAME_BYTES } from '../../api/request-limits.ts';
import type { Token } from '../../api/tokens/token.ts';
import { CallConnection, type CallParts } from './call-connection.ts';
import type { Stream } from './http-server.ts';
import { MAX_CLIENTS_PER_TOKEN, SUBPROTOCOL } from './socket-clients.ts';

/** Accepts the WebSockets on which clients call methods. The server has already checked who they are. */
export class CallStream implements Stream {
  readonly #connections = new Set<CallConnection>();
  readonly #server = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: MAX_FRAME_BYTES,
    handleProtocols: (protocols) => (protocols.has(SUBPROTOCOL) ? SUBPROTOCOL : false),
  });
  readonly #parts: CallParts;

  constructor(parts: CallParts) {
    this.#parts = parts;
  }

  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    query: URLSearchParams,
    caller: Token | undefined,
  ): void {
    if (query.size > 0) throw new ApiError('invalid', 'invalid_request', `expected ${CALLS_PATH} without a query`);
    const others = [...this.#connections].filter((other) => other.caller?.id === caller?.id);
    if (others.length >= MAX_CLIENTS_PER_TOKEN) {
      const message = `this token has ${MAX_CLIENTS_PER_TOKEN} streams of calls already, which is the maximum`;
      throw new ApiError('unavailable', 'too_many_clients', message);
    }
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      const connection = new CallConnection(webSocket, caller, this.#parts);
      this.#connections.add(connection);
      webSocket.on('close', () => this.#connections.delete(connection));
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.stop();
    this.#server.close();
  }
}
