/** The typed client of a Runnel node's API: `import { createClient } from 'runnel/client'`. */
import type { EventType } from '../../api/events.ts';
import { contract } from '../../features/all/contract.ts';
import { openCalls } from './calls-client.ts';
import { readEvent, typedMethods, type Methods } from './client-methods.ts';
import { subscribe } from './event-subscription.ts';
import { checkFailover, type FailoverOptions } from './failover-options.ts';
import { withFollow, type Follow } from './follow-feed.ts';
import { hooksOf, type Hooks } from './hooks.ts';
import { LeaderCalls } from './leader-calls.ts';
import { openCallsAtLeader, subscribeAtLeader } from './leader-streams.ts';
import { kindOfCall, withKey } from './repeating.ts';
import type { Calls, EventSubscription } from './streams.ts';
import { callOver, type ClientOptions } from './transport.ts';

export { findApi } from '../../adapters/files/access.ts';
export type { Calls, EventSubscription } from './streams.ts';
export type { Input, MethodName, Output } from '../../features/all/contract.ts';
export type { Decoded, DecodedLnurl } from '../../api/contract/decode.ts';
export type { FeedEvent, FeedType, WebhookPayload } from './feed-types.ts';
export type { DaemonAddress, FailoverOptions } from './failover-options.ts';
export type { FollowOptions } from './follow-feed.ts';
export type { ChannelDecision, ForwardDecision, Hook, HookOptions } from './hooks.ts';
export type { ChannelRequest, InterceptedForward } from '../../api/contract/hooks.ts';
export { ApiError, ConnectionError, type ErrorKind } from '../../api/errors.ts';
export type { EventType, NodeEvent } from '../../api/events.ts';
export type { ChannelRef, StateValue } from '../../api/fields.ts';
export { fingerprintOf } from '../../adapters/tcp/fingerprint.ts';
export type { ClientOptions } from './transport.ts';

export interface Client extends Methods, Hooks {
  /**
   * Subscribes to events of the given types, or to all events. Resolves once the stream is open; no later event is
   * missed while it stays open. A client with several addresses opens a lost stream again at the leader, and then calls
   * `onResumed`, since the events in between are lost.
   */
  events(types?: readonly EventType[], onResumed?: () => void): Promise<EventSubscription>;
  /** Yields each event about money after an id, and then each new one. It goes on after a restart of the node. */
  follow: Follow;
  /** Opens a stream with the same methods, for many calls. It keeps the process alive until it is closed. */
  calls(): Promise<Calls>;
}

/** Makes a client. It connects only when a method is called. With `urls`, it calls whichever daemon leads. */
export function createClient(options: ClientOptions | FailoverOptions): Client {
  if ('urls' in options) return clientOfLeader(options);
  const methods = typedMethods(options.url, (name, input, signal) =>
    callOver(options, contract[name].http, input, signal),
  );
  return {
    ...withFollow(methods),
    ...hooksOf(methods),
    events: (types) => subscribe(options, types, readEvent),
    calls: () => openCalls(options),
  };
}

function clientOfLeader(options: FailoverOptions): Client {
  const { addresses, takeoverMs } = checkFailover(options);
  const leaders = new LeaderCalls(addresses, takeoverMs);
  const url = addresses.map((address) => address.url).join(' or ');
  const methods = typedMethods(url, (name, given, signal) => {
    const input = withKey(name, given);
    return leaders.run(
      kindOfCall(name),
      ({ address }, own) => callOver(address, contract[name].http, input, own),
      signal,
    );
  });
  return {
    ...withFollow(methods),
    ...hooksOf(methods),
    events: (types, onResumed) => subscribeAtLeader(leaders, url, types, onResumed),
    calls: () => openCallsAtLeader(leaders, url),
  };
}
