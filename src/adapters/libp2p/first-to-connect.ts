import type { Connection } from '@libp2p/interface';
import type { Clock } from '../../common/runtime/clock.ts';
import { withResolvers } from '../../common/runtime/with-resolvers.ts';
import { abortConnection } from './hang-up.ts';

/** One way to reach a peer. */
export type Attempt = (signal: AbortSignal) => Promise<Connection>;

/** An attempt has this long before the next one starts beside it. */
const HEAD_START_MS = 500;

/**
 * Starts each attempt when the one before has failed or has had its head start, and returns the first connection. An
 * address behind a NAT, or a relay that stalls, gives no answer at all, and would use up the time of all the others.
 * Returns undefined if there was nothing to try.
 * @throws the last failure
 */
export async function firstToConnect(
  attempts: (signal: AbortSignal) => AsyncIterable<Attempt>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<Connection | undefined> {
  const search = new AbortController();
  const endSearch = (): void => search.abort(signal.reason);
  const first = withResolvers<Connection | undefined>();
  const failures: unknown[] = [];
  const onConnected = (connection: Connection): void => {
    // A late direct connection stays, since libp2p may have given it to another caller too.
    if (search.signal.aborted && !connection.direct) abortConnection(connection, 'another way was faster');
    first.resolve(connection);
    endSearch();
  };
  const tryAll = async (): Promise<undefined> => {
    const running: Promise<unknown>[] = [];
    for await (const attempt of attempts(search.signal)) {
      const next = withResolvers<void>();
      const cancel = clock.setTimer(HEAD_START_MS, next.resolve);
      const ended = attempt(search.signal).then(onConnected, (error: unknown) => failures.push(error));
      running.push(ended.finally(next.resolve));
      await next.promise;
      cancel();
      if (search.signal.aborted) break;
    }
    await Promise.all(running);
    if (failures.length > 0) throw failures.at(-1);
  };
  signal.addEventListener('abort', endSearch);
  if (signal.aborted) endSearch();
  tryAll().then(first.resolve, first.reject);
  try {
    return await first.promise;
  } finally {
    signal.removeEventListener('abort', endSearch);
  }
}
