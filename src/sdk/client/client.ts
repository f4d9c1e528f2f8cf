/** The typed client of a Runnel node's API: `import { createClient } from 'runnel/client'`. */
import { parseJson } from '../../../protocols/json.ts';
import { contract } from '../../api/contract.ts';
import { errorOfAnswer } from '../../api/errors.ts';
import type { EventType } from '../../api/events.ts';
import { openCalls, type Calls } from './calls-client.ts';
import { typedMethods, type Methods } from './client-methods.ts';
import { subscribe, type EventSubscription } from './event-subscription.ts';
import { withFollow, type Follow } from './follow-feed.ts';
import { requestOf } from './request.ts';
import { send, type ClientOptions } from './transport.ts';

export { findApi } from '../../adapters/files/access.ts';
export type { Calls } from './calls-client.ts';
export type { Input, MethodName, Output } from '../../api/contract.ts';
export type { Decoded } from '../../api/contract/decode.ts';
export type { FeedEvent, FeedType, WebhookPayload } from '../../api/contract/feed.ts';
export type { FollowOptions } from './follow-feed.ts';
export { ApiError, ConnectionError, type ErrorKind } from '../../api/errors.ts';
export type { EventSubscription } from './event-subscription.ts';
export type { EventType, NodeEvent } from '../../api/events.ts';
export type { ChannelRef, StateValue } from '../../api/fields.ts';
export { fingerprintOf } from '../../adapters/tcp/fingerprint.ts';
export type { ClientOptions } from './transport.ts';

export interface Client extends Methods {
  /**
   * Subscribes to events of the given types, or to all events. Resolves once the stream is open; no later event is
   * missed.
   */
  events(types?: readonly EventType[]): Promise<EventSubscription>;
  /** Yields each event about money after an id, and then each new one. It goes on after a restart of the node. */
  follow: Follow;
  /** Opens a stream with the same methods, for many calls. It keeps the process alive until it is closed. */
  calls(): Promise<Calls>;
}

/** Makes a client. It connects only when a method is called. */
export function createClient(options: ClientOptions): Client {
  const methods = typedMethods(options.url, async (name, input, signal) => {
    const { method, path } = contract[name].http;
    const { status, text } = await send(options, requestOf(`${method} ${path}`, input), signal);
    const json = parseJson(text);
    if (status !== 200) throw errorOfAnswer(options.url, status, json);
    return json;
  });
  return { ...withFollow(methods), events: (types) => subscribe(options, types), calls: () => openCalls(options) };
}
