import type { Connection } from '@libp2p/interface';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { NetworkLimits } from '../../../lightning/network/limits.ts';
import { abortConnection } from '../disconnect.ts';

/** A connection has this member, which libp2p's interface does not show. */
interface InsideConnection {
  readonly muxer: { ping(): Promise<number> };
}

/** The wait for a pong is split into this many timers. However long this process pauses, it uses up only one of them. */
const WAITS = 5;

/**
 * Pings a peer through yamux, and ends the connection if no pong comes. libp2p's own monitor opens a stream on every
 * connection in the same tick, and after a pause of this process it drops peers whose pongs have long arrived.
 */
export function keepPinging(
  connection: Connection,
  clock: Clock,
  { pingIntervalMs, pingTimeoutMs }: Pick<NetworkLimits, 'pingIntervalMs' | 'pingTimeoutMs'>,
): void {
  let cancel = (): void => {};
  const after = (delayMs: number, work: () => void): void => {
    cancel();
    if (connection.status === 'open') cancel = clock.setTimer(delayMs, work);
  };
  const giveUp = (): void => abortConnection(connection, 'the peer did not answer a ping');
  const wait = (left: number): void => (left === 0 ? giveUp() : after(pingTimeoutMs / WAITS, () => wait(left - 1)));
  const ping = (): void => {
    wait(WAITS);
    (connection as unknown as InsideConnection).muxer.ping().then(
      () => after(pingIntervalMs, ping),
      () => {
        // The connection is closing. If it stays open, the wait ends it.
      },
    );
  };
  connection.addEventListener('close', () => cancel());
  // yamux needs the round-trip time from the start, to size the windows of its streams.
  ping();
}
