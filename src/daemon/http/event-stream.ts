import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/errors.ts';
import {
  eventSchemas,
  eventTypes,
  heardBy,
  type EventType,
  type NodeEvent,
  type NodeEvents,
} from '../../api/events.ts';
import { outputJson } from '../../api/output-json.ts';
import { isAllowed, mayUseTopic, requireRight } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Logger } from '../../common/logging.ts';
import type { LimitedTokens } from './guard.ts';
import type { Stream } from './http-server.ts';
import { SocketClients } from './socket-clients.ts';

/** A client asked for these types of events, with this token. */
interface Interest {
  readonly types: ReadonlySet<EventType>;
  readonly caller: Token | undefined;
}

/** Sends the node's events to any number of WebSocket clients, to each those that its token lets it hear. */
export class EventStream implements Stream {
  readonly #clients: SocketClients<Interest>;
  readonly #unsubscribe: () => void;
  readonly #logger: Logger;

  constructor(events: NodeEvents, limited: LimitedTokens, logger: Logger) {
    this.#logger = logger;
    this.#clients = new SocketClients(logger, {
      tokenOf: ({ caller }) => caller?.id,
      mayStay: ({ caller }) => caller === undefined || limited.isValid(caller),
    });
    this.#unsubscribe = events.subscribe((event) => {
      this.#clients.send(
        () => this.#encode(event),
        (interest) => isHeard(event, interest),
      );
    });
  }

  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    query: URLSearchParams,
    caller: Token | undefined,
  ): void {
    this.#clients.accept(request, socket, head, { types: parseTypes(query, caller), caller });
  }

  close(): void {
    this.#unsubscribe();
    this.#clients.close('the node is stopping');
  }

  #encode(event: NodeEvent): string | undefined {
    try {
      return JSON.stringify(outputJson(eventSchemas[event.type], event));
    } catch (error) {
      this.#logger.error(
        { err: error, type: event.type },
        'event stream: left out an event that does not match its schema',
      );
      return undefined;
    }
  }
}

/** A token that may not read hears only of the payments, purchases and payouts that it made. Mail goes by topic. */
function isHeard(event: NodeEvent, { types, caller }: Interest): boolean {
  if (!types.has(event.type)) return false;
  if (event.type === 'message') return mayUseTopic(caller, event.topic);
  if (event.type !== 'payment' && event.type !== 'probe' && event.type !== 'purchase' && event.type !== 'payout')
    return true;
  return isAllowed(caller, ['read']) || event.tokenId === caller?.id;
}

/**
 * Returns the types that a client asks for. Without a choice it gets all that it may hear. Throws `ApiError` for a type
 * that does not exist or that the client may not hear.
 */
export function parseTypes(query: URLSearchParams, caller: Token | undefined): ReadonlySet<EventType> {
  const unknown = [...query.keys()].filter((key) => key !== 'types');
  const asked = query.has('types')
    ? query.getAll('types').join().split(',')
    : eventTypes.filter((type) => isAllowed(caller, heardBy[type]));
  const wrong = asked.filter((type) => !(eventTypes as readonly string[]).includes(type));
  if (unknown.length === 0 && wrong.length === 0) {
    const types = asked as readonly EventType[];
    for (const type of types) requireRight(caller, heardBy[type], `the event ${type}`);
    return new Set(types);
  }
  throw new ApiError(
    'invalid',
    'invalid_request',
    `types: expected some of ${eventTypes.join(', ')}, got ${[...unknown, ...wrong].join(', ')}`,
  );
}
