import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { endsLeadership, eventSchemas, type EventType, type NodeEvent, type NodeEvents } from '../../api/events.ts';
import { outputJson } from '../../api/output-json.ts';
import { isAllowed, mayUseTopic } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Logger } from '../../common/logging.ts';
import { parseTypes } from './event-types.ts';
import type { LimitedTokens } from './guard.ts';
import type { Stream } from './http-server.ts';
import { SocketClients } from './socket-clients.ts';

/** This close code of WebSockets invites a client to connect again. */
const SERVICE_RESTART = 1012;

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
      // A stream that only fell silent would leave its client waiting while another daemon has the events.
      if (endsLeadership(event)) this.#clients.disconnect(SERVICE_RESTART, 'this daemon no longer leads');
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
