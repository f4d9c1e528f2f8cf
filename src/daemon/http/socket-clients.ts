/** Manages WebSocket clients that only listen. Each receives the kinds of message that it asked for. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';
import { ApiError } from '../../api/errors.ts';
import type { Logger } from '../../common/logging.ts';

/**
 * This much data may wait for a client that does not read. A client that exceeds it is disconnected, with the reason.
 */
export const MAX_BUFFERED_BYTES = 1_048_576;
/** Each token has this many streams of its own, so that no program takes those of another. */
export const MAX_CLIENTS_PER_TOKEN = 64;
/** Clients are pinged at this interval. A client that has not answered by the next ping is considered gone. */
export const PING_INTERVAL_MS = 30_000;
/** A browser asks for this subprotocol, beside `token.<token>`. */
export const SUBPROTOCOL = 'runnel';

/** Says what a client's token means for its stream. */
export interface TokenRules<Interest> {
  /** Returns the same value for all clients with the same token. */
  tokenOf(interest: Interest): unknown;
  /** Becomes false when a client's token is revoked or expires. */
  mayStay(interest: Interest): boolean;
}

interface Client<Interest> {
  readonly interest: Interest;
  alive: boolean;
}

/** Sends messages to clients. The server has already checked who they are. */
export class SocketClients<Interest> {
  readonly #clients = new Map<WebSocket, Client<Interest>>();
  readonly #server = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: 1_024,
    handleProtocols: (protocols) => (protocols.has(SUBPROTOCOL) ? SUBPROTOCOL : false),
  });
  readonly #pings: NodeJS.Timeout;
  readonly #logger: Logger;
  readonly #tokens: TokenRules<Interest>;

  /** Without `tokens`, all clients have the same token, which stays valid. */
  constructor(logger: Logger, tokens: TokenRules<Interest> = { tokenOf: () => undefined, mayStay: () => true }) {
    this.#logger = logger;
    this.#tokens = tokens;
    this.#pings = setInterval(() => this.#ping(), PING_INTERVAL_MS).unref();
  }

  /** Takes over a request to upgrade, and sends `greeting` first. Throws `ApiError` if the token has too many. */
  accept(request: IncomingMessage, socket: Duplex, head: Buffer, interest: Interest, greeting?: () => string): void {
    const { tokenOf } = this.#tokens;
    const others = [...this.#clients.values()].filter((client) => tokenOf(client.interest) === tokenOf(interest));
    if (others.length >= MAX_CLIENTS_PER_TOKEN) {
      throw new ApiError(
        'unavailable',
        'too_many_clients',
        `this token has ${MAX_CLIENTS_PER_TOKEN} event streams already, which is the maximum`,
      );
    }
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      const client: Client<Interest> = { interest, alive: true };
      this.#clients.set(webSocket, client);
      webSocket.on('pong', () => {
        client.alive = true;
      });
      webSocket.on('message', () => webSocket.close(1008, 'this stream accepts no messages'));
      webSocket.on('close', () => this.#clients.delete(webSocket));
      webSocket.on('error', (error) => this.#logger.debug({ err: error }, 'event stream: client failed'));
      if (greeting !== undefined) webSocket.send(greeting());
    });
  }

  /** Sends a text to all clients that want it. The text is made only if there is one; an undefined text is not sent. */
  send(makeText: () => string | undefined, isWanted: (interest: Interest) => boolean = () => true): void {
    if (this.#clients.size === 0) return;
    const listening = this.#present().filter(([, { interest }]) => isWanted(interest));
    if (listening.length === 0) return;
    const text = makeText();
    if (text === undefined) return;
    for (const [webSocket] of listening) {
      webSocket.send(text);
      if (webSocket.bufferedAmount > MAX_BUFFERED_BYTES) {
        this.#clients.delete(webSocket);
        webSocket.close(1013, 'events came faster than they were read');
        this.#logger.info('event stream: disconnected a client that read too slowly');
      }
    }
  }

  close(reason: string): void {
    clearInterval(this.#pings);
    this.disconnect(1001, reason);
    this.#server.close();
  }

  /** Closes the streams of all present clients. New ones are still accepted. */
  disconnect(code: number, reason: string): void {
    for (const webSocket of this.#clients.keys()) {
      webSocket.close(code, reason);
      // A client that does not answer the close must not keep the process alive.
      setTimeout(() => webSocket.terminate(), 1_000).unref();
    }
    this.#clients.clear();
  }

  /** Returns the clients that may stay, and disconnects the others. */
  #present(): [WebSocket, Client<Interest>][] {
    return [...this.#clients].filter(([webSocket, { interest }]) => {
      if (this.#tokens.mayStay(interest)) return true;
      this.#clients.delete(webSocket);
      webSocket.close(1008, 'the token is no longer valid');
      return false;
    });
  }

  #ping(): void {
    for (const [webSocket, client] of this.#present()) {
      if (client.alive) {
        client.alive = false;
        webSocket.ping();
      } else webSocket.terminate();
    }
  }
}
