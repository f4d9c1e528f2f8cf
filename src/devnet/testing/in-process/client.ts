/** Makes the typed client of a node in this process. It goes past the sockets, whose timing no seed could replay. */
import { parseJson } from '../../../../protocols/json.ts';
import { answerTo } from '../../../api/error-answer.ts';
import { ApiError, ConnectionError, errorOfAnswer } from '../../../api/errors.ts';
import { eventSchemas, type EventType, type NodeEvent } from '../../../api/events.ts';
import { outputJson } from '../../../api/output-json.ts';
import { Hangup } from '../../../common/hangup.ts';
import { parseTypes } from '../../../daemon/http/event-types.ts';
import type { MethodName } from '../../../features/all/contract.ts';
import { typedMethods } from '../../../sdk/client/client-methods.ts';
import type { Calls, Client } from '../../../sdk/client/client.ts';
import { EventQueue, typesQuery } from '../../../sdk/client/event-queue.ts';
import { withFollow } from '../../../sdk/client/follow-feed.ts';
import { hooksOf } from '../../../sdk/client/hooks.ts';
import type { NodeLife } from './node-life.ts';

/** `lifeNow` throws `ConnectionError` while the node is down. */
export function directClient(url: string, lifeNow: () => NodeLife): Client {
  const methods = typedMethods(url, async (name, input, signal) => call(url, lifeNow(), name, input, signal));
  return {
    ...withFollow(methods),
    ...hooksOf(methods),
    events: async (types) => subscribe(url, lifeNow(), types),
    calls: async () => openCalls(url, lifeNow()),
  };
}

/** Returns what the other end of a socket would get, so that no object is shared between a node and a test. */
const sent = (json: unknown): unknown => parseJson(JSON.stringify(json));

async function call(url: string, life: NodeLife, name: MethodName, input: unknown, signal: AbortSignal | undefined) {
  signal?.throwIfAborted();
  const json = sent(input);
  const hangup = new Hangup();
  const abort = (): void => hangup.announce();
  signal?.addEventListener('abort', abort);
  try {
    return await new Promise((resolve, reject) => {
      hangup.listeners.add(() => reject(signal?.reason));
      life.answer({ name, json, caller: undefined, hangup }).then((output) => resolve(sent(output)), reject);
    });
  } catch (error) {
    // An error that is made here, after the `await`, has the caller's line in its stack.
    throw signal?.aborted === true ? signal.reason : clientError(url, life, error);
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}

function clientError(url: string, life: NodeLife, error: unknown): ApiError {
  if (error instanceof ConnectionError) return error;
  const { status, body } = answerTo(error, (bug) => life.logger.error({ err: bug }, 'internal error'));
  return errorOfAnswer(url, status, body);
}

function subscribe(url: string, life: NodeLife, types: readonly EventType[] | undefined): EventQueue {
  const wanted = parseTypes(typesQuery(types), undefined);
  const queue = new EventQueue(url, () => undo.forEach((end) => end()));
  const undo = [
    life.pace.beginWaiting(),
    life.onEnd(() => queue.end(new ConnectionError('stream_closed', url, 'the stream of events ended with its node'))),
    life.node.options.events.subscribe((event) => {
      if (!wanted.has(event.type)) return;
      const schema = eventSchemas[event.type];
      queue.push(schema.parse(sent(outputJson(schema, event))) as NodeEvent);
    }),
  ];
  return queue;
}

function openCalls(url: string, life: NodeLife): Calls {
  const closing = new AbortController();
  const end = (message: string): void => closing.abort(new ConnectionError('stream_closed', url, message));
  const forget = life.onEnd(() => end('the stream of calls ended with its node'));
  const methods = typedMethods(url, (name, input, signal) =>
    call(url, life, name, input, AbortSignal.any([closing.signal, ...(signal ? [signal] : [])])),
  );
  const close = (...args: [] | Parameters<Client['close']>) => {
    if (args.length !== 0) return methods.close(...args);
    forget();
    return end('the stream of calls was closed');
  };
  return { ...methods, close: close as Calls['close'] };
}
