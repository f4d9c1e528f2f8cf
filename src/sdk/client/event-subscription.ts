import type { WebSocket } from 'ws';
import { parseJson } from '../../../protocols/parse-json.ts';
import { ConnectionError } from '../../api/errors.ts';
import type { EventType, NodeEvent } from '../../api/events.ts';
import { EventQueue, typesQuery } from './event-queue.ts';
import { openSocket } from './open-socket.ts';
import type { EventSubscription } from './streams.ts';
import type { ClientOptions } from './transport.ts';

/** Returns undefined for JSON that is no known event. */
type ReadEvent = (json: unknown) => NodeEvent | undefined;

/**
 * Opens the stream of events. Rejects with `ApiError` if the node refuses it, and with `ConnectionError` if no node
 * answers.
 */
export async function subscribe(
  options: ClientOptions,
  types: readonly EventType[] | undefined,
  readEvent: ReadEvent,
): Promise<EventSubscription> {
  let socket: WebSocket | undefined;
  const queue = new EventQueue(options.url, () => socket?.terminate());
  socket = await listenToEvents(options, types, readEvent, queue);
  return queue;
}

/** Opens one socket, and gives its events and its end to `sink`. Rejects as `subscribe` does. */
export function listenToEvents(
  options: ClientOptions,
  types: readonly EventType[] | undefined,
  readEvent: ReadEvent,
  sink: Pick<EventQueue, 'push' | 'end'>,
  signal?: AbortSignal,
): Promise<WebSocket> {
  const listen = (socket: WebSocket): WebSocket =>
    socket
      .on('message', (data) => {
        // A newer node may send events of a type that this client does not know. They are ignored.
        const event = readEvent(parseJson(String(data)));
        if (event !== undefined) sink.push(event);
      })
      .on('close', (code, reason) => {
        const message = `the stream of events ended: ${reason.toString() || `code ${code}`}`;
        sink.end(new ConnectionError('stream_closed', options.url, message));
      });
  return openSocket(options, `/v1/events${types === undefined ? '' : `?${typesQuery(types)}`}`, listen, signal);
}
