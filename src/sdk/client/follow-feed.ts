import { unfakedClock } from '../../adapters/process/timers.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Methods } from './client-methods.ts';
import type { AnyFeedType, FeedEvent, FeedType } from './feed-types.ts';
import { isPassingError, RETRY_MS, WAIT_SECONDS } from './long-polling.ts';

export interface FollowOptions<Type extends AnyFeedType = FeedType> {
  /** The id of the last event that the caller has handled. Without it, the feed begins with its first event. */
  readonly after?: number | undefined;
  /** Without a list, all types come but `order.expired` and `channel.lost`. */
  readonly types?: readonly Type[] | undefined;
  /** Ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** An unreachable node is retried this many times, a second apart, before the loop throws (default 300). */
  readonly retries?: number;
}

export type Follow = <Type extends AnyFeedType = FeedType>(
  options?: FollowOptions<Type>,
) => AsyncGenerator<FeedEvent<AnyFeedType> & { type: Type }, void>;

/** Adds `follow` to the methods of a client. */
export function withFollow(methods: Methods, defaultRetries = 300): Methods & { follow: Follow } {
  async function* follow({
    after = 0,
    types,
    signal,
    retries = defaultRetries,
  }: FollowOptions<AnyFeedType> = {}): AsyncGenerator<FeedEvent<AnyFeedType>, void> {
    const isAborted = (): boolean => signal?.aborted === true;
    for (let next = after, failures = 0; !isAborted();) {
      try {
        // After a failure the call does not wait, so that it shows at once that the node is back.
        const waitSeconds = failures === 0 ? WAIT_SECONDS : 0;
        const page = await methods.feed({ after: next, waitSeconds, ...(types && { types: [...types] }) }, signal);
        for (const event of page.events) if (!isAborted()) yield event;
        next = page.next;
        failures = 0;
      } catch (error) {
        if (isAborted()) return;
        if (!isPassingError(error) || ++failures > retries) throw error;
        await sleep(unfakedClock, RETRY_MS, signal);
      }
    }
  }
  return { ...methods, follow: follow as Follow };
}
