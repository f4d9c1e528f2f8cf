/** Declares the client's streams apart from their sockets, since an app need not have the types of `ws`. */
import type { NodeEvent } from '../../api/events.ts';
import type { Methods } from './client-methods.ts';

/**
 * Calls the API's methods over one WebSocket. When the stream ends, calls without an answer and all later ones reject
 * with the `ConnectionError` `stream_closed`. Payments that have begun go on. A client with several addresses opens
 * the stream again at the next leader.
 */
export interface Calls extends Omit<Methods, 'close'> {
  /** Ends the stream if it has no argument. With an input, it is the API's method that closes a channel. */
  close: (() => void) & Methods['close'];
}

/**
 * Yields the node's events from the subscription on, for `for await`. It ends when `close` is called or the loop is
 * left. It throws `ConnectionError` when the connection is lost, after the events that came before. A client with
 * several addresses goes on at the next leader instead.
 */
export interface EventSubscription extends AsyncIterableIterator<NodeEvent, undefined> {
  close(): void;
}
