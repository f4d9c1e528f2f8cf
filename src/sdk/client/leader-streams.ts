/** Keeps the streams of events and of calls open at whichever daemon leads. */
import { unfakedClock } from '../../adapters/process/timers.ts';
import { ConnectionError } from '../../api/errors.ts';
import type { EventType } from '../../api/events.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { callsOf, openCallSocket, type OpenCalls } from './calls-client.ts';
import { readEvent } from './client-methods.ts';
import { EventQueue } from './event-queue.ts';
import { listenToEvents } from './event-subscription.ts';
import { unlessAborted, type LeaderCalls } from './leader-calls.ts';
import type { Leader } from './leader-watch.ts';
import { kindOfCall, withKey } from './repeating.ts';
import type { Calls, EventSubscription } from './streams.ts';

/** A daemon that closes each stream at once is not asked more often than this. */
const REOPEN_MS = 200;

/** The subscription ends with an error only if no daemon takes it up again. */
export async function subscribeAtLeader(
  leaders: LeaderCalls,
  url: string,
  types: readonly EventType[] | undefined,
  onResumed: (() => void) | undefined,
): Promise<EventSubscription> {
  const closing = new AbortController();
  const queue = new EventQueue(url, () => closing.abort());
  const listen = async (leader: Leader, signal: AbortSignal): Promise<{ readonly lost: Promise<void> }> => {
    const stream = new AbortController();
    const end = (): void => stream.abort();
    const lost = new Promise<void>((resolve) => stream.signal.addEventListener('abort', () => resolve()));
    const socket = await listenToEvents(
      leader.address,
      types,
      readEvent,
      { push: (event) => queue.push(event), end },
      signal,
    );
    const release = leaders.watch.guard(leader, stream);
    closing.signal.addEventListener('abort', end);
    if (closing.signal.aborted) end();
    return {
      lost: lost.then(() => {
        release();
        closing.signal.removeEventListener('abort', end);
        socket.terminate();
        if (!closing.signal.aborted) leaders.watch.doubt(leader);
      }),
    };
  };
  const keepOpen = async (first: Promise<void>): Promise<never> => {
    for (let lost = first; ;) {
      await lost;
      await sleep(unfakedClock, REOPEN_MS, closing.signal);
      ({ lost } = await leaders.run('read', listen, closing.signal));
      onResumed?.();
    }
  };
  const { lost } = await leaders.run('read', listen, undefined);
  keepOpen(lost).catch((error: Error) => queue.end(error));
  return queue;
}

/** A stream of calls that is open or opening, and the controller that ends it. */
interface Link {
  readonly calls: Promise<OpenCalls>;
  readonly ending: AbortController;
}

/** Each call is repeated by the rules for HTTP. A lost stream is opened again by the next call. */
export async function openCallsAtLeader(leaders: LeaderCalls, url: string): Promise<Calls> {
  const links = new Map<Leader, Link>();
  /** Each call has a controller of its own, since a signal with thousands of listeners is slow. */
  const waiting = new Set<AbortController>();
  let closed: ConnectionError | undefined;

  const linkTo = (leader: Leader): Promise<OpenCalls> => {
    const known = links.get(leader);
    if (known !== undefined) return known.calls;
    const ending = new AbortController();
    const release = leaders.watch.guard(leader, ending);
    const end = (): void => ending.abort();
    const calls = openCallSocket(leader.address, ending.signal, end);
    ending.signal.addEventListener('abort', () => {
      release();
      links.delete(leader);
      calls.then((open) => open.close('the daemon no longer leads')).catch(() => {});
    });
    calls.catch(end);
    links.set(leader, { calls, ending });
    return calls;
  };
  const close = (): void => {
    closed ??= new ConnectionError('stream_closed', url, 'the stream of calls was closed');
    for (const call of waiting) call.abort(closed);
    for (const { ending } of links.values()) ending.abort(closed);
  };

  await leaders.run('read', linkTo, undefined);
  return callsOf(url, close, async (name, given, signal) => {
    if (closed !== undefined) throw closed;
    signal?.throwIfAborted();
    const input = withKey(name, given);
    const call = new AbortController();
    const passOn = (): void => call.abort(signal?.reason);
    signal?.addEventListener('abort', passOn);
    waiting.add(call);
    try {
      return await leaders.run(
        kindOfCall(name),
        async (leader, own) => (await unlessAborted(linkTo(leader), own)).call(name, input, own),
        call.signal,
      );
    } finally {
      waiting.delete(call);
      signal?.removeEventListener('abort', passOn);
    }
  });
}
