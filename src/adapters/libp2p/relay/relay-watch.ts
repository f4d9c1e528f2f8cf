import type { Connection, Libp2p } from '@libp2p/interface';
import { PING_PROTOCOL } from '@libp2p/ping';
import type { Clock } from '../../../common/runtime/clock.ts';
import { deadline } from '../../tcp/deadline.ts';
import type { NodeServices } from '../create-node.ts';
import { abortConnection } from '../hang-up.ts';
import { isDirect, type Relay } from '../multiaddrs.ts';

/**
 * TCP asks a silent host again after 1, 3 and 7 seconds, and then ever more rarely. A new dial finds a relay sooner than
 * an old one would.
 */
export const RELAY_DIAL_MS = 9_000;

export interface RelayWatchOptions {
  readonly clock: Clock;
  /** The time in which a relay has to answer on its connection. */
  readonly timeoutMs: number;
  readonly stopping: AbortSignal;
}

/** Finds out within seconds that a relay is gone, and that it is back. A machine that is switched off tells neither. */
export class RelayWatch {
  readonly #node: Libp2p<NodeServices>;
  readonly #options: RelayWatchOptions;
  /** The connections that are being checked, and the peer ids that are being dialled. */
  readonly #busy = new Set<Connection | string>();

  constructor(node: Libp2p<NodeServices>, options: RelayWatchOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Ends a connection whose other end is silent, and with it its circuits. This also keeps a NAT's mapping alive. */
  check(connection: Connection): void {
    this.#once(connection, this.#options.timeoutMs, async (signal) => {
      try {
        (await connection.newStream(PING_PROTOCOL, { signal })).abort(new Error('the answer has come'));
      } finally {
        if (signal.aborted && !this.#options.stopping.aborted) abortConnection(connection, 'the relay is silent');
      }
    });
  }

  /** Dials beneath libp2p's queue, where a dial would only join an older one to the same peer. */
  dial({ peerId, address }: Relay): void {
    if (!isDirect(address) || peerId === this.#node.peerId.toString()) return;
    this.#once(peerId, RELAY_DIAL_MS, (signal) =>
      this.#node.services.transports.dial(address.encapsulate(`/p2p/${peerId}`), { signal }),
    );
  }

  #once(subject: Connection | string, timeoutMs: number, action: (signal: AbortSignal) => Promise<unknown>): void {
    if (this.#busy.has(subject)) return;
    this.#busy.add(subject);
    const { signal, clear } = deadline(this.#options.clock, timeoutMs, this.#options.stopping);
    // After a failure the next round tries again.
    const end = (): void => {
      clear();
      this.#busy.delete(subject);
    };
    action(signal).then(end, end);
  }
}
