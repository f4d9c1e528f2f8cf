import type { WebSocket } from 'ws';
import type { z } from 'zod';
import { parseJson } from '../../../protocols/json.ts';
import { ConnectionError } from '../../api/errors.ts';
import { eventSchema, type EventType, type NodeEvent } from '../../api/events.ts';
import { EventQueue, typesQuery } from './event-queue.ts';
import { openSocket } from './open-socket.ts';
import type { ClientOptions } from './transport.ts';

/**
 * Yields the node's events from the subscription on, for `for await`. It ends when `close` is called or the loop is
 * left. It throws `ConnectionError` when the connection is lost, after the events that came before.
 */
export interface EventSubscription extends AsyncIterableIterator<NodeEvent, undefined> {
  close(): void;
}

/**
 * Opens the stream of events. Rejects with `ApiError` if the node refuses it, and with `ConnectionError` if no node
 * answers.
 */
export async function subscribe(
  options: ClientOptions,
  types: readonly EventType[] | undefined,
): Promise<EventSubscription> {
  const { url } = options;
  const query = types === undefined ? '' : `?${typesQuery(types)}`;
  return openSocket(options, `/v1/events${query}`, (socket) => queueEvents(socket, url));
}

function queueEvents(socket: WebSocket, url: string): EventQueue {
  const queue = new EventQueue(url, () => socket.terminate());

  socket.on('message', (data) => {
    // A newer node may send events of a type that this client does not know. They are ignored.
    const event = eventSchema.safeDecode(parseJson(String(data)) as z.input<typeof eventSchema>);
    if (event.success) queue.push(event.data);
  });
  socket.on('close', (code, reason) => {
    queue.end(
      new ConnectionError('stream_closed', url, `the stream of events ended: ${reason.toString() || `code ${code}`}`),
    );
  });
  return queue;
}
