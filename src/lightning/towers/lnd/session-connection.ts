import { equals } from 'uint8arrays';
import { keyOfSecret } from '../../../../protocols/noise/handshake.ts';
import {
  BLOB_TYPES,
  CLIENT_FEATURES,
  decodeLndMessage,
  encodeLndMessage,
  LND_CODES,
  requiresUnknownFeature,
  type LndMessage,
} from '../../../../protocols/watchtower/lnd-messages.ts';
import { decodeOwnMessage, isOwnMessage } from '../../../../protocols/watchtower/own-messages.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import { messageOf } from '../../network/errors.ts';
import type { TowerConnection } from '../../network/tower-transport.ts';
import type { LinkOptions } from '../client-options.ts';
import { SESSION_UPDATES, type Session } from './session-store.ts';

/** A failed exchange with a tower. `problem` is printed after the tower's name and a colon. */
export interface Failure {
  readonly type: 'lost' | 'refused';
  readonly problem: string;
}

/**
 * The handlers are always called asynchronously, never from within a method call on the `SessionConnection`. They are
 * not called after `close`.
 */
interface SessionHandlers {
  readonly onReply: (reply: LndMessage) => void;
  readonly onFailure: (failure: Failure) => void;
}

type ConnectionOptions = Pick<LinkOptions, 'transport' | 'tower' | 'chainHash'>;

/**
 * A connection to a tower, authenticated with a session's key. Outgoing messages are buffered until both sides have
 * sent `init`.
 */
export class SessionConnection {
  readonly #chainHash: Uint8Array;
  readonly #handlers: SessionHandlers;
  readonly #ending = new AbortController();
  #connection: TowerConnection | undefined;
  #beforeInit: Uint8Array[] | undefined = [];

  constructor({ transport, tower, chainHash }: ConnectionOptions, { secretKey }: Session, handlers: SessionHandlers) {
    this.#chainHash = chainHash;
    this.#handlers = handlers;
    const lose = (problem: string): void => this.#fail({ type: 'lost', problem });
    transport
      .dial(tower.address, keyOfSecret(secretKey), this.#ending.signal, (connection) => {
        this.#connection = connection;
        if (this.#ending.signal.aborted) void connection.close();
        return { onMessage: (bytes) => this.#take(bytes), onEnd: lose };
      })
      .then(
        () => this.#connection?.send([encodeLndMessage({ type: 'init', features: CLIENT_FEATURES, chainHash })]),
        (error: unknown) => lose(messageOf(error)),
      );
  }

  send(messages: readonly LndMessage[]): void {
    const encoded = messages.map(encodeLndMessage);
    if (this.#beforeInit === undefined) this.#connection?.send(encoded);
    else this.#beforeInit.push(...encoded);
  }

  close(): void {
    this.#ending.abort();
    void this.#connection?.close();
  }

  #fail(failure: Failure): void {
    if (this.#ending.signal.aborted) return;
    this.close();
    this.#handlers.onFailure(failure);
  }

  #take(bytes: Uint8Array): void {
    const refuse = (problem: string): void => this.#fail({ type: 'refused', problem });
    if (isOwnMessage(bytes)) {
      const own = decodeOwnMessage(bytes);
      return refuse(
        own.type === 'refused' ? `it says “${printableText(own.reason)}”` : "it does not speak lnd's protocol",
      );
    }
    const message = decodeLndMessage(bytes);
    const waiting = this.#beforeInit;
    if (message.type === 'error') return refuse(refusalText(message.code));
    if (waiting === undefined) return this.#handlers.onReply(message);
    if (message.type !== 'init') return this.#fail(outOfTurn(message));
    if (!equals(message.chainHash, this.#chainHash)) return refuse('it watches a different network than this node');
    if (requiresUnknownFeature(message.features)) return refuse('it demands a feature that this node does not know');
    this.#beforeInit = undefined;
    this.#connection?.send(waiting);
  }
}

export const outOfTurn = ({ type }: LndMessage): Failure => ({
  type: 'lost',
  problem: `it sent an unexpected ${type}`,
});

/**
 * Builds a `create_session` message. We use this message both to create a session and to query the update count of an
 * existing session. A query must repeat the session's original parameters, because lnd's tower overwrites the stored
 * parameters if the session has no updates yet.
 */
export const createSession = ({ feeratePerKw }: Session): LndMessage => ({
  type: 'create_session',
  blobType: BLOB_TYPES.anchors,
  maxUpdates: SESSION_UPDATES,
  rewardBase: 0,
  rewardRate: 0,
  feeratePerKw,
});

/** Returns the session's update count from the tower's reply to `createSession`. */
export function appliedOf(reply: LndMessage): number | Failure {
  if (reply.type !== 'create_session_reply') return outOfTurn(reply);
  if (reply.code === LND_CODES.ok) return 0;
  if (reply.code === LND_CODES.sessionExists) return reply.lastApplied;
  return { type: 'refused', problem: refusalText(reply.code) };
}

const REFUSALS: Readonly<Record<number, string>> = {
  [LND_CODES.temporaryFailure]:
    'it accepts no more updates for now, perhaps because the quota is used up or unpaid: ask its owner',
  [LND_CODES.permanentFailure]: 'it does not know the session, or will not serve it',
  [LND_CODES.maxUpdatesRefused]: `it does not allow a session of ${SESSION_UPDATES} updates`,
  [LND_CODES.rewardRefused]: 'it wants a share of each penalty, which this node does not offer',
  [LND_CODES.feerateRefused]: "it does not accept the feerate of this node's penalties",
  [LND_CODES.blobTypeRefused]: 'it does not watch channels with anchors',
  [LND_CODES.clientBehind]: 'it knows of later updates than this node',
  [LND_CODES.sessionFull]: 'it says that the session is full',
  [LND_CODES.outOfOrder]: 'it expects a different sequence number',
};

export const refusalText = (code: number): string => `${REFUSALS[code] ?? 'it gives no known reason'} (code ${code})`;
