import { setMaxListeners } from 'node:events';
import { ConnectionError } from '../../api/errors.ts';
import { eventSchema } from '../../api/events.ts';
import { typedMethods, type Methods } from '../../sdk/client/client-methods.ts';
import type { Calls, Client } from '../../sdk/client/client.ts';
import { EventQueue, typesQuery } from '../../sdk/client/event-queue.ts';
import { withFollow } from '../../sdk/client/follow-feed.ts';
import { hooksOf } from '../../sdk/client/hooks.ts';
import type { NodeThread } from './node-thread.ts';

/** Makes the typed client of the node in a thread. */
export function threadClient(thread: NodeThread): Client {
  const methods = typedMethods(thread.url, (method, input, signal) =>
    thread.ask({ type: 'call', method, input: JSON.stringify(input) }, signal),
  );
  return {
    // A thread that has ended does not come back.
    ...withFollow(methods, 0),
    ...hooksOf(methods, false),
    async events(types) {
      let cancel: (() => void) | undefined;
      const queue = new EventQueue(thread.url, () => cancel?.());
      cancel = await thread.subscribe(String(typesQuery(types)), {
        onEvent: (json) => queue.push(eventSchema.parse(json)),
        onEnd: (error) => queue.end(error),
      });
      return queue;
    },
    calls: async () => openCalls(thread),
  };
}

/** A stream of calls is no faster here. It exists for code that is written for any client. */
function openCalls(thread: NodeThread): Calls {
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const methods = typedMethods(thread.url, (method, input, signal) =>
    thread.ask(
      { type: 'call', method, input: JSON.stringify(input) },
      signal === undefined ? closing.signal : AbortSignal.any([closing.signal, signal]),
    ),
  );
  const close = (...args: [] | Parameters<Methods['close']>) =>
    args.length === 0
      ? closing.abort(new ConnectionError('stream_closed', thread.url, 'the stream of calls was closed'))
      : methods.close(...args);
  return { ...methods, close: close as Calls['close'] };
}
