/** The client of the commands. It behaves as that of `runnel/client`, but loads zod only for what plain schemas cannot judge. */
import type { NodeEvent } from '../api/events.ts';
import type { MethodName } from '../features/all/contract.ts';
import type { Carry, Methods } from '../sdk/client/client-methods.ts';
import type { Client } from '../sdk/client/client.ts';
import { withFollow } from '../sdk/client/follow-feed.ts';
import { hooksOf } from '../sdk/client/hooks.ts';
import { callOver, send, type ClientOptions } from '../sdk/client/transport.ts';
import { sendLocally } from './local-request.ts';
import { methods, streams } from './schemas/methods.ts';
import { decoded, encoded } from './schemas/plain-schema.ts';

export type CallMethod = (input?: unknown, signal?: AbortSignal) => Promise<unknown>;

/** Makes a function for each method. `call` should read `methods[name]` only when it runs, since that reads a file. */
export const eachMethod = (
  call: (name: MethodName, input: unknown, signal?: AbortSignal) => Promise<unknown>,
): Methods =>
  Object.fromEntries(
    (Object.keys(methods) as MethodName[]).map((name): [string, CallMethod] => [
      name,
      (input = {}, signal) => call(name, input, signal),
    ]),
  ) as Methods;

export function commandClient(options: ClientOptions): Client {
  // `findNode` allows a connection without TLS only on this machine.
  const isLocal = options.url.startsWith('http:') && options.fingerprint === undefined;
  const carry: Carry = (name, input, signal) =>
    callOver(options, methods[name].http, input, signal, isLocal ? sendLocally : send);
  const calls = eachMethod(async (name, input, signal) => {
    const withZod = async (over: Carry): Promise<unknown> => {
      const { typedMethods } = await import('../sdk/client/client-methods.ts');
      return (typedMethods(options.url, over)[name] as CallMethod)(input, signal);
    };
    const request = encoded(methods[name].input, input);
    if (request === undefined) return withZod(carry);
    const json = await carry(name, request.data as Record<string, unknown>, signal);
    return decoded(methods[name].output, json)?.data ?? withZod(async () => json);
  });
  const readEvent = (json: unknown) => decoded(streams.events, json)?.data as NodeEvent | undefined;
  return {
    ...withFollow(calls),
    ...hooksOf(calls),
    events: async (types) => (await import('../sdk/client/event-subscription.ts')).subscribe(options, types, readEvent),
    calls: async () => (await import('../sdk/client/calls-client.ts')).openCalls(options),
  };
}
